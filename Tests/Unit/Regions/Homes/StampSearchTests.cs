using System.Collections.Immutable;
using Federation.Core.Homes;
using Federation.Core.Recovery;
using Federation.Core.RegionControl;

namespace Tests.Unit.Homes;

/// <summary>
/// Enumerates all short histories of one cluster and the ledger, with the product's procedure and rules. Each call of a check is a step of
/// its own. Bounds: a remembered first stamp, two processes, two further checks, and one snapshot and one rollback each of the cluster and
/// of the ledger. A check may end at any call, and its first read may be behind. Each history ends with a check that nothing disturbs.
/// </summary>
public sealed class StampSearchTests(ITestOutputHelper output)
{
    private const int Checks = 2;

    [Fact]
    public void Each_lost_stamp_is_reported_and_nothing_else() => Assert.Null(Search(StampBug.None));

    [Theory]
    [InlineData(nameof(StampBug.OnlyOffsetsCompared))]
    [InlineData(nameof(StampBug.LateNoteAccepted))]
    public void The_search_finds_a_planted_bug(string bug) =>
        Assert.StartsWith("unreported", Search(Enum.Parse<StampBug>(bug)), StringComparison.Ordinal);

    /// <summary>The shortest history that breaks a rule; null if there is none.</summary>
    private string? Search(StampBug bug)
    {
        var first = Complete(new State(bug, new OrdersLedger().Image, Guid.NewGuid()));
        var (waiting, seen, reports) = (new Queue<State>([first]), new HashSet<string>(), 0);
        while (waiting.TryDequeue(out var state))
        {
            var end = Complete(state.LostCopy is null ? state : Meet(state));
            var broken = end.Remembered.Any(stamp => !end.Log.Contains(stamp) && !end.Reported.Contains(stamp)) ? "unreported loss"
                : end.HasReport && !end.HasLostStamps ? "false report" : null;
            if (broken is not null)
            {
                output.WriteLine($"{broken} after {state.Story}");
                return $"{broken} after {state.Story}";
            }

            reports += end.HasReport ? 1 : 0;
            foreach (var (step, next) in Steps(state).Where(one => seen.Add(one.Next.Key())))
            {
                waiting.Enqueue(next with { Story = $"{state.Story}; {step}" });
            }
        }

        output.WriteLine($"{seen.Count} states, of which {reports} end with a report");
        Assert.InRange(reports, 1, seen.Count - 1);
        return null;
    }

    private static IEnumerable<(string Step, State Next)> Steps(State state)
    {
        foreach (var (i, check) in state.Running.Index())
        {
            var others = state with { Running = state.Running.RemoveAt(i) };
            yield return ($"check {check.Number} continues", Advance(others, check));
            yield return ($"check {check.Number} fails", others);
            if (check is { Advances: false, Answers.IsEmpty: true })
            {
                var behind = check with { Answers = [new StoredStamp(null, 0)] };
                yield return ("a read is behind", others with { Running = others.Running.Add(behind) });
            }
        }

        foreach (var advances in state.Begun <= Checks ? new[] { true, false } : [])
        {
            yield return (advances ? "a stamp begins" : "a check begins", state with
            {
                Begun = state.Begun + 1, Running = [.. state.Running, new(state.Begun, state.Stamps, advances, [])],
            });
        }

        if (state.ClusterSteps == 0)
        {
            yield return ("snapshot of the cluster", state with { Snapshot = state.Log, ClusterSteps = 1 });
        }

        if (state.ClusterSteps < 2)
        {
            yield return (state.ClusterSteps == 0 ? "empty disks" : "old disks", state with
            {
                Log = state.Snapshot, ClusterSteps = 2, HasLostStamps = state.Snapshot.Length < state.Log.Length,
            });
        }

        if (state.LedgerSteps == 0)
        {
            yield return ("backup of the ledger", state with { Backup = state.Ledger, LedgerSteps = 1 });
        }
        else if (state.LedgerSteps == 1)
        {
            yield return ("restored ledger", state with
            {
                Ledger = state.Backup!, LostCopy = state.Ledger, Backup = null, LedgerSteps = 2, Generation = Guid.NewGuid(),
            });
        }
        else if (state.LostCopy is not null)
        {
            yield return ("the lost copy returns", Meet(state));
        }
    }

    private static State Meet(State state) =>
        (LostChanges.Report(state.LostCopy!, state.Ledger) is { } lost ? Execute(state, lost) : state) with { LostCopy = null };

    private static State Complete(State state)
    {
        state = state with { Running = [new(state.Begun, state.Stamps, Advances: state.Stamps.IsEmpty, [])], Begun = state.Begun + 1 };
        while (state.Running is [var check])
        {
            state = Advance(state with { Running = [] }, check);
        }

        return state;
    }

    /// <summary>Runs the procedure again with its earlier answers, and carries out its next call.</summary>
    private static State Advance(State state, Check check)
    {
        using var calls = StampCheck.Run("eu", check.Remembered, check.Advances, isOnKafka: false, state.Bug).GetEnumerator();
        foreach (var answer in check.Answers)
        {
            calls.MoveNext();
            calls.Current.Complete(answer);
        }

        State Answered(object answer) => state with { Running = [.. state.Running, check with { Answers = check.Answers.Add(answer) }] };
        switch (calls.MoveNext() ? calls.Current : null)
        {
            case StampCall.Append:
                var stamp = new ClusterStamp(Guid.Empty, state.Log.Length, state.Appended);
                return Answered(stamp) with { Log = state.Log.Add(stamp), Appended = state.Appended + 1 };
            case StampCall.Read read:
                return Answered(new StoredStamp(state.Log.ElementAtOrDefault((int)read.Offset), LogStart: 0));
            case RegionCall.Execute execute:
                return Execute(state, execute.Command);
            default:
                return state;
        }
    }

    private static State Execute(State state, FederationCommand command)
    {
        var ledger = new FederationLedger { Generation = state.Generation };
        ledger.Return(state.Ledger);
        ledger.Decide(command, default).Records.ToList().ForEach(ledger.Apply);
        var after = state with { Ledger = ledger.Image };
        var hasReport = Reports(after.Ledger) > Reports(state.Ledger);
        return after with
        {
            Remembered = [.. state.Remembered.Union(after.Stamps)],
            Reported = hasReport ? [.. state.Reported.Union(state.Remembered.Except(state.Log))] : state.Reported,
            HasReport = state.HasReport || hasReport,
        };

        static int Reports(FederationImage image) => LossRules.Open(image.Topics["demo.orders"]).Count;
    }

    private sealed record Check(int Number, ImmutableArray<ClusterStamp> Remembered, bool Advances, ImmutableArray<object> Answers);

    private sealed record State(StampBug Bug, FederationImage Ledger, Guid Generation)
    {
        public ImmutableArray<ClusterStamp> Log { get; init; } = [];

        public ImmutableArray<ClusterStamp> Snapshot { get; init; } = [];

        public FederationImage? Backup { get; init; }

        public FederationImage? LostCopy { get; init; }

        public ImmutableArray<Check> Running { get; init; } = [];

        public int Begun { get; init; }

        public int Appended { get; init; }

        public int ClusterSteps { get; init; }

        public int LedgerSteps { get; init; }

        /// <summary>The stamps that the ledger has had at any time.</summary>
        public ImmutableArray<ClusterStamp> Remembered { get; init; } = [];

        /// <summary>Those of them that were lost when a report was opened.</summary>
        public ImmutableArray<ClusterStamp> Reported { get; init; } = [];

        public bool HasReport { get; init; }

        public bool HasLostStamps { get; init; }

        public string Story { get; init; } = "the first stamp";

        public ImmutableArray<ClusterStamp> Stamps => Ledger.StampsOf("eu").Stamps;

        public string Key() => string.Join(
            '|',
            [
                Text(Log), Text(Snapshot), Text(Remembered), Text(Reported), Text(Ledger), Text(Backup), Text(LostCopy),
                $"{Begun} {Appended} {ClusterSteps} {LedgerSteps} {HasReport} {HasLostStamps}",
                .. Running.Select(static one => $"{Text(one.Remembered)} {one.Advances} {string.Join(',', one.Answers.Select(Answer))}")
                    .Order(),
            ]);

        private static string Answer(object answer) => answer is StoredStamp read ? $"r{read.Stamp?.AtMs}" : Text([(ClusterStamp)answer]);

        private static string Text(FederationImage? image) => image is null ? "-" : $"{image.Version}:{Text(image.StampsOf("eu").Stamps)}";

        private static string Text(ImmutableArray<ClusterStamp> stamps) =>
            string.Join(',', stamps.Select(static stamp => $"{stamp.AtMs}@{stamp.Offset}"));
    }
}

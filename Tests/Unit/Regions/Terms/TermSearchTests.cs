using Federation.Core.Homes;
using Kernel.Ids;
using static Federation.Core.Homes.FederationCommand;

namespace Tests.Unit.Terms;

/// <summary>
/// Runs every order of the steps in <see cref="RegionSteps"/> and <see cref="ConsumerSteps"/> for one partition in two regions, each on
/// our brokers or on Apache Kafka. A counterexample is a shortest one.
/// </summary>
public sealed class TermSearchTests(ITestOutputHelper output)
{
    private static readonly Budget TwoHomes = new(Writes: 2, Homes: 2, Switches: 1, Elections: 0, DirectWrites: 0);
    private static readonly Budget OneHome = new(Writes: 1, Homes: 1, Switches: 1, Elections: 1, DirectWrites: 1);
    private static readonly Budget Long = new(Writes: 2, Homes: 2, Switches: 1, Elections: 1, DirectWrites: 1);

    public static TheoryData<bool, bool> Clusters { get; } = new() { { false, false }, { false, true }, { true, false }, { true, true } };

    [Theory]
    [MemberData(nameof(Clusters))]
    public void No_short_history_skips_a_record_or_lowers_an_epoch(bool isFirstKafka, bool isSecondKafka) =>
        Assert.Null(SearchShort(isFirstKafka, isSecondKafka, PlantedBug.None));

    [Theory(Explicit = true)]
    [MemberData(nameof(Clusters))]
    public void No_longer_history_does(bool isFirstKafka, bool isSecondKafka) =>
        Assert.Null(Search(isFirstKafka, isSecondKafka, Long, PlantedBug.None));

    [Theory]
    [InlineData(nameof(PlantedBug.FailoverWithoutTerm), "skips")]
    [InlineData(nameof(PlantedBug.CutWithoutTerm), "skips")]
    [InlineData(nameof(PlantedBug.ForkLabelledAsTopic), "goes down")]
    [InlineData(nameof(PlantedBug.HomeShowsOwnEpochs), "goes down")]
    [InlineData(nameof(PlantedBug.OldTermNotFenced), "skips")]
    [InlineData(nameof(PlantedBug.CommitPassesTerm), "skips")]
    public void The_search_finds_a_planted_bug(string bug, string violation) => Assert.Contains(
        violation, SearchShort(isFirstKafka: true, isSecondKafka: true, Enum.Parse<PlantedBug>(bug)), StringComparison.Ordinal);

    private static LedgerState Create(RegionId first, RegionId second, bool isFirstKafka, bool isSecondKafka, PlantedBug bug)
    {
        var (id, inSecond) = (new Guid(100, 0, 0, new byte[8]), new Guid(101, 0, 0, new byte[8]));
        FederationCommand[] commands =
        [
            new JoinRegion(first), new JoinRegion(second),
            new CreateTopic("demo", "orders", 1, first.Name, [second.Name], new Dictionary<string, string>()),
            new NoteHome("demo", "orders", id) { IsOnKafka = isFirstKafka },
            new NoteKafkaReplica("demo", "orders", id, 1, second, isSecondKafka ? inSecond : null, IsFilling: false),
        ];
        var image = commands.Aggregate(Homes.OrdersLedger.New, static (image, one) => FederationLedger.Simulate(image, one, default).After);
        return new(image.WithTopic(image.Topics[LedgerState.Name] with { Bug = bug }));
    }

    /// <summary>Why a state, or the consumer's next step in it, breaks a rule; null if neither does.</summary>
    private static string? Violation(History state, Consumer next)
    {
        var (consumer, steps, home) = (state.Consumer, new ConsumerSteps(state), state[state.Home]);
        if (!state[consumer.Region].IsDeleted && steps.Leader() < consumer.Leader)
        {
            return $"the leader epoch goes down from {consumer.Leader} to {steps.Leader()}";
        }

        if (consumer.LastEpoch > Math.Max(consumer.Leader, steps.Leader()) || (!state.MayGoBack && next.Position < consumer.Position))
        {
            return $"the consumer waits for a leader with its epoch, or goes back without a reason: {consumer}";
        }

        var unread =
            Enumerable.Range(0, home.End).FirstOrDefault(i => (consumer.Seen & (1 << Log.Cut(home.Log, i + 1)!.Id)) == 0, home.End);
        return !new RegionSteps(state).IsSettled ? null
            : next == consumer && unread < home.End ? $"the consumer skips offset {unread}"
            : steps.Commit() is (var offset, Epoch: < 0) && offset > unread && consumer.LastEpoch >= 0
                ? $"the consumer commits {offset}, so its group skips offset {unread}"
            : null;
    }

    private string? SearchShort(bool isFirstKafka, bool isSecondKafka, PlantedBug bug) =>
        Search(isFirstKafka, isSecondKafka, OneHome, bug) ?? Search(isFirstKafka, isSecondKafka, TwoHomes, bug);

    private string? Search(bool isFirstKafka, bool isSecondKafka, Budget budget, PlantedBug bug)
    {
        var (first, second) = (new RegionId("eu"), new RegionId("us"));
        var ledger = Create(first, second, isFirstKafka, isSecondKafka, bug);
        var (reached, due) = (new Dictionary<History, (History? Before, string Step)>(), new Queue<History>());
        void Reach(History state, History? before, string step)
        {
            // The other gateway reads the ledger before it gets the consumer.
            state = state.With(1 - state.Consumer.Region, state[1 - state.Consumer.Region] with { Gateway = state.Ledger });
            if (reached.TryAdd(state, (before, step)))
            {
                due.Enqueue(state);
            }
        }

        string Story(History? state) => state is null ? "" : $"{Story(reached[state].Before)}\n{reached[state].Step}: {state.Consumer}";

        for (var region = 0; region < 2; region++)
        {
            var start = new History(
                ledger, new(first, isFirstKafka, null, 0, true, ledger), new(second, isSecondKafka, null, 0, false, ledger),
                new(region, Position: 0, LastEpoch: -1, Leader: -1, Seen: 0), budget);
            Reach(start with { Consumer = new ConsumerSteps(start).Refresh() }, null, $"the consumer begins in {start[region].Id}");
        }

        while (due.TryDequeue(out var state))
        {
            var next = state[state.Consumer.Region].IsDeleted ? state.Consumer : new ConsumerSteps(state).Next();
            if (Violation(state, next) is { } violation)
            {
                output.WriteLine($"{Story(state)}\n{violation}");
                return violation;
            }

            // A gateway that has missed a move takes the new home's records for those of the former one.
            var isMisled = next.Seen != state.Consumer.Seen && state[next.Region].Gateway.Topic.HomeSince != state.Ledger.Topic.HomeSince;
            Reach(state with { Consumer = next, MayGoBack = state.MayGoBack || isMisled }, state, "the consumer sends a request");
            new RegionSteps(state).All().ToList().ForEach(one => Reach(one.Next, state, one.Step));
        }

        output.WriteLine($"{reached.Count} states");
        return null;
    }
}

using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Kernel.Ids;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.RegionControl;

/// <summary>Procedures that refuse moves which cannot begin now. While a home moves, producers wait until the new home has copied the last records.</summary>
internal static class MoveReadiness
{
    /// <summary>How long a mirror may take to copy the records that it lacks when a move is requested.</summary>
    private static readonly TimeSpan CopyLimit = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan LookAgainAfter = TimeSpan.FromMilliseconds(250);

    /// <summary>
    /// A mirror that is less than a second behind is ready if it lacks at most this many records of a partition. One that has just begun to copy a large topic lacks
    /// more.
    /// </summary>
    private const int FewRecords = 10_000;

    /// <summary>The moves that need a check. The ledger itself refuses the others, or has nothing to do for them.</summary>
    public static List<TopicOutcome> ToCheck(IEnumerable<TopicOutcome> moves) =>
    [
        .. moves.Where(static move => move is { Refusal: null, Topic.Move: null } && move.Topic.Mirrors.Contains(new RegionId(move.To)) && move.Topic.CutOf(new(move.To)) is null),
    ];

    /// <summary>Refuses moves whose old home cannot become a mirror.</summary>
    public static IEnumerable<RegionCall> CheckOldHomes(List<TopicOutcome> moves)
    {
        foreach (var ofHome in moves.ToLookup(static move => move.Topic.Home))
        {
            var ask = new WhyNoMirror(ofHome.First().Topic, new(ofHome.First().To)) { Limit = TopicOutcome.AnswerLimit, MayFail = true };
            yield return ask;
            foreach (var move in ask is { Failure: null, Result: not null } ? ofHome : Enumerable.Empty<TopicOutcome>())
            {
                move.Refusal = $"{ofHome.Key} cannot hand over topic {move.Topic.Name}: {ask.Result}";
            }
        }
    }

    /// <summary>Waits until the new homes' mirrors have the records that the old homes have now. Refuses the moves for which that takes too long.</summary>
    public static IEnumerable<RegionCall> WaitForMirrors(RegionMachine machine, List<TopicOutcome> moves)
    {
        var wanted = new Dictionary<(string Topic, int Partition), long>();
        var begin = machine.Now;
        while (true)
        {
            var read = new ReadReports([.. moves.Select(static move => new RegionId(move.To)).Distinct()]);
            yield return read;
            foreach (var move in moves)
            {
                var name = move.Topic.Name;
                move.Refusal = WhyNotReady(move.Topic, read.Result.Of(move.Topic, new(move.To)), wanted) is not { } why ? null
                    : $"the mirror of topic {name} in {move.To} {why}, and producers would have to wait for it: try again when "
                        + $"`fed mirror status --topic {Health.Phrases.Arguments(move.Topic)}` shows it as following, or accept the wait with --accept-wait";
            }

            if (moves.TrueForAll(static move => move.Refusal is null) || machine.Now - begin >= CopyLimit)
            {
                yield break;
            }

            yield return new Pause(LookAgainAfter);
        }
    }

    /// <param name="wanted">For each partition, the old home's end offset when it was first reported. The mirror is ready when it has reached that.</param>
    private static string? WhyNotReady(FederatedTopic topic, IReadOnlyList<PartitionMirrorStatus> replicas, Dictionary<(string Topic, int Partition), long> wanted)
    {
        if (replicas.Count == 0)
        {
            return "does not report its progress";
        }

        var missing = 0L;
        foreach (var replica in replicas)
        {
            if (replica.SourceRegion != topic.Home.Name || replica.State is MirrorState.Connecting or MirrorState.Failed)
            {
                return $"receives nothing from {topic.Home} at present";
            }

            wanted.TryAdd((topic.ClusterName, replica.Partition), replica.SourceLogEnd);
            var isNear = replica is { State: MirrorState.Following, LagRecords: <= FewRecords };
            missing += isNear || replica.CopyLogEnd >= wanted[(topic.ClusterName, replica.Partition)] ? 0 : replica.LagRecords;
        }

        return missing > 0 ? $"lacks {missing} records" : null;
    }
}

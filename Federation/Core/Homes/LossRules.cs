using System.Collections.Immutable;
using Kernel.Ids;
using Kernel.Machines;

namespace Federation.Core.Homes;

/// <summary>What the ledger knows about a home that may have had records which the topic lacks. Its <see cref="LossReport"/> follows from this. Immutable.</summary>
/// <param name="FencingEpoch">The epoch in which the topic continued without these records.</param>
/// <param name="Start">For each partition, the offset at which it continued; -1 if that is not known.</param>
public sealed record LossFacts(LostHome Home, long FencingEpoch, ImmutableArray<long> Start)
{
    /// <summary>The records that producers have left out afterwards.</summary>
    public ImmutableArray<SkippedRecords> Skipped { get; init; } = [];

    /// <summary>The region runs again, and has no further records.</summary>
    public bool HasReturned { get; init; }

    /// <summary>The records with which it has returned; null if it has not, or if it had lost its disk.</summary>
    public TopicFork? Fork { get; init; }

    /// <summary>An operator has accepted the loss.</summary>
    public bool IsClosed { get; init; }

    /// <summary>What the stamps of the region's cluster have shown; null if the loss is known in another way.</summary>
    public Recovery.Rollback? Rollback { get; init; }

    /// <summary>A restore has to follow the <see cref="Rollback"/>. See <see cref="Recovery.StampRules.AwaitsRestore"/>.</summary>
    public bool NeedsRestore { get; init; }
}

/// <summary>
/// Rules for loss reports. A report stays open until its region has returned with all records that it is known to have had, or an operator closes it. It does not matter how
/// often the home moves meanwhile. A part of <see cref="MoveRules"/>. Pure.
/// </summary>
public static class LossRules
{
    /// <summary>Number of closed reports that the ledger remembers for a topic. It remembers all open ones.</summary>
    private const int MaxClosed = 16;

    /// <summary>The open reports of a topic, oldest first.</summary>
    public static IReadOnlyList<LossReport> Open(FederatedTopic topic) => topic is { LastFailover: 0, EarlierLosses.IsEmpty: true, LastMove: null, Forks.IsEmpty: true } ? []
        : [.. All(topic).Select(facts => LossReport.Of(facts, topic.Bug)).Where(static report => report.IsOpen)];

    /// <summary>The reports that operators have closed, and whose records are still missing.</summary>
    internal static IEnumerable<LossReport> Closed(FederatedTopic topic) =>
        All(topic).Where(static facts => facts.IsClosed).Select(static facts => LossReport.Of(facts))
            .Where(static report => report.Loss == Loss.Closed).DistinctBy(static report => (report.Home!.Region, report.FencingEpoch));

    /// <summary>Whether a mirror is a former home that has returned without records, according to an open report.</summary>
    internal static bool HasLostDisk(FederatedTopic topic, RegionId mirror) =>
        topic.Home != mirror && Open(topic).Any(report => report.Home!.Region == mirror && report.Evidence == LossEvidence.Return);

    /// <summary>
    /// Whether a lost home has returned without records that it had: those before the offsets at which the next home began. Then its disk is old, and does not show what else it
    /// has acknowledged.
    /// </summary>
    internal static bool ShowsLostData(FederationImage image, FederatedTopic topic, FederationCommand.NoteReturned returned) =>
        returned.TopicId == topic.HomeId && topic.CutOf(returned.Region)?.FencingEpoch == returned.FencingEpoch && Awaited(image, topic, returned.Region).Any(facts =>
        {
            // A replica on Apache Kafka is deleted together with its fork.
            if (topic.Forks.Any(fork => fork.Region == returned.Region && fork.FencingEpoch >= facts.FencingEpoch && fork is { InTopic: not null, State: ForkState.Discarding or ForkState.Discarded }))
            {
                return false;
            }

            // The region may have moved some of them to a fork already.
            var moved = topic.Forks.Where(fork => fork.Region == returned.Region && fork.FencingEpoch >= facts.FencingEpoch).SelectMany(static fork => fork.Ranges).ToList();
            var had = facts.Home.AtRisk!.IsOfUnfinishedHome ? facts.Home.AtRisk.Ranges.Select(static range => range.From) : facts.Start;
            return had.Where((offset, i) => returned.Ends.ElementAtOrDefault(i) is >= 0 and var end && end < offset && !moved.Exists(range => range.Partition == i && range.To >= offset))
                .Any();
        });

    /// <summary>The facts about the homes that the last move gave up; empty if it was no failover.</summary>
    internal static IEnumerable<LossFacts> OfLastMove(FederatedTopic topic)
    {
        if (topic.LastMove is not { IsFailover: true } last)
        {
            return [];
        }

        var epoch = last.FencingEpoch > 0 ? last.FencingEpoch : topic.FencingEpoch;
        var all = last.LostBefore.Prepend(new(last.From, last.AtRisk)).Select(lost => new LossFacts(lost, epoch, topic.HomeStart)
        {
            // If several homes were lost, it is not known which one had these records.
            Skipped = last.LostBefore.IsEmpty ? last.Skipped
                : [.. last.Skipped.Where(static skipped => skipped.Aborted is not null).Select(static skipped => skipped with { Records = 0 })],
            HasReturned = (topic.CutOf(lost.Region) ?? topic.FormerMirrorIn(lost.Region)?.Cut) is not { } cut || (last.FencingEpoch > 0 && cut.FencingEpoch > epoch),
            Fork = topic.Forks.LastOrDefault(fork => fork.Region == lost.Region && fork.FencingEpoch == epoch && !fork.IsBeyondCut),
            IsClosed = last.Closed.Contains(lost.Region),
        });

        // A home that was given up may be the home again. It has a report only if it lacks records that it is known to have had.
        return all.Where((facts, i) => i == 0 || facts.Home.Region != last.To || LossReport.Of(facts with { IsClosed = false }).Loss == Loss.Lost);
    }

    /// <summary>The reports to remember when the topic gets another home.</summary>
    internal static ImmutableArray<LossFacts> BeforeMove(FederatedTopic topic)
    {
        // A fork is complete only when its region has removed the records. Those that it has lost since have a report of their own.
        var kept = With(topic.EarlierLosses, Current(topic).Select(static facts => facts with { Fork = facts is { HasReturned: true, Fork: { } fork } ? fork with { Missing = [] } : null }));
        return topic.Move is { IsRestore: true } restore ? With(kept, [new(new(topic.Home, null), topic.FencingEpoch, restore.FencedEnds) { HasReturned = true }]) : kept;
    }

    /// <summary>Whether facts are about the lost disk of a home whose restore the present failover has interrupted.</summary>
    internal static bool IsOfInterruptedRestore(FederatedTopic topic, LossFacts facts) =>
        facts is { HasReturned: true, Home.AtRisk: null, Start.IsEmpty: true } && facts.Home.Region == topic.Move?.From
        && !topic.Move.IsRestore && facts.FencingEpoch > (topic.LastMove?.FencingEpoch ?? 0);

    /// <summary>The earlier reports when a move ends. The records of a lost disk are missing from where the next home starts.</summary>
    internal static ImmutableArray<LossFacts> AfterMove(FederatedTopic topic, ImmutableArray<long> start) =>
    [
        .. topic.EarlierLosses.Select(facts =>
            IsOfInterruptedRestore(topic, facts) ? facts with { Start = start, FencingEpoch = topic.FencingEpoch } : facts),
    ];

    /// <summary>The facts about a lost disk whose restore the last move has interrupted; empty if it has not.</summary>
    internal static IEnumerable<LossFacts> OfHandOver(FederatedTopic topic) => topic.EarlierLosses.Where(facts =>
        !topic.IsPromoting && topic.LastMove is { IsFailover: true } last && facts is { HasReturned: true, Home.AtRisk: null }
        && (facts.Home.Region, facts.FencingEpoch) == (last.From, last.FencingEpoch));

    /// <summary>The earlier reports after a region has returned.</summary>
    /// <param name="forks">The topic's forks. A region that was interrupted by another failover has its records in several; one without a replica has none.</param>
    internal static ImmutableArray<LossFacts> AfterReturn(FederatedTopic topic, RegionId region, IReadOnlyList<TopicFork> forks) => With([], topic.EarlierLosses.Select(facts =>
    {
        var own = forks.Where(fork => fork.Region == region && fork.FencingEpoch >= facts.FencingEpoch && !fork.IsBeyondCut).ToList();
        var ranges = own.SelectMany(static fork => fork.Ranges).GroupBy(static range => range.Partition)
            .Select(static same => new OffsetRange(same.Key, same.Min(static range => range.From), same.Max(static range => range.To)));
        return facts.Home.Region != region || facts.HasReturned ? facts
            : facts with { HasReturned = true, Fork = own.Count == 0 ? null : own[^1] with { Ranges = [.. ranges] } };
    }));

    /// <summary>Adds facts, and forgets those of regions that have returned with all records.</summary>
    internal static ImmutableArray<LossFacts> With(ImmutableArray<LossFacts> known, IEnumerable<LossFacts> added)
    {
        var all = known.Concat(added).Where(static facts => facts.IsClosed || LossReport.Of(facts).IsOpen).ToList();
        var forgotten = all.Where(static facts => facts.IsClosed).SkipLast(MaxClosed).ToList();
        return [.. all.Where(facts => !forgotten.Contains(facts))];
    }

    internal static Decision<FederationRecord, FederationReply> Decide(FederatedTopic topic, FederationCommand.CloseLoss close, Now now) =>
        Open(topic).Any(report => report.Home!.Region.Name == close.Region) ? MoveRules.Decided(
            topic, new FederationRecord.LossClosed(close.Tenant, close.Name, close.Region) { Operator = close.Operator, AtMs = now.WallMs })
        : All(topic).Any(facts => facts.IsClosed && facts.Home.Region.Name == close.Region) ? MoveRules.Unchanged(topic)
        : MoveRules.Refuse(FederationError.NotFound, $"topic {topic.Name} has no open loss report about {close.Region}; `fed moves` shows the reports");

    internal static FederatedTopic Apply(FederatedTopic topic, FederationRecord.LossClosed closed)
    {
        var region = new RegionId(closed.Region);
        var earlier = topic.EarlierLosses.Concat(Unlisted(topic).Where(facts => facts.Home.Region == region));
        var epochs = Open(topic).Where(report => report.Home!.Region == region).Select(static report => report.FencingEpoch);
        return topic with
        {
            Acceptances = AcceptedLosses.With(topic, region, epochs, closed.Operator, closed.AtMs),
            Forks = [.. topic.Forks.Select(fork => fork.Region == region && fork.HasLostRecords ? fork with { IsLossClosed = true } : fork)],
            EarlierLosses = With([], earlier.Select(facts => facts.Home.Region == region ? facts with { IsClosed = true } : facts)),
            LastMove = Current(topic).Any(facts => facts.Home.Region == region && LossReport.Of(facts).IsOpen)
                ? topic.LastMove! with { Closed = topic.LastMove.Closed.Add(region) } : topic.LastMove,
        };
    }

    private static IEnumerable<LossFacts> All(FederatedTopic topic) => topic.EarlierLosses.Concat(Unlisted(topic)).Concat(Current(topic)).Concat(OfLostForks(topic));

    private static IEnumerable<LossFacts> Awaited(FederationImage image, FederatedTopic topic, RegionId region) =>
        topic.CutOf(region) is null ? []
        : topic.EarlierLosses.Concat(Current(topic))
            .Where(facts => facts.Home.Region == region && !facts.HasReturned && facts.Home.AtRisk?.Incarnation == image.ClusterOf(region, topic.Tenant).Incarnation);

    private static IEnumerable<LossFacts> OfLostForks(FederatedTopic topic) => topic.Forks.Where(static fork => fork.HasLostRecords)
        .Select(static fork => new LossFacts(new(fork.Region, null), fork.FencingEpoch, []) { HasReturned = true, Fork = fork, IsClosed = fork.IsLossClosed });

    /// <summary>Those of the last move, unless the home has changed since: then they are among the earlier ones.</summary>
    private static IEnumerable<LossFacts> Current(FederatedTopic topic) => topic.IsPromoting ? [] : OfLastMove(topic);

    /// <summary>
    /// The regions that have not returned since a failover before a planned move, if no report is about them. Snapshots of older versions lack the earlier reports, and have only
    /// the offsets from which these regions may have records.
    /// </summary>
    private static IEnumerable<LossFacts> Unlisted(FederatedTopic topic) => topic.LastMove is not { IsFailover: false } || topic.Move is { IsFailover: true } ? []
        : topic.Cuts.Where(cut => cut.FencingEpoch <= topic.LastFailover && !topic.EarlierLosses.Any(facts => facts.Home.Region == cut.Region))
            .Select(static cut => new LossFacts(new(cut.Region, null), cut.FencingEpoch, cut.Offsets));
}

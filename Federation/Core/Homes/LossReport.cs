namespace Federation.Core.Homes;

/// <summary>What has become of records that only a lost home had.</summary>
public enum Loss
{
    /// <summary>No acknowledged record is missing. With <see cref="LossEvidence.Return"/>: none that the old home's disks have, and nothing shows that these are old.</summary>
    None,

    /// <summary>Acknowledged records may be missing.</summary>
    Possible,

    /// <summary>The old home has returned without all records that it is known to have had.</summary>
    Lost,

    /// <summary>The old home has returned, and keeps these records in a topic of their own.</summary>
    Kept,

    /// <summary>The old home has returned, and its records were appended to the topic.</summary>
    Reconciled,

    /// <summary>The old home has returned, and an operator has deleted its records.</summary>
    Discarded,

    /// <summary>Acknowledged records may be missing, and an operator has accepted that.</summary>
    Closed,
}

/// <summary>How the offsets of a loss report are known.</summary>
public enum LossEvidence
{
    /// <summary>No message from the old home to the mirror link is known. Gateways may have received acknowledgements from it.</summary>
    None,

    /// <summary>From the old home's last message to the mirror link, or from its acknowledgements to gateways. It may have acknowledged more records since.</summary>
    Heartbeat,

    /// <summary>The old home had stopped accepting writes, and reported its end offsets.</summary>
    Fence,

    /// <summary>The old home has returned, and reported what it has.</summary>
    Return,
}

/// <summary>
/// What is known about the records that a failover or the loss of a disk left out of a topic. It contains only what a region has reported, and says what that is. Pure.
/// </summary>
/// <param name="Ranges">
/// For each partition, the first offset that is missing, and the end of what the old home is known to have had. With <see cref="LossEvidence.Heartbeat"/> and
/// <see cref="LossEvidence.None"/>, it may have had more. If several homes were lost one after the other, a partition may have several ranges.
/// </param>
/// <param name="Fork">The topic that keeps the old home's records; null if there is none.</param>
public sealed record LossReport(Loss Loss, LossEvidence Evidence, IReadOnlyList<OffsetRange> Ranges, TopicFork? Fork = null)
{
    private static readonly LossReport Nothing = new(Loss.None, LossEvidence.None, []);

    /// <summary>The lost home that the report is about; of several, the one about which least is known. Null if the last move was no failover.</summary>
    public LostHome? Home { get; init; }

    /// <summary>Those of the ranges whose end only gateways know, because the old home acknowledged the records to them after its last message to the mirror link.</summary>
    public IReadOnlyList<OffsetRange> Acknowledged { get; init; } = [];

    /// <summary>
    /// Those of the ranges whose end follows from gaps in the sequences of producers that continue at the new home. The old home had these records, unless a producer has
    /// given up on some.
    /// </summary>
    public IReadOnlyList<OffsetRange> Skipped { get; init; } = [];

    /// <summary>The partitions in which the new home has aborted transactions. These begin before the <see cref="Ranges"/>.</summary>
    public IReadOnlyList<SkippedRecords> Aborted { get; init; } = [];

    /// <inheritdoc cref="LossFacts.Rollback"/>
    public Recovery.Rollback? Rollback { get; init; }

    /// <summary>Whether acknowledged records may be missing, and no operator has accepted that.</summary>
    public bool IsOpen => Loss is Loss.Possible or Loss.Lost;

    /// <summary>The fencing epoch in which the topic continued without the records; 0 if the last move was no failover.</summary>
    public long FencingEpoch { get; init; }

    /// <summary>The report on the last move of a topic whose home is not moving at the moment. <see cref="LossRules.Open"/> has the earlier ones, too.</summary>
    public static LossReport Of(FederatedTopic topic) =>
        Join(LossRules.OfLastMove(topic).Concat(LossRules.OfHandOver(topic)).Select(facts => Of(facts, topic.Bug)));

    /// <summary>One report for several. It is about the home of which least is known.</summary>
    public static LossReport Join(IEnumerable<LossReport> reports) => reports.DefaultIfEmpty(Nothing).Aggregate(static (report, other) => report.With(other));

    /// <summary>The report on one lost home.</summary>
    internal static LossReport Of(LossFacts facts, PlantedBug bug = PlantedBug.None)
    {
        var report = Judge(facts, bug) with
        {
            Home = facts.Home,
            FencingEpoch = facts.FencingEpoch,
            Rollback = facts.Rollback,
            Aborted = facts.Skipped.Where(static skipped => skipped.Aborted is not null).ToArray() is { Length: > 0 } aborted ? aborted : Nothing.Aborted,
        };
        return facts.IsClosed && report.IsOpen ? report with { Loss = Loss.Closed } : report;
    }

    private static LossReport Judge(LossFacts facts, PlantedBug bug)
    {
        var lost = facts.Home;
        var known = KnownRanges(facts.Start, lost.AtRisk);
        if (facts.Fork is { } fork)
        {
            // If it accepted no writes, the known records are in the report on an earlier home. Another region may have kept them.
            return Returned(lost.AtRisk is { HadNoWrites: true } ? known.ConvertAll(static range => range with { To = range.From }) : known, fork, hasOldDisk: fork.Incarnation > lost.AtRisk?.Incarnation);
        }

        if (facts.HasReturned)
        {
            // It has returned with an empty or an old disk, or it has never had a replica. If it accepted no writes, the known records are in the report on an earlier home.
            return lost.AtRisk is { HadNoWrites: true } ? Nothing with { Evidence = LossEvidence.Return }
                : known.Any(static range => range.To > range.From) ? new(Loss.Lost, LossEvidence.Return, known)
                : new(Loss.Possible, LossEvidence.Return, known);
        }

        var knownToLink = KnownRanges(facts.Start, lost.AtRisk is { } evidence ? evidence with { Gateways = null } : null);
        var all = WithSkipped(known, facts);
        IReadOnlyList<OffsetRange> acknowledged = [.. known.Except(knownToLink).Intersect(all)];
        IReadOnlyList<OffsetRange> skipped = [.. all.Except(known)];
        return lost.AtRisk switch
        {
            { IsFenced: true } when known.All(static range => range.To == range.From) => Nothing with { Evidence = LossEvidence.Fence },
            { IsFenced: true } => new(Loss.Possible, LossEvidence.Fence, [.. known.Where(static range => range.To > range.From)]),
            { SilentMs: >= 0 } when bug == PlantedBug.GuessPresentedAsFact && knownToLink.All(static range => range.To == range.From) => Nothing,
            { SilentMs: >= 0 } => new(Loss.Possible, LossEvidence.Heartbeat, all) { Acknowledged = acknowledged, Skipped = skipped },
            _ => new(Loss.Possible, LossEvidence.None, all) { Acknowledged = acknowledged, Skipped = skipped },
        };
    }

    /// <summary>Extends the ranges to at least as many records as producers have left out.</summary>
    private static List<OffsetRange> WithSkipped(List<OffsetRange> known, LossFacts facts) =>
    [
        .. known.Select(range => facts.Skipped.FirstOrDefault(skipped => skipped.Partition == range.Partition) is { } skipped
            ? range with { To = Math.Max(range.To, range.From + skipped.Records) } : range),
    ];

    /// <summary>Adds the report on another home. The result is that of the home about which less is known.</summary>
    private LossReport With(LossReport other)
    {
        if (Loss == Loss.None || other.Loss == Loss.None)
        {
            return Loss == Loss.None ? other : this;
        }

        var (first, second) = (other.Loss, other.Evidence).CompareTo((Loss, Evidence)) < 0 ? (other, this) : (this, other);
        return first with
        {
            Ranges = [.. first.Ranges.Union(second.Ranges)],
            Acknowledged = [.. first.Acknowledged, .. second.Acknowledged],
            Skipped = [.. first.Skipped, .. second.Skipped],
            Aborted = [.. first.Aborted.Union(second.Aborted)],
            Fork = first.Fork ?? second.Fork,
            Rollback = first.Rollback ?? second.Rollback,
        };
    }

    /// <summary>The old home has returned with this fork. If the fork is shorter than what the home is known to have had, the rest is lost.</summary>
    /// <param name="hasOldDisk">Its cluster has lost data since the failover. So it may have acknowledged more records than it has now, or has reported at a fence.</param>
    private static LossReport Returned(IReadOnlyList<OffsetRange> known, TopicFork fork, bool hasOldDisk)
    {
        // A fork may end before the new home's start offset, if the old home had lost records and written others in their place.
        long EndOf(OffsetRange range) => Math.Max(range.From, fork.Ranges.FirstOrDefault(own => own.Partition == range.Partition)?.To ?? range.From);
        var kept = fork.Ranges.Count > 0 ? fork : null;
        var lost = known.Where(range => range.To > EndOf(range)).Select(range => range with { From = EndOf(range) }).Concat(fork.HasLostRecords ? fork.Missing : []).ToList();
        if (hasOldDisk)
        {
            var unknown = known.Where(range => range.To <= EndOf(range) && !lost.Exists(other => other.Partition == range.Partition))
                .Select(range => new OffsetRange(range.Partition, EndOf(range), EndOf(range)));
            return new(lost.Count > 0 ? Loss.Lost : Loss.Possible, LossEvidence.Return, [.. lost.Concat(unknown).OrderBy(static range => range.Partition)], kept);
        }

        return lost.Count > 0 ? new LossReport(Loss.Lost, LossEvidence.Return, lost, kept) : new LossReport(
            kept?.State switch
            {
                null => Loss.None,
                ForkState.Reconciled => Loss.Reconciled,
                ForkState.Discarded => Loss.Discarded,
                _ => Loss.Kept,
            },
            LossEvidence.Return,
            fork.Ranges,
            kept);
    }

    /// <summary>
    /// From the new home's start offsets to the old home's end offsets as far as known. The start offsets are the end of the replica; the evidence may have older ones.
    /// If the failover to the old home had not ended, the replica may have other records than the old home before its end.
    /// </summary>
    private static List<OffsetRange> KnownRanges(IReadOnlyList<long> starts, FailoverEvidence? evidence) =>
    [
        .. starts.Select((end, i) =>
        {
            var known = evidence?.Ranges.FirstOrDefault(range => range.Partition == i);
            var acknowledged = evidence?.Gateways?.Ends.FirstOrDefault(last => last.Partition == i)?.Offset ?? 0;
            var start = evidence is { IsOfUnfinishedHome: true } ? Math.Min(end, known?.From ?? 0) : end;
            return new OffsetRange(i, start, Math.Max(Math.Max(start, acknowledged), known?.To ?? start));
        }).Where(static range => range.From >= 0),
    ];
}

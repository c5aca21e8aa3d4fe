using Federation.Core.Grants;
using Federation.Core.Homes;
using Kernel.Ids;
using Protocol.Wire;
using static Protocol.Wire.Messages.OffsetForLeaderEpochResponse.OffsetForLeaderTopicResult;

namespace Federation.Core.Clients;

/// <summary>
/// Decides where the last leader epoch of a consumer ends, if the consumer may come from another region. A cluster cannot tell that for a
/// topic that is on Apache Kafka somewhere, because the same record then has another epoch in each region. Pure.
/// </summary>
internal sealed class EpochEnds(ClientRouting routing, FederatedTopic topic, RegionId region)
{
    /// <summary>The end with which a consumer keeps its position.</summary>
    public const long NotTruncated = long.MaxValue;

    /// <summary>The replacement of the consumer's copy, while gateways show it.</summary>
    public ReplacedCopy? Replaced { get; init; }

    /// <summary>A planned switch takes the consumer away. If the gateway has missed its end, the consumer has read on elsewhere.</summary>
    public bool IsLeaving { get; init; }

    /// <summary>
    /// Whether no switch has brought consumers from a log with other epochs. The ledger must not answer for the cluster then: a planned
    /// switch would hide the truncation of a failover just before it.
    /// </summary>
    private bool HasOnlyOwnEpochs => topic.LastFailover > 0 && !topic.IsOnKafka(region)
        && (!HasGotClients(region) || !(routing.IsAfterLoss || topic.IsRebuilt || topic.KafkaReplicas.Any(one => TakesPart(one.Region))));

    /// <summary>
    /// Whether the region has kept its consumers and all its records. Its gateways then add nothing to epochs, and cannot use
    /// <see cref="FailoverEpochs"/>. So the ledger would send the consumers back to the failover at each change of a leader.
    /// </summary>
    private bool IsUnaffected => !TakesPart(region) && !topic.IsCutDue(region)
        && topic.Move is not { IsFailover: true } && topic.LastMove?.From != region
        && !topic.Forks.Any(fork => fork.Region == region && fork.FencingEpoch >= topic.LastFailover && fork.Ranges.Count > 0);

    /// <summary>
    /// Whether consumers had time to notice the truncation before the clients were sent away. A loss would otherwise make them repeat all
    /// records since the failover, however old it is.
    /// </summary>
    private bool IsFailoverLongAgo =>
        topic.Cuts.IsEmpty && topic.TruncatedMs + ClientChanges.ArrivalAfterLoss.TotalMilliseconds < routing.ChangedMs;

    /// <summary>
    /// After a loss, nothing has waited for the mirrors. But if no consumer has come, an epoch that Apache Kafka lacks is from the tenant's
    /// former cluster, and will never arrive.
    /// </summary>
    private bool MayLag => routing is { IsRecent: true, IsAfterLoss: true } && (topic.Home != region || topic.IsCutDue(region))
        && !(topic.IsOnKafka(region) && IsUnaffected);

    /// <summary>The epoch to ask the region's cluster about. One that may be from Apache Kafka can have ended long ago here.</summary>
    public int ToCluster(int partition, int asked) =>
        asked < 0 || asked >= HomeEpochs.FirstLeaderEpochOf(1) || HasOnlyOwnEpochs || routing is { IsRecent: true, IsAfterLoss: true }
            ? asked : Math.Max(asked, SwitchEpochs.In(routing, topic, region).ElementAtOrDefault(partition));

    /// <summary>Corrects a successful answer of the region's cluster. Returns whether the ledger has decided the end.</summary>
    /// <param name="asked">The epoch that the consumer has named.</param>
    /// <param name="leaderEpoch">The leader's epoch that the cluster has accepted from the consumer; -1 if it has named none.</param>
    public bool Correct(EpochEndOffset answer, int asked, int leaderEpoch = -1)
    {
        var decided = FromLedger(answer.Partition, asked, answer.LeaderEpoch) ?? (MayBeAhead(asked) ? NotTruncated : null);
        if (decided is not null && leaderEpoch >= HomeEpochs.FirstLeaderEpochOf(topic.FencingEpoch + 1))
        {
            // The gateway's ledger is older than the cluster, so it may lack a failover.
            answer.ErrorCode = (short)ErrorCode.OffsetNotAvailable;
            return false;
        }

        var replaced = Replaced?.EndOf(answer.Partition, asked);

        // A reader that has moved to our brokers has to learn of their truncations too.
        long?[] ends = [decided, replaced == NotTruncated && answer.EndOffset >= 0 && !topic.IsOnKafka(region) ? null : replaced];
        if (ends.Min() is { } end)
        {
            (answer.LeaderEpoch, answer.EndOffset) = (Math.Max(0, answer.LeaderEpoch), end);
            return true;
        }

        if (answer.EndOffset < 0 && MayLag)
        {
            // The consumer has to wait. Its position would be out of range, and it would skip records.
            answer.ErrorCode = (short)ErrorCode.OffsetNotAvailable;
        }

        return false;
    }

    /// <summary>Null if the cluster's answer holds.</summary>
    /// <param name="found">The epoch that the cluster has found for the consumer's.</param>
    private long? FromLedger(int partition, int asked, int found) =>
        !ClientEpochs.HasForeignEpochs(topic) || HasOnlyOwnEpochs ? null
        : FailoverEpochs.Includes(asked) && asked >= FailoverEpochs.Of(topic, region) ? NotTruncated
        : !routing.IsRecent || IsUnaffected ? null
        : routing.IsAfterLoss && !IsFailoverLongAgo ? AfterLoss(partition, asked, found)
        : IsFromBeforeFailover(asked) ? AfterLoss(partition, asked, asked)
        : NotTruncated;

    /// <summary>No failover has cut this epoch, so a mirror's end would only make the consumer repeat records.</summary>
    private bool MayBeAhead(int epoch) => IsLeaving && topic.Home != region
        && epoch >= HomeEpochs.FirstLeaderEpochOf(topic.LastFailover) && !FailoverEpochs.Includes(epoch);

    /// <summary>Our brokers' epochs show that a consumer has read nothing since, so it may not have noticed the truncation.</summary>
    private bool IsFromBeforeFailover(int epoch) =>
        epoch >= HomeEpochs.FirstLeaderEpochOf(1) && epoch < HomeEpochs.FirstLeaderEpochOf(topic.LastFailover);

    private long? AfterLoss(int partition, int asked, int found)
    {
        // The logs differ before the new home's start if a client has written to its mirror on Apache Kafka.
        var later = topic.Forks.Where(fork => fork.FencingEpoch >= topic.LastFailover).ToList();
        var cuts = topic.Cuts.Where(cut => cut.FencingEpoch >= topic.LastFailover && partition >= 0).ToList();
        var forks = later.SelectMany(static fork => fork.Ranges)
            .Where(range => range.Partition == partition && range.To > range.From).Select(static range => range.From);
        long? At(IReadOnlyList<long> start) => partition >= 0 && partition < start.Count ? forks.Append(start[partition]).Min() : null;
        var first = HomeEpochs.FirstLeaderEpochOf(topic.LastFailover);
        var isFromThere = asked < first && (cuts.Exists(cut => HasLostClients(cut.Region)) || later.Exists(f => HasLostClients(f.Region)));
        return topic switch
        {
            { Move: { IsFailover: true } failover } => At(failover.FencedEnds),

            // Only the new home has written records with a later epoch, so such a consumer has arrived before.
            _ when asked >= first && topic.IsOnKafka(region) => NotTruncated,
            { LastMove.IsFailover: true } => found < first ? At(topic.HomeStart) : null,

            // The home has moved on, so only the regions that had to truncate show where the failover was.
            _ when isFromThere || IsFromBeforeFailover(asked) => cuts.Select(c => c.At(partition)).Concat(forks).Append(NotTruncated).Min(),
            _ => NotTruncated,
        };
    }

    private bool HasGotClients(RegionId one) => routing.Shifts.Any(shift => shift.Region == one.Name);

    private bool HasLostClients(RegionId one) => routing.Routes.Principals().Any(principal => !routing.Routes.Serves(principal, one.Name));

    private bool TakesPart(RegionId one) => HasGotClients(one) || HasLostClients(one);
}

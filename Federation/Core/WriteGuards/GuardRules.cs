using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Kernel.Ids;
using Kernel.Machines;

namespace Federation.Core.WriteGuards;

/// <summary>Rules for topics on Apache Kafka whose rpo.max and lease the gateways enforce. Pure.</summary>
internal static class GuardRules
{
    /// <summary>Whether a broker's acknowledgement is not enough for the topic, if that broker is Apache Kafka.</summary>
    public static bool NeedsGuard(this FederatedTopic topic) => topic.Failover == FailoverMode.Auto || RpoRules.Applies(topic.Configs);

    /// <summary>Whether the home or a mirror is on Apache Kafka.</summary>
    public static bool UsesKafka(this FederatedTopic topic) => topic.KafkaReplicas.Any(replica => topic.IsIn(replica.Region));

    /// <summary>Whether a failover has taken the home from a region, so that the topic may lack records of a transaction there.</summary>
    /// <param name="begunMs">When the transaction began. Its producer can repeat the commit long after the failover.</param>
    public static bool MayHaveLostRecordsOf(this FederatedTopic topic, RegionId region, long begunMs)
    {
        var isFailingOver = topic.Move is { IsFailover: true } move
            && (move.From == region || move.LostBefore.Any(lost => lost.Region == region));
        var mustTruncate = (topic.CutOf(region) ?? topic.FormerMirrorIn(region)?.Cut) is not null;
        var hasTruncated = topic.Forks.Any(fork => fork.Region == region) && (!topic.Cuts.IsEmpty || topic.TruncatedMs >= begunMs);
        return topic.Home != region && (isFailingOver || mustTruncate || hasTruncated);
    }

    /// <summary>
    /// Why a fork cannot be appended to its topic; null if it can. A replica on Apache Kafka that has a fork follows again only after
    /// that is discarded, so the appended records would wait for it in vain.
    /// </summary>
    public static string? WhyNotAppended(FederatedTopic topic)
    {
        var following = topic.Mirrors.Count(region => topic.ForkInPlace(region) is null);
        return following == topic.Mirrors.Length || following >= RpoRules.RegionsOf(topic.Configs) ? null
            : $"topic {topic.Name} has rpo.max, and accepts no records while its mirrors on Apache Kafka keep forks. Discard the fork, "
                + "add a mirror, or delete rpo.max until the fork is appended and discarded";
    }
}

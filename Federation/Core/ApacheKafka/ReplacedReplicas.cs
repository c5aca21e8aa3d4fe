using Federation.Core.Grants;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Kernel.Ids;

namespace Federation.Core.ApacheKafka;

/// <summary>
/// The ledger's rule for a replica on Apache Kafka that was a fork, and is copied again. Its consumers may have read the fork's records,
/// so it becomes a <see cref="ReplacedCopy"/>. Pure.
/// </summary>
internal static class ReplacedReplicas
{
    /// <summary>The last replacement of a region's replica; null if there was none.</summary>
    public static ReplacedCopy? ReplacementIn(this FederatedTopic topic, RegionId region) =>
        topic.Replacements?.FirstOrDefault(replaced => replaced.Cut.Region == region);

    /// <summary>False for the logs that only Federation reads, because it checks their records itself.</summary>
    public static bool MayBeReplaced(this FederatedTopic topic) => topic is { IsSchemaLog: false, IsCommitLog: false };

    /// <summary>
    /// Notes the replacement when the region follows its home again: the old replica is then gone, and the new one has no further records.
    /// The epochs rise without a record of their own.
    /// </summary>
    public static FederationImage AfterRejoin(FederationImage before, FederationImage after, FederationRecord.ReplicaRejoined back)
    {
        var (name, region) = (QualifiedName.Of(back.Tenant, back.Name), new RegionId(back.Region));
        if (back.AtMs is not { } nowMs || before.Topics.GetValueOrDefault(name) is not { } topic || !topic.MayBeReplaced()
            || topic.CutOf(region) is not { } cut || cut.FencingEpoch != back.FencingEpoch)
        {
            return after;
        }

        var earlier = topic.ReplacementIn(region);
        var shownEpoch = earlier?.Cut.FencingEpoch ?? 0;
        var forks = topic.Forks.Where(fork => fork.Region == region && fork.InTopic is not null && fork.FencingEpoch > shownEpoch).ToList();
        if (forks.Count == 0)
        {
            return after;
        }

        // The cut includes those of earlier forks. A fork begins before its cut if a client has written to the mirror.
        var removed = forks.Where(fork => fork.FencingEpoch == cut.FencingEpoch).SelectMany(static fork => fork.Ranges)
            .Concat(cut.Beyond([.. Enumerable.Repeat(long.MaxValue, topic.Partitions)]));
        var replaced = ReplacedCopy.Ready(region, cut.FencingEpoch, [.. removed], earlier, nowMs);
        after = after.WithTopic(after.Topics[name] with
        {
            Replacements = [.. (topic.Replacements ?? []).Where(other => other != earlier), replaced],
        });
        return after.GrantsOf(name).Where(static grant => grant.Alias is not null).Select(static grant => grant.Reader).Append(back.Tenant)
            .Aggregate(after, (image, tenant) => TenantRules.Apply(image, replaced.RaiseEpochs(image, tenant)));
    }
}

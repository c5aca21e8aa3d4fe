using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Federation.Core.TenantMoves;
using Kernel.Ids;

namespace Federation.Core.Grants;

/// <summary>Finds the copies of shared topics in the ledger. Pure.</summary>
internal static class SharedCopyLookUps
{
    /// <summary>The copy with a qualified name on a cluster, also that of a deleted topic; null if there is none.</summary>
    public static SharedCopy? CopyOn(this FederationImage image, string cluster, string topic) =>
        image.SharedCopies.IsEmpty ? null : image.SharedCopies.GetValueOrDefault(SharedCopy.KeyOf(cluster, topic));

    /// <summary>The id of a topic's replica or copy on a cluster; null if the cluster has neither.</summary>
    public static Guid? IdOn(this FederationImage image, FederatedTopic topic, RegionId region, string cluster)
    {
        if (image.PlacementOf(region, topic.Tenant.Name) == cluster)
        {
            return topic.IdIn(region);
        }

        return image.CopyOn(cluster, topic.ClusterName) is { } copy && copy.TopicId == topic.HomeId ? copy.Id : null;
    }

    /// <summary>Whether readers may use a topic on a cluster. They wait while a copy is filled, or may have lost records.</summary>
    public static bool IsReadableOn(this FederationImage image, FederatedTopic topic, RegionId region, string cluster) =>
        image.PlacementOf(region, topic.Tenant.Name) == cluster
        || (image.CopyOn(cluster, topic.ClusterName) is { State: SharedCopyState.Ready } copy && copy.TopicId == topic.HomeId
            && !copy.MayDiffer(topic, region));

    /// <summary>Whether a failover or a repair may have removed records from the topic that the copy still has.</summary>
    public static bool MayDiffer(this SharedCopy copy, FederatedTopic topic, RegionId region) => copy.FencingEpoch < topic.FencingEpoch
        && (copy.FencingEpoch < topic.LastFailover || topic.IsCutDue(region) || copy.LaterForks(topic, region).Any());

    /// <summary>The forks that the owner's replica has got since the copy was compared with it.</summary>
    public static IEnumerable<TopicFork> LaterForks(this SharedCopy copy, FederatedTopic topic, RegionId region) =>
        topic.Forks.Where(fork => fork.Region == region && fork.FencingEpoch > copy.FencingEpoch);

    /// <summary>In a whole image: the topic of a copy; null if it was deleted.</summary>
    public static FederatedTopic? TopicOf(this FederationImage image, SharedCopy copy) =>
        image.Topics.GetValueOrDefault(copy.Topic) is { } topic && topic.HomeId == copy.TopicId ? topic : null;

    /// <summary>In a whole image: whether a link may append the records of the owner's replica to a copy.</summary>
    public static bool IsCurrent(this FederationImage image, SharedCopy copy, RegionId region) =>
        copy.State is SharedCopyState.Filling or SharedCopyState.Ready && image.TopicOf(copy) is { } topic && topic.IsIn(region)
        && copy.FencingEpoch == topic.FencingEpoch && copy.Source == image.PlacementOf(region, topic.Tenant.Name);

    /// <summary>Whether the owner is moving to the copy's cluster, and that move appends to the copy.</summary>
    public static bool IsInMove(this FederationImage image, SharedCopy copy, RegionId region) =>
        image.MoveOf(region, copy.Owner.Name) is { Phase: not TenantMovePhase.Cancelling } move && move.To == copy.Cluster
        && move.Topics.ContainsKey(copy.Topic);

    /// <summary>In a whole image: the topics of others that a tenant reads in a region.</summary>
    public static List<FederatedTopic> TopicsReadBy(this FederationImage image, string reader, RegionId region) =>
        [.. image.GrantsTo(reader).Where(grant => image.Serves(grant, region)).Select(grant => image.Topics[grant.ClusterName])];

    /// <summary>In a whole image: the copies that the readers in a region need, also on the clusters to which they are moving.</summary>
    public static IEnumerable<(string Cluster, FederatedTopic Topic, string Reader)> NeededCopies(
        this FederationImage image, RegionId region) =>
        from reader in image.HasSeveralClusters(region) ? image.Grants.Keys : []
        let own = image.PlacementOf(region, reader)
        let next = image.MoveOf(region, reader) is { Phase: not TenantMovePhase.Cancelling } move ? move.To : own
        from topic in image.TopicsReadBy(reader, region)
        from cluster in new[] { own, next }.Distinct()
        where cluster != image.PlacementOf(region, topic.Tenant.Name)
        select (cluster, topic, reader);

    /// <summary>Whether a topic's replica and its copies in a region may have the same records in other batches.</summary>
    public static bool IsRebuiltIn(this FederationImage image, FederatedTopic topic, RegionId region) =>
        !topic.HasEqualBytes(region) || image.MovesOf(region, topic.Tenant.Name)?.Arrival.IsRebuilt() == true;

    /// <summary>The topic for a mirror between two clusters of a region. For that mirror, the source is a region with its name.</summary>
    public static FederatedTopic Between(this FederationImage image, FederatedTopic topic, RegionId region, TenantCall.CopyTopics mirror)
    {
        IEnumerable<KafkaReplica> On(string cluster, RegionId side)
        {
            var isOwners = image.PlacementOf(region, topic.Tenant.Name) == cluster;
            var id = isOwners ? topic.KafkaReplicaIn(region)?.TopicId : image.CopyOn(cluster, topic.ClusterName)?.KafkaId;
            return id is null ? [] : [new(side, id.Value, IsFilling: false)];
        }

        return new(topic.Tenant, topic.Name, topic.Partitions, topic.Home, [], topic.FencingEpoch, topic.Configs)
        {
            HomeId = topic.HomeId,
            Defaults = topic.Defaults,
            IsRebuilt = image.IsRebuiltIn(topic, region),
            KafkaReplicas = [.. On(mirror.From, new(mirror.Name)), .. On(mirror.To, region)],
        };
    }
}

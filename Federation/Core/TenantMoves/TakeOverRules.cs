using Federation.Core.ApacheKafka;
using Federation.Core.Clusters;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using static Federation.Core.Clusters.ClusterRules;
using Decision = Kernel.Machines.Decision<Federation.Core.Homes.FederationRecord, Federation.Core.Homes.FederationReply>;

namespace Federation.Core.TenantMoves;

/// <summary>
/// The control ledger's rules for a tenant that continues with a copy of its topics on another cluster. The ledger lists that copy as an
/// old one on the tenant's own cluster, until <see cref="TakeOver.Complete"/> has ended. Pure.
/// </summary>
internal static class TakeOverRules
{
    /// <summary>The record that gives the tenant of a lost cluster its newest copy; null if the ledger knows none.</summary>
    public static FederationRecord.CopyTakenOver? OfNewestCopy(FederationImage image, FederatedCluster lost, TenantAccount account)
    {
        var (tenant, region) = (account.Id.Name, lost.Region.Name);
        var known = account.State == TenantState.Deleted ? null : image.MovesOf(lost.Region, tenant);
        if (known?.Move is { Topics.IsEmpty: false } move && move.To != lost.Name)
        {
            return new(tenant, region, move.To, move.TargetKind);
        }

        var old = known?.OldCopies.LastOrDefault(copy => copy.Cluster != lost.Name);
        return old is null ? null : new(tenant, region, old.Cluster, old.Kind);
    }

    public static Decision Decide(FederationImage image, FederationCommand.TakeOverCopy command)
    {
        var (tenant, cluster) = (command.Tenant, image.FindCluster(command.Cluster));
        if (cluster is null || image.Tenants.Find(tenant) is not { State: not TenantState.Deleted } account)
        {
            return Refuse(FederationError.NotFound, cluster is null ? Unknown(image, command.Cluster) : $"there is no tenant {tenant}");
        }

        var why = TenantPlacements.WhyRefused(cluster with { State = ClusterState.Active }, tenant)
            ?? Importing.ImportRules.WhyNoBundles(image, cluster, tenant);
        if (command.ClusterKind == ClusterKind.ApacheKafka
            && TenantPlacements.WhyNotBackOnKafka(image, image.ClusterOf(cluster.Region, account.Id), account.Id) is { } limit)
        {
            why ??= $"{cluster.Name} is Apache Kafka, and {limit}";
        }

        return why is not null ? Refuse(FederationError.Conflict, why)
            : Accept(new FederationRecord.CopyTakenOver(tenant, cluster.Region.Name, cluster.Name, command.ClusterKind));
    }

    /// <summary>A move ends. If its target is a third cluster, the copies stay there, and <see cref="StrayTopics"/> reports them.</summary>
    public static FederationImage Apply(FederationImage image, MovedTenant known, FederationRecord.CopyTakenOver taken)
    {
        var (region, isKafka) = (known.Region, taken.ClusterKind == ClusterKind.ApacheKafka);
        var (from, old) = (image.ClusterOf(region, known.Tenant), known.OldCopies.FirstOrDefault(copy => copy.Cluster == taken.Cluster));
        var move = known.Move?.To == taken.Cluster ? known.Move : null;
        var done = new TenantMove(move?.Number ?? image.Version, from.Name, taken.Cluster, from.Kind, taken.ClusterKind, new())
        {
            Phase = TenantMovePhase.Rejoining,
            Reason = $"the tenant has taken over what {taken.Cluster} had. Records and commits "
                + (from.Name == taken.Cluster ? "that are newer than its disks are missing" : $"that only {from.Name} had are missing"),
        };
        var left = old?.Topics ?? done.Topics;
        var entries = left.SetItems((move?.Topics ?? done.Topics).Values
            .ToDictionary(static entry => entry.Name, entry => entry with { Borrowed = left.GetValueOrDefault(entry.Name)?.Borrowed }));
        foreach (var entry in entries.Values)
        {
            if (image.Topics.GetValueOrDefault(entry.Name) is { } topic && topic.HomeId == entry.Id && topic.IsIn(region))
            {
                var id = move?.Topics.ContainsKey(entry.Name) == true ? entry.KafkaId : entry.SourceId;
                var replica = isKafka && id is not null ? new KafkaReplica(region, id.Value, entry.IsFilling) : null;
                var isRebuilt = topic.IsRebuilt || isKafka || topic.IsOnKafka(region);
                image = image.WithTopic(topic.WithKafkaReplica(region, replica) with { IsRebuilt = isRebuilt });
            }
        }

        known = known.WithTopics(
            entries.Values, entry => move?.Topics.ContainsKey(entry.Name) == true ? entry.KafkaId ?? entry.Id : entry.SourceId);
        var own = new OldCopy(image.Version, taken.Cluster, taken.ClusterKind, entries, done.Groups);
        return TenantMoveRules.With(TenantPlacements.Apply(image, new(taken.Cluster, region.Name, taken.Tenant)), known with
        {
            Move = null,
            Last = done,
            Arrival = new((int)Math.Min(int.MaxValue, (long)known.Arrival.EpochShift + TenantUnit.SpareEpochs), isKafka, Arrival.None.Ids)
            {
                WasOnKafka = known.Arrival.IsRebuilt(),
            },
            OldCopies = known.OldCopies.RemoveAll(copy => copy.Cluster == taken.Cluster).Add(own),
        });
    }
}

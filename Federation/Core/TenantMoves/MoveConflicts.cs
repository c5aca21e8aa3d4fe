using Federation.Core.Bundles;
using Federation.Core.Clusters;
using Federation.Core.Homes;
using Kernel.Ids;

namespace Federation.Core.TenantMoves;

/// <summary>Which other changes keep a tenant from moving, and which ones a move keeps from happening. A move never delays a failover or a repair. Pure.</summary>
internal static class MoveConflicts
{
    /// <summary>What an operator has to change before the tenant can move to a cluster of this kind; null for nothing.</summary>
    public static string? WhyNotMovable(FederationImage image, RegionId region, TenantId tenant, ClusterKind target) =>
        image.Tenants.Find(tenant.Name)?.WhyNotSwept(region)
        ?? image.TopicsOf(tenant).Select(topic => WhyNotMovable(image, region, topic, target)).OfType<string>().FirstOrDefault();

    /// <summary>Whether a topic on the tenant's cluster keeps a fork. It moves like a mirror, and never accepts writes.</summary>
    public static bool IsFork(FederationImage image, RegionId region, TenantId tenant, SampledTopic sample) =>
        TopicFork.IsNameOfFork(sample.Name)
        && image.TopicsOf(tenant).Any(topic => ForksIn(topic, region).Any(fork => fork.IdOf(topic) == sample.Id));

    private static IEnumerable<TopicFork> ForksIn(FederatedTopic topic, RegionId region) =>
        topic.Forks.Where(fork => fork.Region == region && fork is { Ranges.Count: > 0, State: not ForkState.Discarded });

    private static string? WhyNotMovable(FederationImage image, RegionId region, FederatedTopic topic, ClusterKind target)
    {
        if (topic.IsIn(region) && ClusterAbilities.Of(target).WhyNoReplica(topic, image.BundleOf(topic) is not null) is { } why)
        {
            return $"topic {topic.Name} cannot move to Apache Kafka: {why}";
        }

        // Apache Kafka has no read-only topics, and would get a fork without its open transactions.
        if (ForksIn(topic, region).FirstOrDefault(fork => target == ClusterKind.ApacheKafka || fork.InTopic is not null) is { } kept)
        {
            return $"{region} keeps records of topic {topic.Name} as {kept.Topic}, which cannot move to or from Apache Kafka. "
                + HowToSettle(topic, kept);
        }

        if (ForksIn(topic, region).FirstOrDefault(static fork => fork.State == ForkState.Discarding) is { } discarded)
        {
            return $"{region} has not deleted {discarded.Topic} yet";
        }

        if (topic.CutOf(region) is not null)
        {
            return $"{region} has not compared its records of topic {topic.Name} with the home's yet; `fed status` says more";
        }

        if (LossRules.Open(topic).Any(report => report.Home?.Region == region))
        {
            return $"topic {topic.Name} has an open loss report about {region}; `fed moves` shows it";
        }

        return topic.FormerMirrorIn(region)?.HasReplica() == true
            ? $"{region} has not deleted its removed mirror of topic {topic.Name} yet" : null;
    }

    private static string HowToSettle(FederatedTopic topic, TopicFork fork)
    {
        var arguments = Health.Phrases.Arguments(topic, ForkRules.KeyOf(topic, fork));
        return fork.State == ForkState.Reconciled ? $"The topic has them too, so delete the fork with `fed moves discard {arguments}`"
            : "Settle them with `fed moves reconcile` and `fed moves discard` first";
    }

    /// <summary>Whether a topic's replica in the region may still lose records or get another role. It is copied afterwards.</summary>
    public static bool IsChanging(FederatedTopic topic, RegionId region) =>
        topic.HomeId is null || topic.Move is not null || topic.CutOf(region) is not null || topic.KafkaReplicaIn(region) is { IsFilling: true };

    /// <summary>Why the tenant cannot get its new cluster now; null if it can.</summary>
    public static string? WhyNoSwitch(FederationImage image, RegionId region, TenantId tenant, TenantMove move) =>
        WhyNotMovable(image, region, tenant, move.TargetKind)
        ?? image.Leaving.Values.Where(topic => topic.Tenant == tenant && topic.IsIn(region) && !topic.RemovedFrom.Contains(region))
            .Select(static topic => $"topic {topic.Name} is still being deleted")
            .Concat(image.TopicsOf(tenant).Where(topic => topic.IsIn(region) && !IsCopied(topic, region, move.Topics.GetValueOrDefault(topic.ClusterName)))
                .Select(topic => IsChanging(topic, region) ? $"topic {topic.Name} is being created, or gets another home" : $"{move.From} does not have topic {topic.Name} as the control ledger does"))
            .FirstOrDefault();

    /// <summary>Why a command cannot be carried out because of a move, or of what one has left; null if it can.</summary>
    public static string? WhyRefused(FederationImage image, FederationCommand command) => image.MovedTenants.IsEmpty ? null : command switch
    {
        FederationCommand.CreateTopic create => WhyHeld(image, create.Tenant, create.Mirrors.Append(create.Home)),
        FederationCommand.AddMirror add => WhyHeld(image, add.Tenant, RegionsOf(image, add.Tenant, add.Name).Append(add.Region)),
        FederationCommand.AddPartitions add => WhyHeld(image, add.Tenant, RegionsOf(image, add.Tenant, add.Name)),
        FederationCommand.DeleteTopic delete => WhyHeld(image, delete.Tenant, RegionsOf(image, delete.Tenant, delete.Name)),
        FederationCommand.RemoveMirror remove => WhyHeld(image, remove.Tenant, RegionsOf(image, remove.Tenant, remove.Name)),
        FederationCommand.MoveTopic move => WhyHeld(image, move.Tenant, RegionsOf(image, move.Tenant, move.Name)),
        FederationCommand.RaiseEpoch raise => WhyHeld(image, raise.Tenant, RegionsOf(image, raise.Tenant, raise.Name)),
        FederationCommand.SettleFork settle => WhyHeld(image, settle.Tenant, image.Regions.Keys),
        FederationCommand.DeleteBundle delete => WhyHeld(image, delete.Tenant, image.Regions.Keys),
        FederationCommand.DeleteTenant delete => WhyMoving(image, delete.Tenant),
        FederationCommand.PlaceTenant place => WhyMoving(image, place.Tenant),
        FederationCommand.CreateBundle create => WhyMoving(image, create.Tenant),

        // A new tenant could read what an earlier one with its name has left. An imported cluster would show it the topics of others.
        FederationCommand.CreateTenant create when image.Tenants.Find(create.Tenant) is null or { State: Tenancy.Accounts.TenantState.Deleted } => image.MovedTenants.Values
            .Select(known => known.Move is { } move && move.To == create.Imports ? $"tenant {known.Tenant} is moving to cluster {move.To}"
                : known.OldCopies.FirstOrDefault(copy => known.Tenant.Name == create.Tenant || copy.Cluster == create.Imports) is { } old
                    ? $"cluster {old.Cluster} still has topics of tenant {known.Tenant}. Delete them with `fed tenant clean-up {known.Tenant} --cluster {old.Cluster}`, or remove the cluster"
                : null).FirstOrDefault(static why => why is not null),
        FederationCommand.RemoveCluster remove => image.MovedTenants.Values
            .Where(known => known.Move is { Phase: not TenantMovePhase.Cancelling } move && move.To == remove.Cluster && !remove.AcceptsLoss && image.Regions.ContainsKey(known.Region.Name))
            .Select(known => $"tenant {known.Tenant} is moving to cluster {remove.Cluster}; first run `fed tenant move {known.Tenant} --cancel`").FirstOrDefault(),
        _ => null,
    };

    /// <summary>The link creates a mirror that the source lacks.</summary>
    private static bool IsCopied(FederatedTopic topic, RegionId region, MovedTopic? copy) => !IsChanging(topic, region) && (copy is null ? topic.Home != region
        : (copy.Id, copy.SourceId, copy.FencingEpoch, copy.IsMirror) == (topic.HomeId, topic.IdIn(region), topic.FencingEpoch, topic.Home != region));

    private static IEnumerable<string> RegionsOf(FederationImage image, string tenant, string name) =>
        image.Topics.GetValueOrDefault(QualifiedName.Of(tenant, name)) is { } topic ? topic.Mirrors.Add(topic.Home).Select(static region => region.Name) : [];

    private static string? WhyHeld(FederationImage image, string tenant, IEnumerable<string> regions) => regions
        .Where(region => region is not null && image.Regions.ContainsKey(region)).Select(region => image.MoveOf(new(region), tenant))
        .Where(static move => move?.IsHeld() == true).Select(move => $"tenant {tenant} is switching to cluster {move!.To}; try again in a moment").FirstOrDefault();

    /// <summary>Null unless the tenant moves between clusters in some region.</summary>
    public static string? WhyMoving(FederationImage image, string tenant) => image.Regions.Keys
        .Select(region => image.MoveOf(new(region), tenant)).OfType<TenantMove>()
        .Select(move => $"tenant {tenant} is moving to cluster {move.To}; wait for that, or run `fed tenant move {tenant} --cancel`").FirstOrDefault();
}

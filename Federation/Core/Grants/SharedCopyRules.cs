using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Federation.Core.TenantMoves;
using Federation.Core.Terms;
using Kernel.Ids;
using static Federation.Core.Clusters.ClusterRules;
using Decision = Kernel.Machines.Decision<Federation.Core.Homes.FederationRecord, Federation.Core.Homes.FederationReply>;

namespace Federation.Core.Grants;

/// <summary>The control ledger's rules for the copies of shared topics. A part of <see cref="FederationLedger"/>. Pure.</summary>
internal static class SharedCopyRules
{
    /// <summary>Maximum number of offsets in one note. Each may have 4 KiB of metadata, and JSON needs up to six bytes for one.</summary>
    public const int MaxOffsetsPerNote = 32;

    /// <summary>Maximum number of offsets that the ledger keeps for one copy.</summary>
    public const int MaxOffsets = 50_000;

    public static Decision Decide(FederationImage image, FederationCommand.NoteSharedCopy note)
    {
        var (copy, known) = (note.Copy, image.SharedCopies.GetValueOrDefault(note.Copy.Key));
        var isOwners = known is null && image.PlacementOf(note.Region, note.Tenant) == copy.Cluster;
        if (copy.Version != (known?.Version ?? 0) || isOwners || image.FindCluster(copy.Cluster)?.Region != note.Region)
        {
            return Refuse(FederationError.Conflict, "the copy or its cluster has changed meanwhile");
        }

        if (known is not null && image.IsInMove(known, note.Region) && copy.State == SharedCopyState.Deleting)
        {
            return Refuse(FederationError.Conflict, $"the move of tenant {note.Tenant} uses the copy");
        }

        return copy.Offsets.Length > MaxOffsetsPerNote || copy.Offsets.Length + known?.Offsets.Length > MaxOffsets
            ? Refuse(FederationError.Invalid, $"the control ledger keeps at most {MaxOffsets} offsets for a copy")
            : Accept([new FederationRecord.SharedCopyNoted(note.Tenant, note.Region.Name, copy, note.IsDeleted)]);
    }

    public static FederationImage Apply(FederationImage image, FederationRecord.SharedCopyNoted noted)
    {
        var copy = noted.Copy;
        var earlier = copy.State == SharedCopyState.Ready ? null : image.SharedCopies.GetValueOrDefault(copy.Key)?.Offsets;
        if (copy.Cut is { } cut && image.TopicOf(copy) is { } topic && image.FindCluster(copy.Cluster) is { } cluster
            && topic.WithCut(cut, image.SlotOf(cluster), copy.FencingEpoch) is var after && !ReferenceEquals(after, topic))
        {
            image = image.WithTopic(after);
        }

        return noted.IsDeleted ? Without(image, copy)
            : With(image, copy with { Offsets = [.. copy.Offsets.UnionBy(earlier ?? [], static one => (one.Group, one.Partition))] });
    }

    /// <summary>Adds what a record about clusters or moves means for the copies.</summary>
    public static FederationImage Follow(FederationImage before, FederationImage after, FederationRecord record) => record switch
    {
        _ when after.Grants.IsEmpty && after.SharedCopies.IsEmpty => after,
        FederationRecord.ClusterStateChanged { State: ClusterState.Removed } removed =>
            after.SharedCopies.Values.Where(copy => copy.Cluster == removed.Cluster).Aggregate(after, Without),
        FederationRecord.TenantPlaced placed => AfterPlacement(before, after, new(placed.Region), placed.Tenant),

        // The move may have let the copies accept writes.
        FederationRecord.TenantMoveAdvanced { Phase: TenantMovePhase.Cancelling } move => after.SharedCopies.Values
            .Where(copy => copy.Owner.Name == move.Tenant && before.IsInMove(copy, new(move.Region)))
            .Aggregate(after, static (image, copy) => With(image, copy with { Source = null })),
        FederationRecord.OfTenantMove move => AfterPlacement(before, after, new(move.Region), move.Tenant),
        _ => after,
    };

    /// <summary>Why a cluster cannot have a copy; null if it can.</summary>
    public static string? WhyNoCopy(FederatedCluster cluster, FederatedTopic topic) =>
        cluster.Owner is { } owner && owner != topic.Tenant.Name
            ? $"cluster {cluster.Name} was imported as tenant {owner}, so it cannot have the shared topic {topic.Tenant}/{topic.Name}. "
                + "A reader needs a cluster that is not imported"
            : null;

    /// <summary>Why a cluster without tenants cannot be removed yet; null if it can. Owners' old copies stay on it anyway.</summary>
    public static string? WhyNeeded(FederationImage image, FederatedCluster cluster) => image.SharedCopies.Values
        .Where(copy => copy.Cluster == cluster.Name && image.OldCopyOn(cluster, copy.Owner.Name) is null)
        .Select(copy => $"cluster {cluster.Name} is still deleting its copy of the shared topic {copy.Topic}. Try again in a moment. "
            + "If the cluster is lost for good, use --accept-loss")
        .FirstOrDefault();

    /// <summary>Refuses a decision after which a reader would need a copy that its cluster cannot have.</summary>
    public static Decision Check(FederationImage image, FederationCommand command, Decision decision)
    {
        var mayAddCopies = command is FederationCommand.AttachTopic or FederationCommand.AddMirror or FederationCommand.AlterBundle
            or FederationCommand.AddWriters or FederationCommand.OfTenant or FederationCommand.PlaceTenant
            or FederationCommand.TakeOverCopy;
        if (!mayAddCopies || image.Grants.IsEmpty || image.Clusters.Values.All(static cluster => cluster.Owner is null))
        {
            return decision;
        }

        var ledger = new FederationLedger();
        ledger.Return(image);
        decision.Records.ToList().ForEach(ledger.Apply);
        return Obstacles(ledger.Image).Except(Obstacles(image)).FirstOrDefault() is { } why
            ? Refuse(FederationError.Conflict, why) : decision;
    }

    private static IEnumerable<string> Obstacles(FederationImage image) => image.Regions.Keys
        .SelectMany(region => image.NeededCopies(new(region)))
        .Select(needed => WhyNoCopy(image.FindCluster(needed.Cluster)!, needed.Topic)).OfType<string>();

    /// <summary>
    /// When an owner gets another cluster, replicas and copies exchange their roles. Neither is deleted, because that would delete the
    /// readers' offsets.
    /// </summary>
    private static FederationImage AfterPlacement(FederationImage before, FederationImage after, RegionId region, string owner)
    {
        var (from, to) = (before.PlacementOf(region, owner), after.PlacementOf(region, owner));
        if (from == to)
        {
            return after;
        }

        foreach (var copy in after.SharedCopies.Values.Where(copy => copy.Cluster == to && copy.Owner.Name == owner))
        {
            if (after.TopicOf(copy) is { } topic && topic.IsIn(region))
            {
                var replica = copy.KafkaId is { } id ? new KafkaReplica(region, id, copy.State == SharedCopyState.Creating) : null;
                var isRebuilt = topic.IsRebuilt || (topic.Home == region && copy.IsOnKafka);
                after = Without(after, copy).WithTopic(topic.WithKafkaReplica(region, replica) with { IsRebuilt = isRebuilt });
            }
        }

        foreach (var (_, topic, _) in after.NeededCopies(region).Where(one => one.Cluster == from && one.Topic.Tenant.Name == owner))
        {
            var isOnKafka = (before.MoveOf(region, owner)?.SourceKind ?? before.FindCluster(from)?.Kind) == ClusterKind.ApacheKafka;
            after = With(after, new(from, topic.ClusterName, topic.HomeId!.Value, isOnKafka)
            {
                State = SharedCopyState.Ready,
                KafkaId = isOnKafka ? before.Topics[topic.ClusterName].IdIn(region) : null,
                FencingEpoch = (topic.CutOf(region)?.FencingEpoch - 1) ?? topic.FencingEpoch,
            });
        }

        return after;
    }

    private static FederationImage With(FederationImage image, SharedCopy copy) =>
        image with { SharedCopies = image.SharedCopies.SetItem(copy.Key, copy with { Version = image.Version }) };

    private static FederationImage Without(FederationImage image, SharedCopy copy) =>
        image with { SharedCopies = image.SharedCopies.Remove(copy.Key) };
}

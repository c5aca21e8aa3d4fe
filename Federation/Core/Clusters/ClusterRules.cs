using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Kernel.Ids;
using Decision = Kernel.Machines.Decision<Federation.Core.Homes.FederationRecord, Federation.Core.Homes.FederationReply>;

namespace Federation.Core.Clusters;

/// <summary>The control ledger's rules for the clusters of regions. A part of <see cref="FederationLedger"/>. Pure.</summary>
public static class ClusterRules
{
    /// <summary>How many tenants a refusal names.</summary>
    private const int MaxNamedTenants = 5;

    /// <summary>The error message for a name that no member has.</summary>
    public static string Unknown(FederationImage image, string? name) =>
        $"there is no cluster '{name}'; there are {string.Join(", ", image.Regions.Keys.SelectMany(region => image.ClustersOf(new(region))).Select(static cluster => cluster.Name))}";

    /// <summary>Why a cluster with this name and these addresses cannot be added or updated, whatever its brokers say; null if it can.</summary>
    public static FederationReply? WhyNotAdded(FederationImage image, string name, string region, IReadOnlyList<string> addresses, bool isUpdate) =>
        WhyIllegal(image, name, region) ?? (image.Clusters.GetValueOrDefault(name) switch
        {
            { IsMember: true } member when !isUpdate || member.Region.Name != region => FederationReply.Refused(
                FederationError.Conflict, $"cluster {name} is already a member of {member.Region}; with `--region {member.Region} --update`, it gets other addresses or credentials"),
            not { IsMember: true } when isUpdate => FederationReply.Refused(FederationError.NotFound, Unknown(image, name)),
            { State: ClusterState.Reserved } reserved when reserved.Region.Name != region =>
                FederationReply.Refused(FederationError.Conflict, $"the brokers of cluster {name} run in {reserved.Region}"),
            _ when addresses.Count is 0 or > ClusterLimits.MaxAddresses =>
                FederationReply.Refused(FederationError.Invalid, $"a cluster needs the addresses of 1 to {ClusterLimits.MaxAddresses} brokers"),
            _ when addresses.Select(static address => address ?? "").FirstOrDefault(static address => BootstrapAddress.Parse(address) is null) is { } wrong =>
                FederationReply.Refused(FederationError.Invalid, $"'{wrong[..Math.Min(wrong.Length, ClusterLimits.MaxAddressChars)]}' is not a broker's address: write HOST:PORT"),
            _ => null,
        });

    /// <summary>Why a name is not that of one of a region's clusters; null if it is, or if there is no name.</summary>
    public static string? WhyNotIn(FederationImage image, string? region, string? name) => name is null ? null
        : image.FindCluster(name) is not { } cluster ? Unknown(image, name)
        : cluster.Region.Name != region ? $"cluster {name} is in region {cluster.Region}"
        : null;

    /// <summary>The refusal for a cluster whose brokers report the id of a member.</summary>
    public static string AlreadyMember(FederatedCluster member, string clusterId) =>
        $"these brokers are already a member: cluster {member.Name} of region {member.Region} has their cluster id, {clusterId}";

    internal static Decision Decide(FederationImage image, FederationCommand.OfCluster command) => command switch
    {
        FederationCommand.ReserveCluster reserve => Reserve(image, reserve),
        FederationCommand.AddCluster add => Add(image, add),
        FederationCommand.RemoveCluster when image.Clusters.GetValueOrDefault(command.Cluster) is { State: ClusterState.Reserved } reserved =>
            Accept(new FederationRecord.ClusterStateChanged(reserved.Name, reserved.Region.Name, ClusterState.Removed)),
        _ when image.FindCluster(command.Cluster) is { } cluster => command switch
        {
            FederationCommand.DrainCluster drain => Drain(image, cluster, drain.IsDraining),
            FederationCommand.RemoveCluster remove => Remove(image, cluster, remove.AcceptsLoss),
            FederationCommand.NoteCluster note => Note(image, cluster, note),
            FederationCommand.PlaceTenant place => TenantPlacements.Decide(image, cluster, place),
            FederationCommand.AddMirrorCluster mirrors => ClusterOwners.Decide(image, cluster, mirrors),
            _ => Refuse(FederationError.Invalid, $"{command.GetType().Name} is not known here"),
        },
        _ => Refuse(FederationError.NotFound, Unknown(image, command.Cluster)),
    };

    internal static FederationImage Apply(FederationImage image, FederationRecord.OfCluster record)
    {
        var cluster = Stored(image, record.Cluster, record.Region);
        var fresh = new FederatedCluster(record.Cluster, new(record.Region), cluster.Incarnation);

        // Other brokers may get the name of a removed cluster, and a released one is no longer written to.
        if (record is FederationRecord.ClusterStateChanged { State: ClusterState.Removed } or FederationRecord.ClusterReleased)
        {
            image = image with { ClusterStamps = image.ClusterStamps.Remove(record.Cluster) };
        }

        return record switch
        {
            FederationRecord.ClusterReserved reserved => With(image, fresh with { State = ClusterState.Reserved, Kind = ClusterKind.Federation, Slot = reserved.Slot }),
            FederationRecord.ClusterAdded added => TenantPlacements.Recount(
                With(image, (cluster.IsMember ? cluster : fresh) with
                {
                    Slot = added.Slot, Kind = added.ClusterKind, ClusterId = added.ClusterId, Addresses = [.. added.Addresses], Credentials = added.Credentials,
                }),
                fresh.Region),
            FederationRecord.ClusterStateChanged { State: ClusterState.Removed } => TenantPlacements.Recount(
                TenantPlacements.Without(
                    With(TenantMoves.TenantMoveRules.Without(image, cluster.Name), fresh with { State = ClusterState.Removed, Kind = cluster.Kind, ClusterId = cluster.ClusterId, Slot = cluster.Slot }),
                    cluster),
                fresh.Region),
            FederationRecord.ClusterStateChanged changed => With(image, cluster with { State = changed.State }),
            FederationRecord.ClusterImported imported => With(image, cluster with
            {
                Owner = imported.Tenant, State = ClusterState.Active, IsForMirrors = imported.IsForMirrors, Excluded = imported.Excluded,
                Foreign = imported.Foreign is { } foreign ? foreign with { Version = image.Version } : null,

                // A region with one cluster has not noted its kind, but only this one can be imported.
                Kind = cluster.IsDefault ? ClusterKind.ApacheKafka : cluster.Kind,
            }),
            FederationRecord.ClusterReleased => With(
                TenantMoves.TenantMoveRules.Without(image, cluster.Name),
                cluster with { Owner = null, State = ClusterState.Draining, IsForMirrors = false, Foreign = null, Excluded = null }),
            FederationRecord.ClusterNoted noted => With(image, cluster with { Kind = noted.ClusterKind, ClusterId = noted.ClusterId, Load = noted.Load }),
            FederationRecord.SlotReused reused => ClusterSlots.Apply(image, reused),
            FederationRecord.TenantPlaced placed => TenantPlacements.Apply(image, placed),
            _ => image,
        };
    }

    internal static FederationImage Apply(FederationImage image, FederationRecord.ClusterLostData lost) =>
        With(image, Stored(image, lost.Cluster, lost.Region) with { Incarnation = lost.Incarnation });

    internal static FederationImage With(FederationImage image, FederatedCluster cluster) => image with { Clusters = image.Clusters.SetItem(cluster.Name, cluster) };

    internal static Decision Accept(params IReadOnlyList<FederationRecord> records) => new(records, new FederationReply(FederationError.None));

    internal static Decision Refuse(FederationError error, string message) => new([], FederationReply.Refused(error, message));

    private static FederatedCluster Stored(FederationImage image, string name, string region) => image.Clusters.GetValueOrDefault(name) ?? new(name, new(region), Incarnation: 0);

    private static FederationReply? WhyIllegal(FederationImage image, string name, string region) =>
        !RegionId.IsLegal(name) ? FederationReply.Refused(FederationError.Invalid, $"'{name}' is not a cluster's name: {FederationLedger.Names}")
        : !image.Regions.ContainsKey(region) ? FederationReply.Refused(FederationError.Invalid, image.UnknownRegion(region))
        : image.Regions.ContainsKey(name) || image.RemovedRegions.ContainsKey(name)
            ? FederationReply.Refused(FederationError.Conflict, $"{name} is the name of a region and of its default cluster: choose another name")
        : null;

    private static Decision Reserve(FederationImage image, FederationCommand.ReserveCluster reserve)
    {
        if (WhyIllegal(image, reserve.Cluster, reserve.Region) is { } refusal)
        {
            return new([], refusal);
        }

        var known = image.Clusters.GetValueOrDefault(reserve.Cluster);
        if (known is { State: not ClusterState.Removed })
        {
            return known.Region.Name != reserve.Region ? Refuse(FederationError.Conflict, $"region {known.Region} has a cluster {known.Name}: choose another name")
                : known.Kind == ClusterKind.ApacheKafka ? Refuse(FederationError.Conflict, $"cluster {known.Name} is Apache Kafka: choose another name")
                : new([], new FederationReply(FederationError.None, Slot: image.SlotOf(known)));
        }

        if (ClusterSlots.For(image, reserve.Cluster, reserve.Region, known?.Slot) is not var (slot, records))
        {
            return Refuse(FederationError.Invalid, ClusterSlots.NoneLeft);
        }

        var reserved = new FederationRecord.ClusterReserved(reserve.Cluster, reserve.Region, slot);
        return new([.. records, reserved], new FederationReply(FederationError.None, Slot: slot));
    }

    private static Decision Add(FederationImage image, FederationCommand.AddCluster add)
    {
        if (WhyNotAdded(image, add.Cluster, add.Region, add.Addresses, add.IsUpdate) is { } refusal)
        {
            return new([], refusal);
        }

        if (add.ClusterId.Length is 0 or > ClusterLimits.MaxClusterIdChars || add.Kind is not (ClusterKind.Federation or ClusterKind.ApacheKafka))
        {
            return Refuse(FederationError.Invalid, $"a cluster needs a kind, and a cluster id of 1 to {ClusterLimits.MaxClusterIdChars} characters");
        }

        if (add.Credentials?.Length > ClusterLimits.MaxEncryptedCredentialChars)
        {
            return Refuse(FederationError.Invalid, "the cluster's credentials are too long");
        }

        if (image.Clusters.Values.FirstOrDefault(other => other.IsMember && other.ClusterId == add.ClusterId && other.Name != add.Cluster) is { } member)
        {
            return Refuse(FederationError.Conflict, AlreadyMember(member, add.ClusterId));
        }

        var known = image.Clusters.GetValueOrDefault(add.Cluster);
        if (known is { IsMember: true } && (known.ClusterId, known.Kind) != (add.ClusterId, add.Kind))
        {
            return Refuse(
                FederationError.Conflict, $"these brokers are another cluster: {known.Name} has the cluster id {known.ClusterId}, and they have {add.ClusterId}. Add them under another name");
        }

        // The producer ids of this product's brokers follow the clock, so they can use a slot again. Each cluster of Apache Kafka counts from zero.
        var own = add.Kind == ClusterKind.Federation || known?.ClusterId == add.ClusterId ? known?.Slot : null;
        if (ClusterSlots.For(image, add.Cluster, add.Region, own) is not var (slot, records))
        {
            return Refuse(FederationError.Invalid, ClusterSlots.NoneLeft);
        }

        if (add.BrokerSlot is { } used && used != slot)
        {
            return Refuse(
                FederationError.Conflict,
                $"the producer ids of these brokers may collide with those of another cluster. Run them with `fed run` and `broker.cluster: {add.Cluster}`, or with --region-slot {slot}");
        }

        var added = new FederationRecord.ClusterAdded(add.Cluster, add.Region, slot, add.Kind, add.ClusterId, [.. add.Addresses.Distinct()], add.Credentials);
        return add is { IsDraining: true, IsUpdate: false }
            ? Accept([.. records, added, new FederationRecord.ClusterStateChanged(add.Cluster, add.Region, ClusterState.Draining)])
            : Accept([.. records, added]);
    }

    private static Decision Drain(FederationImage image, FederatedCluster cluster, bool isDraining) =>
        isDraining == (cluster.State == ClusterState.Draining) ? Accept()
        : isDraining && WhyNeeded(image, cluster) is { } why ? Refuse(FederationError.Conflict, why)
        : Accept(new FederationRecord.ClusterStateChanged(cluster.Name, cluster.Region.Name, isDraining ? ClusterState.Draining : ClusterState.Active));

    private static string? WhyNeeded(FederationImage image, FederatedCluster cluster) =>
        !cluster.TakesTenants || image.ClustersOf(cluster.Region).Any(other => other.TakesTenants && other.Name != cluster.Name) ? null
        : $"{cluster.Name} is the only cluster of {cluster.Region} that takes new tenants: first add another one with `fed cluster add`, or undo a drain with `fed cluster drain NAME --cancel`";

    private static Decision Remove(FederationImage image, FederatedCluster cluster, bool acceptsLoss)
    {
        var removed = new FederationRecord.ClusterStateChanged(cluster.Name, cluster.Region.Name, ClusterState.Removed);
        if (cluster.IsDefault)
        {
            return Refuse(
                FederationError.Conflict,
                $"{cluster.Name} is the default cluster of its region, which the configuration files name. `fed cluster drain {cluster.Name}` gives it no new tenants");
        }

        // Nothing waits for a removed region. If it joins again, its default cluster has these tenants.
        if (!image.Regions.ContainsKey(cluster.Region.Name))
        {
            return cluster.State == ClusterState.Draining || WhyNeeded(image, cluster) is null ? Accept(removed)
                : Accept(new FederationRecord.ClusterStateChanged(cluster.Region.Name, cluster.Region.Name, ClusterState.Active), removed);
        }

        if (image.ClusterOf(cluster.Region).Owner is null && WhyNeeded(image, cluster) is { } needed)
        {
            return Refuse(FederationError.Conflict, needed);
        }

        var tenants = TenantPlacements.On(image, cluster).ToList();
        if (acceptsLoss)
        {
            var spread = TenantPlacements.Spread(image, cluster, tenants);
            return spread.Reply.Error == FederationError.None ? Accept([.. spread.Records, removed]) : spread;
        }

        if (tenants.Count == 0 && ImportedPasswordRules.WhyNeeded(image, cluster) is { } passwords)
        {
            return Refuse(FederationError.Conflict, passwords);
        }

        if (tenants.Count == 0 && Grants.SharedCopyRules.WhyNeeded(image, cluster) is { } copy)
        {
            return Refuse(FederationError.Conflict, copy);
        }

        var named = tenants.Take(MaxNamedTenants).Select(static account => account.State == TenantState.Deleted ? $"{account.Id} (being deleted)" : account.Id.Name);
        return tenants.Count == 0 ? Accept(removed) : Refuse(
            FederationError.Conflict,
            $"cluster {cluster.Name} still has {(tenants.Count == 1 ? "a tenant" : $"{tenants.Count} tenants")}: {string.Join(", ", named)}{(tenants.Count > MaxNamedTenants ? ", …" : "")}. "
            + "Move or delete them first. If the cluster is lost for good, --accept-loss gives them other clusters");
    }

    private static Decision Note(FederationImage image, FederatedCluster cluster, FederationCommand.NoteCluster note)
    {
        // A further cluster keeps the id with which it was added.
        var (kind, id) = cluster.IsDefault && note.ClusterId is { Length: <= ClusterLimits.MaxClusterIdChars } ? (note.Kind, note.ClusterId) : (cluster.Kind, cluster.ClusterId);
        return !image.HasSeveralClusters(cluster.Region) || (kind, id, note.Load) == (cluster.Kind, cluster.ClusterId, cluster.Load) ? Accept()
            : Accept(new FederationRecord.ClusterNoted(cluster.Name, cluster.Region.Name, kind, id, note.Load));
    }
}

using System.Collections.Immutable;
using Kernel.Ids;
using Kernel.Machines;

namespace Federation.Core.Homes;

/// <summary>Which brokers a cluster has. The control ledger stores the numbers.</summary>
public enum ClusterKind
{
    /// <summary>The ledger does not know the kind of a region's default cluster until the region has a second one.</summary>
    Unknown,

    /// <summary>This product's brokers.</summary>
    Federation,

    /// <summary>Apache Kafka, or other brokers with its protocol.</summary>
    ApacheKafka,
}

/// <summary>Whether a cluster belongs to its region. The control ledger stores the numbers.</summary>
public enum ClusterState
{
    /// <summary>It serves its tenants, and gets new ones.</summary>
    Active,

    /// <summary>It serves its tenants, and gets no new ones.</summary>
    Draining,

    /// <summary>Its brokers have started and got their slot. No operator has added it yet.</summary>
    Reserved,

    /// <summary>An operator has removed it. It keeps its slot until another cluster needs that.</summary>
    Removed,
}

/// <summary>What a region has last noted about one of its clusters.</summary>
/// <param name="Partitions">Those of all topics, except the cluster's internal ones.</param>
public sealed record ClusterLoad(int Brokers, int Partitions, bool IsReachable)
{
    /// <summary>Before the first note.</summary>
    public static readonly ClusterLoad Unknown = new(0, 0, IsReachable: true);

    /// <summary>Whether this load is worth a record after an earlier one. Small changes of the number of partitions are not.</summary>
    public bool DiffersFrom(ClusterLoad noted) =>
        (Brokers, IsReachable) != (noted.Brokers, noted.IsReachable) || Math.Abs(Partitions - noted.Partitions) > Math.Max(Clusters.TenantPlacements.PartitionsPerTenant, noted.Partitions / 20);
}

/// <summary>
/// A cluster of brokers, as the control ledger knows it. Each region has a default cluster with the region's name, whose addresses are in the configuration files of its
/// processes. Operators add further clusters. Immutable.
/// </summary>
/// <param name="Name">Unique in the federation.</param>
/// <param name="Incarnation">
/// Begins at 0, and rises whenever the cluster is found without records that it has had. So one topic that shows an old disk tells about the other topics on that disk, too.
/// </param>
public sealed record FederatedCluster(string Name, RegionId Region, int Incarnation)
{
    public ClusterKind Kind { get; init; }

    public ClusterState State { get; init; }

    /// <summary>The id that its brokers report; null while it is unknown.</summary>
    public string? ClusterId { get; init; }

    /// <summary>Bootstrap brokers as host:port; empty for a default cluster.</summary>
    public ImmutableArray<string> Addresses { get; init; } = [];

    /// <summary>The encrypted <see cref="Clusters.ClusterCredentials"/>; null if the brokers ask for nothing, and for a default cluster.</summary>
    public string? Credentials { get; init; }

    /// <summary>The high bits of its producer ids; null for a default cluster, which has its region's. See <see cref="FederationImage.SlotOf"/>.</summary>
    public int? Slot { get; init; }

    /// <summary>For an imported cluster: the only tenant that it takes. Its topics and groups have no prefix there. Null for other clusters.</summary>
    public string? Owner { get; init; }

    /// <summary>The <see cref="Owner"/> was imported from another cluster, and has this one for its topics in a further region.</summary>
    public bool IsForMirrors { get; init; }

    /// <summary>What is not the <see cref="Owner"/>'s; null for nothing.</summary>
    public Clusters.ForeignNames? Foreign { get; init; }

    /// <summary>What the operator has excluded from the import, as a list of <see cref="ExcludedNames"/>; null for nothing.</summary>
    public string? Excluded { get; init; }

    public ClusterLoad Load { get; init; } = ClusterLoad.Unknown;

    /// <summary>How many tenants it has, without deleted ones. They are counted only while the region has several clusters.</summary>
    public int Tenants { get; init; }

    /// <summary>Whether it is the cluster from the region's configuration, which has all tenants without a placement.</summary>
    public bool IsDefault => Name == Region.Name;

    /// <summary>Whether the region's processes use it.</summary>
    public bool IsMember => State is ClusterState.Active or ClusterState.Draining;

    /// <summary>Whether new tenants go there without being asked to.</summary>
    public bool TakesTenants => State == ClusterState.Active && Owner is null;

    /// <summary>Whether connections that were made for this entry also serve another one.</summary>
    public bool IsReachedAs(FederatedCluster other) =>
        (Name, Slot, Credentials, Owner) == (other.Name, other.Slot, other.Credentials, other.Owner)
        && Excluded == other.Excluded && Foreign?.Version == other.Foreign?.Version && Addresses.SequenceEqual(other.Addresses);

    /// <summary>Adds to a decision that this cluster has lost data.</summary>
    internal Decision<FederationRecord, FederationReply> HasLostData(Decision<FederationRecord, FederationReply> decision) =>
        decision with { Records = [new FederationRecord.ClusterLostData(Name, Region.Name, Incarnation + 1), .. decision.Records] };
}

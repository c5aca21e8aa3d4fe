using System.Text.Json.Serialization;

namespace Federation.Core.Homes;

public abstract partial record FederationRecord
{
    /// <summary>A record about a cluster of a region. <see cref="Clusters.ClusterRules"/> applies all of them. Kinds are added, never changed.</summary>
    [JsonPolymorphic(TypeDiscriminatorPropertyName = "kind")]
    [JsonDerivedType(typeof(ClusterReserved), "reserved")]
    [JsonDerivedType(typeof(ClusterAdded), "added")]
    [JsonDerivedType(typeof(ClusterStateChanged), "state")]
    [JsonDerivedType(typeof(ClusterImported), "imported")]
    [JsonDerivedType(typeof(ClusterReleased), "released")]
    [JsonDerivedType(typeof(ClusterNoted), "noted")]
    [JsonDerivedType(typeof(TenantPlaced), "tenantPlaced")]
    [JsonDerivedType(typeof(SlotReused), "slotReused")]
    public abstract record OfCluster(string Cluster, string Region) : FederationRecord;

    /// <summary>The next record gives this cluster the slot of a removed one. See <see cref="FederationImage.SlotRanges"/>.</summary>
    public sealed record SlotReused(string Cluster, string Region, int Slot, int Range) : OfCluster(Cluster, Region);

    /// <summary>A cluster that is not a member yet has its slot.</summary>
    public sealed record ClusterReserved(string Cluster, string Region, int Slot) : OfCluster(Cluster, Region);

    /// <summary>A cluster is a member. If it was one already, it has these addresses and credentials now.</summary>
    public sealed record ClusterAdded(string Cluster, string Region, int Slot, ClusterKind ClusterKind, string ClusterId, IReadOnlyList<string> Addresses, string? Credentials)
        : OfCluster(Cluster, Region);

    /// <summary>A cluster is being drained, gets new tenants again, or was removed.</summary>
    public sealed record ClusterStateChanged(string Cluster, string Region, ClusterState State) : OfCluster(Cluster, Region);

    /// <summary>A cluster belongs to one tenant. See <see cref="FederatedCluster.Owner"/>.</summary>
    public sealed record ClusterImported(string Cluster, string Region, string Tenant) : OfCluster(Cluster, Region)
    {
        /// <inheritdoc cref="FederatedCluster.IsForMirrors"/>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public bool IsForMirrors { get; init; }

        /// <summary>See <see cref="FederatedCluster.Foreign"/>. A default cluster and a mirror cluster always have a value.</summary>
        public Clusters.ForeignNames? Foreign { get; init; }

        /// <inheritdoc cref="FederatedCluster.Excluded"/>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public string? Excluded { get; init; }
    }

    /// <summary>An imported cluster belongs to no tenant any more. It still has its topics, so it gets no new tenants.</summary>
    public sealed record ClusterReleased(string Cluster, string Region) : OfCluster(Cluster, Region);

    /// <summary>A cluster has another load. For a default cluster, the record also has its kind and id.</summary>
    public sealed record ClusterNoted(string Cluster, string Region, ClusterKind ClusterKind, string? ClusterId, ClusterLoad Load) : OfCluster(Cluster, Region);

    /// <summary>In this region, a tenant lives on this cluster.</summary>
    public sealed record TenantPlaced(string Cluster, string Region, string Tenant) : OfCluster(Cluster, Region);
}

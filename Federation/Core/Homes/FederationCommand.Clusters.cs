namespace Federation.Core.Homes;

public abstract partial record FederationCommand
{
    /// <summary>A command about one cluster. <see cref="Clusters.ClusterRules"/> decides all of them.</summary>
    /// <param name="Cluster">The cluster's name.</param>
    public abstract record OfCluster(string Cluster) : FederationCommand;

    /// <summary>Brokers of a further cluster start, and need its slot. The reply has it. Asking again changes nothing.</summary>
    public sealed record ReserveCluster(string Cluster, string Region) : OfCluster(Cluster);

    /// <summary>Makes a cluster a member of a region. The host has checked the cluster.</summary>
    /// <param name="Addresses">Bootstrap brokers as host:port.</param>
    /// <param name="Credentials">See <see cref="FederatedCluster.Credentials"/>.</param>
    public sealed record AddCluster(string Cluster, string Region, ClusterKind Kind, string ClusterId, IReadOnlyList<string> Addresses, string? Credentials)
        : OfCluster(Cluster)
    {
        /// <summary>The slot in the producer ids of this product's brokers; null for Apache Kafka.</summary>
        public int? BrokerSlot { get; init; }

        /// <summary>The cluster gets no new tenants, for example because it is going to be imported.</summary>
        public bool IsDraining { get; init; }

        /// <summary>The cluster is a member already, and gets other addresses or credentials.</summary>
        public bool IsUpdate { get; init; }
    }

    /// <summary>Gives an imported tenant a cluster of another region, on which its topics and groups have no prefix.</summary>
    /// <param name="Foreign">What the cluster has already.</param>
    public sealed record AddMirrorCluster(string Cluster, string Tenant, Clusters.ForeignNames Foreign) : OfCluster(Cluster);

    /// <summary>Gives a cluster no new tenants, or with false, gives it new tenants again.</summary>
    public sealed record DrainCluster(string Cluster, bool IsDraining = true) : OfCluster(Cluster);

    /// <summary>Removes a cluster without tenants from its region. Deletes nothing on the cluster.</summary>
    /// <param name="AcceptsLoss">The cluster is lost. Its tenants go to the region's other clusters, without their records.</param>
    public sealed record RemoveCluster(string Cluster, bool AcceptsLoss = false) : OfCluster(Cluster);

    /// <summary>A region reports the load of one of its clusters. Changes nothing if the region has only one.</summary>
    /// <param name="ClusterId">Null if the cluster does not answer.</param>
    public sealed record NoteCluster(string Cluster, ClusterKind Kind, string? ClusterId, ClusterLoad Load) : OfCluster(Cluster);

    /// <summary>
    /// From now on, a tenant lives on this cluster, and no longer on the other cluster of the same region. Copies nothing, and deletes nothing: the caller has brought the
    /// tenant's topics and groups there.
    /// </summary>
    /// <param name="From">The command is refused if the tenant is on neither this cluster nor the new one; null for no such check.</param>
    public sealed record PlaceTenant(string Tenant, string Cluster, string? From = null) : OfCluster(Cluster);
}

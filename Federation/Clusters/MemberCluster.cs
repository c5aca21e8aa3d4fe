using Federation.Core.Homes;
using Kernel.Ids;
using Protocol.Transport.Clusters;

namespace Federation.Clusters;

/// <summary>One of a region's clusters, for the work that belongs to it. When it has to be reached in another way, it gets a new object. Thread-safe.</summary>
public sealed class MemberCluster
{
    internal MemberCluster(FederatedCluster entry, int slot, ClusterAddress address, IFederationView view) => (Entry, Slot, Address, View) = (entry, slot, address, view);

    public string Name => Entry.Name;

    public RegionId Region => Entry.Region;

    /// <inheritdoc cref="FederatedCluster.IsDefault"/>
    public bool IsDefault => Entry.IsDefault;

    public ClusterKind Kind => Entry.Kind;

    /// <summary>The high bits of its producer ids.</summary>
    public int Slot { get; }

    /// <summary>How to reach it. If its credentials cannot be used, this has no brokers, so all calls fail.</summary>
    public ClusterAddress Address { get; }

    /// <summary>
    /// The ledger with only the tenants that live on this cluster, see <see cref="Core.Clusters.ClusterImages"/>. Its image is as new as the ledger's, but changes that concern
    /// only other clusters raise no event. So wait for a version on the ledger itself.
    /// </summary>
    public IFederationView View { get; }

    /// <summary>The ledger's entry when this object was made.</summary>
    private FederatedCluster Entry { get; }

    /// <summary>Whether this object still reaches the cluster of a newer entry.</summary>
    internal bool Reaches(FederatedCluster entry) => Entry.IsReachedAs(entry);
}

using Kernel.Ids;
using Kernel.Machines;

namespace Federation.Core.Homes;

/// <summary>A cluster of brokers, as the control ledger knows it. Each region has one, with the region's name. Immutable.</summary>
/// <param name="Incarnation">
/// Begins at 0, and rises whenever the cluster is found without records that it has had. So one topic that shows an old disk tells about the other topics on that disk, too.
/// </param>
public sealed record FederatedCluster(string Name, RegionId Region, int Incarnation)
{
    /// <summary>Adds to a decision that this cluster has lost data.</summary>
    internal Decision<FederationRecord, FederationReply> HasLostData(Decision<FederationRecord, FederationReply> decision) =>
        decision with { Records = [new FederationRecord.ClusterLostData(Name, Region.Name, Incarnation + 1), .. decision.Records] };
}

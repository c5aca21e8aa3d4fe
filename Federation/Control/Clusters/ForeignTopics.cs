using Federation.Control.Measurements;
using Federation.Core.Clusters;
using Federation.Core.Homes;
using Federation.Core.TenantMoves;
using Kernel.Ids;

namespace Federation.Control.Clusters;

/// <summary>
/// A tenant owns all names that begin with its own and a dot. A region's default cluster of Apache Kafka may have such topics of other
/// applications: a new tenant could read them, and its deletion would delete them. A further cluster that has topics is added as draining.
/// </summary>
internal sealed class ForeignTopics(FederationImage image, ControlOptions options)
{
    /// <summary>Why a new tenant must not get its clusters; null if it may. A region that does not answer is not checked.</summary>
    /// <param name="named">The clusters that the operator has chosen, with the topics that they have.</param>
    public async Task<string?> WhyRefusedAsync(string tenant, IReadOnlyList<string> named, CancellationToken cancel)
    {
        if (image.Tenants.Find(tenant) is not null)
        {
            return null;
        }

        // A region that announces a controller has our brokers.
        var regions = options.Regions().Where(static region => region.Controller is null).Select(static region => region.Region)
            .Where(region => !image.ClustersOf(region).Any(cluster => named.Contains(cluster.Name)))
            .Where(region => TenantPlacements.WhyRefused(image.ClusterOf(region), tenant) is null);
        var reasons = await Task.WhenAll(regions.Select(region => FindAsync(region, tenant, cancel))).ConfigureAwait(false);
        return reasons.OfType<string>().FirstOrDefault();
    }

    private async Task<string?> FindAsync(RegionId region, string tenant, CancellationToken cancel)
    {
        if (options.PeerOf(region) is not { Latest.SilentSinceMs: null } peer)
        {
            return null;
        }

        try
        {
            var facts = await peer.MeasureAsync(new MeasureCall.ReadClusters(region.Name), cancel).ConfigureAwait(false);
            if (facts.Clusters is not [{ Problem: null, Kind: ClusterKind.ApacheKafka }])
            {
                return null;
            }

            // A tenant of the registry's file has its schemas already.
            var topics = await peer.ListTopicsAsync(region.Name, cancel).ConfigureAwait(false);
            var taken = topics.Keys.Where(name => name.StartsWith($"{tenant}.", StringComparison.Ordinal))
                .Except([QualifiedName.Of(tenant, FederatedTopic.SchemaLogName)]).Order(StringComparer.Ordinal).ToList();
            return taken.Count == 0 ? null
                : $"cluster {region} has topics that tenant {tenant} could read, and that would be deleted with it: "
                    + $"{MovePlan.Named(taken)}. Choose another name, or add --cluster {region} if they are meant for this tenant";
        }
        catch (IOException)
        {
            return null;
        }
    }
}

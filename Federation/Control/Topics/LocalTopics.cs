using Federation.Control.Ledger;
using Federation.Control.Regions;
using Federation.Core.Homes;
using Federation.Core.Removal;
using Federation.Core.Tenancy.Accounts;
using Kernel.Ids;
using Protocol.Contracts.Control;

namespace Federation.Control.Topics;

/// <summary>Lists the tenants' topics that are not federated, because Kafka clients created them. Thread-safe.</summary>
internal sealed class LocalTopics(IControlLedger ledger, ControlOptions options)
{
    /// <summary>The topics of all tenants, for pages. Clusters list their federated topics too, so these count for the length.</summary>
    public Http.RecentAnswer<TopicList> Recent => field ??= new(cancel => ListAsync(tenant: null, cancel), list => list.Local!.Length + ledger.Image.Topics.Count, options.Clock);

    /// <summary>Queries all regions in parallel. The result has no federated topics, and names the regions that have not answered.</summary>
    /// <param name="tenant">The tenant whose topics to list; null for all tenants.</param>
    /// <param name="only">Null for all regions.</param>
    public async Task<TopicList> ListAsync(string? tenant, CancellationToken cancel, RegionId? only = null)
    {
        var answers = await Task.WhenAll(
            from region in options.Regions().Select(static one => one.Region)
            where region == (only ?? region)
            from cluster in ledger.Image.ClustersFor(region, tenant)
            select ReadAsync(region, cluster, cancel)).ConfigureAwait(false);
        var topics = answers.SelectMany(static answer => answer.Topics).Where(topic => tenant is null || topic.Tenant == tenant)
            .OrderBy(static topic => QualifiedName.Of(topic.Tenant, topic.Name), StringComparer.Ordinal).ThenBy(static topic => topic.Region, StringComparer.Ordinal);
        return new([]) { Local = [.. topics], Unreachable = [.. answers.Select(static answer => answer.Failure).OfType<UnreachableRegion>().Distinct()] };
    }

    /// <summary>The topics of one cluster.</summary>
    public async Task<(IReadOnlyList<LocalTopicResource> Topics, UnreachableRegion? Failure)> ReadAsync(
        RegionId region, string cluster, CancellationToken cancel)
    {
        try
        {
            // A federated topic may be created or removed while the cluster answers.
            var before = ledger.Image;
            var present = await (options.PeerOf(region) ?? throw new IOException("no process of the region is known")).ListTopicsAsync(cluster, cancel).ConfigureAwait(false);
            var image = ledger.Image;
            var federated = NamesIn(region, before).Concat(NamesIn(region, image)).ToHashSet(StringComparer.Ordinal);
            var topics = new List<LocalTopicResource>();
            foreach (var (clusterName, partitions) in present)
            {
                // A tenant's name has no dot, so the first one ends the prefix.
                if (!federated.Contains(clusterName) && clusterName.Split('.', 2) is [var tenant, var name] && image.Tenants.Find(tenant) is { State: not TenantState.Deleted })
                {
                    topics.Add(new(tenant, name, partitions, region.Name));
                }
            }

            return (topics, null);
        }
        catch (IOException e)
        {
            return ([], new(region.Name, e.Message));
        }
    }

    /// <summary>The names of the federated topics and of the forks that a region's cluster may have.</summary>
    private static IEnumerable<string> NamesIn(RegionId region, FederationImage image) =>
        RegionRemovalRules.KnownTopics(image, region).SelectMany(topic => topic.Forks
            .Where(fork => fork.Region == region).Select(fork => fork.ClusterNameOf(topic.Tenant))
            .Concat(topic.IsIn(region) ? [topic.ClusterName] : []));
}

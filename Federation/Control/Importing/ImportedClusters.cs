using System.Collections.Concurrent;
using Federation.Control.Clusters;
using Federation.Control.Measurements;
using Federation.Core.ApacheKafka;
using Federation.Core.Clusters;
using Federation.Core.Homes;
using Federation.Core.Importing;
using Hosting;
using Kernel.Machines;
using Protocol.Contracts.Control;

namespace Federation.Control.Importing;

/// <summary>Asks any region about a cluster that was in use before it joined. Thread-safe.</summary>
internal sealed class ImportedClusters(IFederationView ledger, ClusterMembership regions, Clock clock)
{
    // A search asks about all partitions and groups, and the console refreshes its pages.
    private static readonly TimeSpan ValidFor = TimeSpan.FromSeconds(5);

    private readonly ConcurrentDictionary<(string Cluster, string Tenant), (DirectClientList List, Instant At)> _found = [];

    /// <summary>The clients that bypass the gateways; null if the tenant was not imported.</summary>
    public async Task<DirectClientList?> DirectClientsAsync(string tenant, CancellationToken cancel)
    {
        if (ImportRules.OriginOf(ledger.Image, tenant) is not { } cluster)
        {
            return null;
        }

        if (!_found.TryGetValue((cluster.Name, tenant), out var last) || clock.Monotonic - last.At > ValidFor)
        {
            _found[(cluster.Name, tenant)] = last = (await FindAsync(tenant, cluster, cancel).ConfigureAwait(false), clock.Monotonic);
        }

        return last.List;
    }

    /// <summary>Why links could not copy a topic's records; null if they can, or if its home does not say.</summary>
    public async Task<string?> WhyNotCopiedAsync(FederatedTopic topic, CancellationToken cancel)
    {
        var cluster = ledger.Image.PlacementOf(topic.Home, topic.Tenant.Name);
        if (topic.Mirrors.IsEmpty || !(topic.IsOnKafka(topic.Home) || ledger.Image.FindCluster(cluster)?.Kind == ClusterKind.ApacheKafka))
        {
            return null;
        }

        var search = new MeasureCall.FindOldFormats(topic.ClusterName, cluster);
        return (await regions.TryAskAsync(topic.Home, search, cancel).ConfigureAwait(false)).HasOldFormats
            ? $"{topic.Name} has {OldFormatSearch.Problem}, which cannot be mirrored. {OldFormatSearch.Remedy}" : null;
    }

    private async Task<DirectClientList> FindAsync(string tenant, FederatedCluster cluster, CancellationToken cancel)
    {
        // The gateways of all regions forward writes to the cluster.
        var (names, read) = (ledger.Image.Regions.Keys.ToList(), new MeasureCall.ReadPassedClients(tenant));
        var answers = await Task.WhenAll(names.Select(name => regions.TryAskAsync(new(name), read, cancel))).ConfigureAwait(false);
        var known = answers.Select(static answer => answer.Passed).OfType<PassedClients>().ToList();
        var passed = new PassedClients(
            [.. known.SelectMany(static some => some.Keys).Distinct()], known.Select(static some => some.KnownMs).DefaultIfEmpty().Min());
        var search = new MeasureCall.FindDirectClients(tenant, cluster.Name, passed);
        if ((await regions.TryAskAsync(cluster.Region, search, cancel).ConfigureAwait(false)).DirectClients is not { } clients)
        {
            return new([], $"cluster {cluster.Name} does not describe all its groups and producers");
        }

        var silent = string.Join(", ", names.Where((_, i) => answers[i].Passed is null));
        return new(
            [.. clients.OrderBy(static client => $"{client.Kind} {client.Name} {client.Details}", StringComparer.Ordinal)],
            silent.Length == 0 ? null : $"no answer from {silent}, so clients of the gateways there may be listed too");
    }
}

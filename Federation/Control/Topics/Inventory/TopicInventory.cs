using System.Collections.Immutable;
using Federation.Control.Groups;
using Federation.Control.Ledger;
using Federation.Control.Measurements;
using Federation.Control.Regions;
using Federation.Core.Health;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Policies;
using Kernel.Ids;

namespace Federation.Control.Topics.Inventory;

/// <summary>
/// Knows the topics that would be lost with a cluster. The ledger lacks those that clients have created, so this asks the clusters, and
/// remembers their last answers for the time when they are lost. Thread-safe.
/// </summary>
internal sealed class TopicInventory(IControlLedger ledger, ControlOptions options, LocalTopics local)
{
    /// <summary>For each call. A failover should not wait long for the region that it gives up.</summary>
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan BackgroundTimeout = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();
    private readonly Lock _fileGate = new();
    private readonly HashSet<string> _answering = [];
    private volatile ImmutableDictionary<string, ClusterInventory> _known = InventoryFile.Read(options.InventoryFile);

    /// <summary>A region's topics without a mirror, and what is not known about them.</summary>
    /// <param name="cluster">Null for all its clusters.</param>
    public async Task<(List<UnmirroredTopic> Topics, List<string> Unknown)> ReadAsync(
        RegionId region, string? cluster, Audience audience, CancellationToken cancel)
    {
        var image = ledger.Image;
        var clusters = image.ClustersFor(region, null).Where(name => name == (cluster ?? name))
            .Where(name => audience.Tenants?.Any(tenant => image.PlacementOf(region, tenant) == name) != false).ToList();
        var areFresh = await Task.WhenAll(clusters.Select(name => RefreshAsync(region, name, RequestTimeout, cancel)))
            .ConfigureAwait(false);
        var (topics, unknown) = (new List<UnmirroredTopic>(), new List<string>());
        foreach (var (name, isFresh) in clusters.Zip(areFresh))
        {
            var known = _known.GetValueOrDefault(name);
            topics.AddRange(known?.Topics.Where(one => audience.Sees(one.Tenant) && LivesOn(one, region, name)) ?? []);
            if (!isFresh)
            {
                var place = audience.Tenants is null && image.HasSeveralClusters(region) ? $"cluster {name}" : region.Name;
                unknown.Add(known is null
                    ? $"which topics clients have created in {place}: it does not answer, and there is no earlier list of them"
                    : $"which topics and records clients have added in {place} since {TimeOf(known.AtMs)}: it does not answer");
            }
        }

        topics.RemoveAll(one => image.Topics.GetValueOrDefault(NameOf(one)) is { Mirrors.IsEmpty: false } now && now.HasReplicaIn(region));
        return (topics, unknown);
    }

    /// <summary>The topics that this process has last seen on a cluster, and those that have vanished from it.</summary>
    public UnmirroredTopic[] Remembered(string cluster) =>
        _known.GetValueOrDefault(cluster) is { } known ? [.. known.Topics, .. known.Vanished] : [];

    /// <summary>The topics of clients that any region remembers, and that a cluster lacks now. Empty if it does not answer.</summary>
    public async Task<List<UnmirroredTopic>> MissingAsync(RegionId region, string cluster, CancellationToken cancel)
    {
        // This process may have lost its disk together with the cluster.
        var call = new MeasureCall.ReadInventory(cluster);
        var regions = await RegionAnswers.AskAsync(options, Audience.All, call, cancel).ConfigureAwait(false);
        if (!await RefreshAsync(region, cluster, ClusterAdmin.OperatorTimeout, cancel).ConfigureAwait(false))
        {
            return [];
        }

        return
        [
            .. Remembered(cluster).Concat(regions.All(static answer => answer.Inventory)).OrderByDescending(static one => one.SeenMs)
                .ExceptBy(_known[cluster].Topics.Select(NameOf), NameOf).Where(one => !IsAccountedFor(one, region, cluster))
                .OrderBy(NameOf, StringComparer.Ordinal),
        ];
    }

    /// <inheritdoc cref="Core.Recovery.StampCall.ListTopics"/>
    public async Task<IReadOnlyList<string>> ListSinceAsync(RegionId region, string cluster, long? sinceMs, CancellationToken cancel)
    {
        var missing = await MissingAsync(region, cluster, cancel).ConfigureAwait(false);
        lock (_gate)
        {
            return _answering.Contains(cluster)
                ? [.. _known[cluster].Topics.Concat(missing.Where(one => one.SeenMs >= (sinceMs ?? 0))).Select(NameOf)]
                : throw new IOException($"cluster {cluster} does not list its topics");
        }
    }

    /// <summary>Reads all clusters, and stores the result. Returns the number of topics.</summary>
    public async Task<int> RefreshAllAsync(CancellationToken cancel)
    {
        var clusters = options.Regions().SelectMany(one => ledger.Image.ClustersFor(one.Region, null).Select(name => (one.Region, name)));
        await Task.WhenAll(clusters.Select(one => RefreshAsync(one.Region, one.name, BackgroundTimeout, cancel))).ConfigureAwait(false);
        if (options.InventoryFile is { } path)
        {
            lock (_fileGate)
            {
                InventoryFile.Write(path, _known);
            }
        }

        return _known.Values.Sum(static known => known.Topics.Length);
    }

    private static string TimeOf(long ms) => $"{DateTimeOffset.FromUnixTimeMilliseconds(ms):s}Z";

    private static string NameOf(UnmirroredTopic topic) => QualifiedName.Of(topic.Tenant, topic.Name);

    private bool LivesOn(UnmirroredTopic topic, RegionId region, string cluster) =>
        ledger.Image.Tenants.Find(topic.Tenant) is { State: not TenantState.Deleted }
        && ledger.Image.PlacementOf(region, topic.Tenant) == cluster;

    private bool IsAccountedFor(UnmirroredTopic topic, RegionId region, string cluster) =>
        !LivesOn(topic, region, cluster) || ledger.Image.Topics.GetValueOrDefault(NameOf(topic))?.IsIn(region) == true;

    /// <summary>Returns whether the cluster has answered.</summary>
    private async Task<bool> RefreshAsync(RegionId region, string cluster, TimeSpan timeout, CancellationToken cancel)
    {
        var read = await AskAsync(region, cluster, timeout, cancel).ConfigureAwait(false);
        lock (_gate)
        {
            if (read is null)
            {
                _answering.Remove(cluster);
                return false;
            }

            var before = _known.GetValueOrDefault(cluster, read);
            var wasInterrupted = _answering.Add(cluster);
            _known = _known.SetItem(cluster, before.Then(read, wasInterrupted, one => IsAccountedFor(one, region, cluster)));
            return true;
        }
    }

    private async Task<ClusterInventory?> AskAsync(RegionId region, string cluster, TimeSpan timeout, CancellationToken cancel)
    {
        var nowMs = options.Clock.WallMs;
        if (options.PeerOf(region) is not { } peer
            || await TryAsync(() => local.ReadAsync(region, cluster, cancel), timeout, cancel).ConfigureAwait(false)
                is not ({ } listed, null))
        {
            return null;
        }

        var federated = ledger.Image.Topics.Values.Where(topic => topic.Home == region && topic.Mirrors.IsEmpty);

        // An onboarding deletes its topic at once, but the list may be the cluster's last one.
        var topics = listed.Where(static one => one.Name != MirrorPolicy.CheckTopic)
            .Select(one => new UnmirroredTopic(one.Tenant, one.Name, null, nowMs))
            .Union(federated.Select(one => new UnmirroredTopic(one.Tenant.Name, one.Name, null, nowMs)))
            .Where(one => LivesOn(one, region, cluster)).OrderBy(NameOf, StringComparer.Ordinal).ToList();
        var counts = topics.Count == 0 ? [] : await CountAsync(peer, topics.ConvertAll(NameOf), timeout, cancel).ConfigureAwait(false);
        return new(nowMs, [.. topics.Select(one => one with { Records = counts.GetValueOrDefault(NameOf(one)) })], []);
    }

    private async Task<Dictionary<string, long?>> CountAsync(
        IRegionPeer peer, List<string> names, TimeSpan timeout, CancellationToken cancel)
    {
        var answer = await TryAsync(() => peer.CallGroupsAsync(new GroupCall.ReadLogs(names), cancel), timeout, cancel)
            .ConfigureAwait(false);
        return (answer?.Logs ?? [])
            .AggregateBy(static log => log.Partition.Topic, (long?)0, static (sum, log) => sum + log.Bounds?.End - log.Bounds?.Start)
            .ToDictionary();
    }

    /// <summary>The call has a longer timeout of its own. Cancelling it would close a connection that other requests use.</summary>
    private async Task<T?> TryAsync<T>(Func<Task<T>> call, TimeSpan timeout, CancellationToken cancel)
    {
        try
        {
            return await call().WaitAsync(timeout, options.Clock.Provider, cancel).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or TimeoutException or ObjectDisposedException)
        {
            return default;
        }
    }
}

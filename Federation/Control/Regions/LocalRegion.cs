using System.Collections.Immutable;
using Federation.Clusters;
using Federation.Control.Clients;
using Federation.Control.Clusters;
using Federation.Control.Groups;
using Federation.Control.Ledger;
using Federation.Control.Measurements;
using Federation.Control.Moves;
using Federation.Control.Quotas;
using Federation.Control.Topics;
using Federation.Control.Usage;
using Federation.Core.Clients;
using Federation.Core.Connections;
using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.Regions;
using Federation.Core.Routing;
using Federation.Core.Verification;
using Federation.Core.WriteGuards;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging;
using Protocol.Contracts.Control;
using Protocol.Contracts.Quotas;
using Protocol.Transport;
using Protocol.Wire;

namespace Federation.Control.Regions;

/// <summary>The region's mirror link. It is a host of its own.</summary>
public interface IRegionLink
{
    /// <summary>The name of this process in the ledger; null if it runs the whole federation.</summary>
    string? Node { get; }

    /// <summary>See <see cref="Federation.Clusters.WriteFence.SettledVersion"/>; null if this process forwards no writes.</summary>
    long? SettledVersion => null;

    /// <summary>The fence that the writes of this process have to pass; null if there is none.</summary>
    Federation.Clusters.WriteFence? Fence => null;

    /// <summary>The region's mirrors of other regions' topics.</summary>
    IReadOnlyList<PartitionMirrorStatus> Mirrors();

    /// <summary>Brings <see cref="Mirrors"/> up to date with the region's other link processes. Takes at most half a second.</summary>
    Task RefreshMirrorsAsync() => Task.CompletedTask;

    /// <summary>The bytes that were stored in these mirrors since the start, by source region.</summary>
    IReadOnlyDictionary<RegionId, long> MirroredBytes() => ImmutableDictionary<RegionId, long>.Empty;

    /// <summary>What has arrived on the links since the start, and their round trips, by source region.</summary>
    IReadOnlyDictionary<RegionId, Core.Links.LinkFigures> Figures() => ImmutableDictionary<RegionId, Core.Links.LinkFigures>.Empty;

    /// <summary>Returns when the region's mirror of the topic is open. Throws <see cref="MirrorFailedException"/> when that needs an operator.</summary>
    Task WaitUntilMirroredAsync(string clusterName, CancellationToken cancel);

    /// <summary>Answers a region's request for its shares of the quotas. Throws <see cref="IOException"/> when no allocator runs here.</summary>
    byte[] ShareQuotas(byte[] request);

    /// <summary>The address of the quota service; null while it is not running because nothing is limited. Throws <see cref="IOException"/> when none can run here.</summary>
    Uri? QuotaAddress();

    /// <summary>See <see cref="RegionReport.Stored"/>.</summary>
    IReadOnlyDictionary<string, long> Stored();

    /// <summary>The clients of the gateways in this process.</summary>
    IReadOnlyList<ConnectedClients> Clients();

    /// <summary>The applications that these gateways serve for some tenants, or with null for all.</summary>
    RegionClients Applications(IReadOnlyList<string>? tenants) => new([], long.MaxValue, [], []);

    /// <summary>What homes in other regions have acknowledged to the gateways in this process.</summary>
    IReadOnlyList<AcknowledgedEnd> Acknowledged();

    /// <summary>Problems of the region's parts, summarized; empty when there are none.</summary>
    IReadOnlyList<Finding> Findings();
}

/// <summary>A region as its control node in this process knows it: from its clusters, its link and its reconcilers. Owns the clusters' admin clients.</summary>
public sealed class LocalRegion : IRegionPeer, IAsyncDisposable
{
    private static readonly TimeSpan LinksTimeout = TimeSpan.FromSeconds(1);

    private readonly TopicsById _byId = new();
    private readonly IControlLedger _ledger;
    private readonly ReportedVersions _versions;
    private readonly IRegionLink _link;
    private readonly SharedRounds<RegionReport> _reports;
    private readonly ReportedClients _reported = new(Clock.System);
    private readonly RegionApplications _applications;
    private readonly ReportedEnds _ends = new(Clock.System);
    private readonly IAsyncDisposable[] _owned = [];
    private volatile Func<string, TopicReconciler?>? _reconcilerOf;
    private ProcessReports _processes = new(Clock.System.Monotonic);

    /// <param name="cluster">The region's cluster; disposed with this.</param>
    public LocalRegion(RegionId region, IControlLedger ledger, ClusterAdmin cluster, IRegionLink link)
        : this(ledger, new MemberClusters(region, ledger, cluster.Cluster), cluster, link)
    {
    }

    /// <param name="cluster">The region's default cluster; disposed with this.</param>
    public LocalRegion(IControlLedger ledger, MemberClusters clusters, ClusterAdmin cluster, IRegionLink link)
    {
        Region = clusters.Region;
        _ledger = ledger;
        _versions = new(Region, link.Node, ledger, Clock.System, () => link.SettledVersion ?? ledger.Image.Version);
        _link = link;
        _reports = new(RefreshReportAsync);
        _applications = new(Region, ledger, link, Clock.System);
        Clusters = new(clusters, cluster, ledger, _versions, link);
    }

    /// <summary>A region with one cluster and only one control node, which is always active and so runs the reconcilers itself.</summary>
    /// <param name="cluster">The region's cluster; disposed with this.</param>
    public LocalRegion(RegionId region, IControlLedger ledger, ClusterAdmin cluster, IRegionLink link, ILogger logger)
        : this(region, ledger, cluster, link)
    {
        var reconciler = new TopicReconciler(region, ledger, cluster, logger);
        _reconcilerOf = _ => reconciler;
        _owned = [reconciler, new HomeSettings(region, ledger, cluster, logger), new Bundles.BundleAdopter(region, ledger, cluster, logger)];
    }

    public RegionId Region { get; }

    /// <summary>Sets up TLS for connections to the region's quota service; null for connections without it.</summary>
    public Action<SocketsHttpHandler>? SecureConnections { get; init; }

    internal LocalClusters Clusters { get; }

    /// <summary>The control node of this process, for the topics that it remembers; null if there is none.</summary>
    public ControlNode? Control { get; init; }

    /// <summary>The usage sheets of this process; null if it keeps none.</summary>
    public UsageFolder? Usage { get; init; }

    /// <summary>Has the region's measurements while this process is its active control node.</summary>
    internal RegionMonitor? Monitor { get; set; }

    /// <summary>Moves tenants while this process is the region's active control node.</summary>
    internal TenantMoves.TenantMoveHost? Moves { get; set; }

    internal IRegionLink Link => _link;

    private LocalSettings Settings => new(Region, _ledger, Clusters);

    public RegionReport Latest => Report();

    /// <summary>This process has begun to apply the ledger to the clusters. The region's other processes have reported to another one until now, so they are not silent yet.</summary>
    /// <param name="reconcilerOf">Returns the reconciler of a cluster, by its name.</param>
    public void Activate(Func<string, TopicReconciler?> reconcilerOf)
    {
        _reconcilerOf = reconcilerOf;
        Volatile.Write(ref _processes, new(Clock.System.Monotonic));
    }

    /// <summary>This process has stopped its reconcilers.</summary>
    public void Deactivate() => _reconcilerOf = null;

    /// <summary>A report has all topics of the region, and each topic that is being created asks for one.</summary>
    public ValueTask<RegionReport> ReportAsync(CancellationToken cancel) => new(_reports.AskAsync(cancel));

    public async Task<IReadOnlyList<Finding>> ExamineAsync(CancellationToken cancel)
    {
        var mirrors = _link.Mirrors();
        var clusters = await Task.WhenAll(Clusters.All.Select(cluster => cluster.ExamineAsync(mirrors, cancel))).ConfigureAwait(false);
        return FindingSummary.WithEachTenant(
        [
            .. clusters.SelectMany(static findings => findings),
            .. Volatile.Read(ref _processes).Judge(_ledger.Image, Region, _link.Node, Clock.System.Monotonic).Select(WithForecast),
        ]);
    }

    public Task<LogDigest> DigestAsync(DigestRequest request, CancellationToken cancel) =>
        request.IsValid && _ledger.Image.Topics.GetValueOrDefault(request.Topic)?.IsIn(Region) == true
            ? Clusters.OfName(request.Topic).Admin.Digester.ReadAsync(request, cancel)
            : Task.FromException<LogDigest>(new IOException($"it has no federated topic {request.Topic}, or the range is invalid"));

    public Task NoteFindingsAsync(string node, IReadOnlyList<Finding> findings, CancellationToken cancel)
    {
        NoteProcess(node, findings);
        return Task.CompletedTask;
    }

    public Task<TopicVerdict> TryTopicAsync(FederatedTopic topic, CancellationToken cancel) => Clusters.Of(topic.Tenant).AskAsync(end => TryOnClusterAsync(topic, end), cancel);

    private async Task<TopicVerdict> TryOnClusterAsync(FederatedTopic topic, CancellationToken cancel)
    {
        var cluster = Clusters.Of(topic.Tenant).Admin;
        if (await Clusters.Of(topic.Tenant).Replicas.TryAsync(topic, cancel).ConfigureAwait(false) is { } verdict)
        {
            return verdict;
        }

        var (error, message, _) = await cluster.Trials.TryAsync(topic, cancel).ConfigureAwait(false);
        if (error != ErrorCode.TopicAlreadyExists)
        {
            return new(error, message, 0);
        }

        var (_, present) = await cluster.FindAsync(topic.ClusterName, cancel).ConfigureAwait(false);
        return new(error, message, present?.Partitions ?? 0) { TopicId = present?.Id };
    }

    public Task<SettingsAnswer> AlterSettingsAsync(string clusterName, IReadOnlyDictionary<string, string?> changes, bool validateOnly, CancellationToken cancel) =>
        validateOnly || _ledger.Image.Topics.GetValueOrDefault(clusterName)?.Home == Region
            ? Clusters.OfName(clusterName).AskAsync(end => Settings.AlterAsync(clusterName, new(changes), validateOnly, end), cancel)
            : Task.FromException<SettingsAnswer>(new IOException("it is not the topic's home at the moment"));

    public Task<IReadOnlyDictionary<string, IReadOnlyDictionary<string, string>>> ReadSettingsAsync(IReadOnlyList<string> clusterNames, CancellationToken cancel) =>
        Settings.ReadAsync(clusterNames, cancel);

    public Task<IReadOnlyDictionary<string, int>> ListTopicsAsync(CancellationToken cancel) => Clusters.ListTopicsAsync(cancel);

    public async Task<IReadOnlyDictionary<string, int>> ListTopicsAsync(string cluster, CancellationToken cancel) =>
        await Clusters.Named(cluster).ListTopicsAsync(cancel).ConfigureAwait(false);

    public Task<byte[]> ShareQuotasAsync(byte[] request, CancellationToken cancel) => Task.FromResult(_link.ShareQuotas(request));

    public async Task<IReadOnlyList<BucketUsage>> ReadUsageAsync(string tenant, CancellationToken cancel) =>
        await QuotaControl.ReadAsync(Region, _link.QuotaAddress(), SecureConnections, tenant, cancel).ConfigureAwait(false);

    public Task<(byte[] Records, long From)> ReadForkAsync(string fork, int partition, long offset, CancellationToken cancel) =>
        ReadAsync(fork, partition, offset, wantsMore: false, cancel);

    public Task<(byte[] Records, long From)> ReadRecordsAsync(string topic, int partition, long offset, CancellationToken cancel) =>
        ReadAsync(topic, partition, offset, wantsMore: true, cancel);

    private async Task<(byte[] Records, long From)> ReadAsync(string fork, int partition, long offset, bool wantsMore, CancellationToken cancel)
    {
        // A region compares its log with the home's one batch at a time.
        var isHome = _ledger.Image.Topics.GetValueOrDefault(fork)?.Home == Region;
        if (Core.LogCopies.ReadableLogs.OwnerOfLog(_ledger.Image, Region, fork) is null)
        {
            throw new IOException($"{Region} has neither a fork {fork}, nor a federated topic {fork}");
        }

        var maxBytes = isHome && !wantsMore ? 1 : Core.ClusterCalls.TopicLogs.MaxReadBytes;
        return await Clusters.OfName(fork).Admin.Homes.ReadAsync(fork, partition, offset, maxBytes, cancel).ConfigureAwait(false);
    }

    public async Task<IReadOnlyList<ReplicaState>?> ReadReplicasAsync(IReadOnlyList<Guid> topics, CancellationToken cancel)
    {
        // A new home gathers records. Apache Kafka does not fence the region's links, which could confirm later ones to the old home.
        if (topics is [var id] && _byId.Find(_ledger.Image, id) is { IsStartUnknown: true } topic && topic.IsOnKafka(Region)
            && RpoRules.Applies(topic.Configs))
        {
            using var late = new CancellationTokenSource(LinksTimeout, Clock.System.Provider);
            await ((Task)AwaitWritersAsync(_ledger.Image.Version, late.Token)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return await Clusters.ReadReplicasAsync(topics, cancel).ConfigureAwait(false);
    }

    public Task<GroupList> ReadGroupsAsync(string? tenant, string? name, CancellationToken cancel) => Clusters.ReadGroupsAsync(tenant, name, cancel);

    public Task<GroupAnswer> CallGroupsAsync(GroupCall call, CancellationToken cancel) => Clusters.CallGroupsAsync(call, cancel);

    public Task<MeasureAnswer> MeasureAsync(MeasureCall call, CancellationToken cancel) => call is MeasureCall.ReadInventory read
        ? Task.FromResult(new MeasureAnswer { Inventory = Control?.Inventory.Remembered(read.Cluster) ?? [] })
        : _applications.AnswerAsync(call) ?? AnswerAsync(call, cancel);

    private Task<MeasureAnswer> AnswerAsync(MeasureCall call, CancellationToken cancel) =>
        call is MeasureCall.OfClusters question ? ClusterQuestions.AnswerAsync(Clusters, question, cancel)
        : call is MeasureCall.OfTenantMoves about && Moves is { } moves ? moves.AnswerAsync(about, cancel)
        : Usage is { } usage && UsageCopies.Answer(usage, call) is { } sheets ? Task.FromResult(sheets with { Problem = WhyUsageIsIncomplete() })
        : (call is MeasureCall.OfTenantMoves ? null : Monitor?.AnswerAsync(call, cancel)) ?? Task.FromException<MeasureAnswer>(new IOException("none of its control nodes is active"));

    public Task NoteGatewaysAsync(string node, IReadOnlyList<ConnectedClients> clients, IReadOnlyList<AcknowledgedEnd> acknowledged, CancellationToken cancel)
    {
        if (_ledger.Image.Nodes.ContainsKey(RegionNode.KeyOf(Region.Name, node)))
        {
            NoteProcess(node, findings: null);
            _reported.Note(node, clients);
            _ends.Note(node, acknowledged);
        }

        return Task.CompletedTask;
    }

    public Task<IReadOnlyList<string>> AwaitLedgerAsync(long version, CancellationToken cancel) => _versions.AwaitAsync(version, cancel);

    /// <summary>Like <see cref="AwaitLedgerAsync"/>, and also waits for the processes with links, which create mirrors and import groups' offsets.</summary>
    public Task<IReadOnlyList<string>> AwaitWritersAsync(long version, CancellationToken cancel) => _versions.AwaitWritersAsync(version, cancel);

    public Task NoteLedgerAsync(string node, long version, CancellationToken cancel)
    {
        _versions.Note(node, version);
        return Task.CompletedTask;
    }

    public Task WaitUntilMirroredAsync(FederatedTopic topic, CancellationToken cancel) => _link.WaitUntilMirroredAsync(topic.ClusterName, cancel);

    public async ValueTask DisposeAsync()
    {
        foreach (var part in _owned)
        {
            await part.DisposeAsync().ConfigureAwait(false);
        }

        await Clusters.DisposeAsync().ConfigureAwait(false);
    }

    private string? WhyUsageIsIncomplete() => Volatile.Read(ref _processes).UnheardGateways(_ledger.Image, Region, _link.Node, Clock.System.Monotonic).ToList() is [_, ..] nodes
        ? $"the gateways of {string.Join(", ", nodes)} do not report, so their last traffic may be missing"
        : null;

    private Finding WithForecast(Finding finding) => CapacityChecks.WithForecast(finding, Monitor?.Disks ?? []);

    private void NoteProcess(string node, IReadOnlyList<Finding>? findings)
    {
        if (_ledger.Image.Nodes.ContainsKey(RegionNode.KeyOf(Region.Name, node)))
        {
            ImmutableInterlocked.Update(ref _processes, processes => processes.With(node, findings, Clock.System.Monotonic));
        }
    }

    private async Task<RegionReport> RefreshReportAsync()
    {
        await _link.RefreshMirrorsAsync().ConfigureAwait(false);
        return Report();
    }

    private RegionReport Report()
    {
        const string NoLease = "no control node of the region has the lease to change its cluster";
        var (reconcilerOf, image) = (_reconcilerOf, _ledger.Image);
        TopicReconciler? ReconcilerOf(FederatedTopic topic) => reconcilerOf?.Invoke(image.PlacementOf(Region, topic.Tenant.Name));
        var unready = new Dictionary<string, string?>(StringComparer.Ordinal);
        foreach (var topic in image.Topics.Values.Where(topic => topic.Home == Region))
        {
            if ((ReconcilerOf(topic)?.HomeOf(topic) ?? (IsThere: topic.HomeId is not null, Reason: NoLease)) is { IsThere: false } home)
            {
                unready.Add(topic.ClusterName, home.Reason);
            }
        }

        foreach (var topic in image.Leaving.Values.Where(topic => topic.IsIn(Region) && !topic.RemovedFrom.Contains(Region)))
        {
            unready.Add(topic.ClusterName, ReconcilerOf(topic) is { } reconciler ? reconciler.RemovalOf(topic) : NoLease);
        }

        return new(_link.Mirrors(), unready, [.. _link.Findings().Select(WithForecast)])
        {
            Stored = _link.Stored(),
            Clients = _reported.With(_link.Clients()),
            Gateways = _ends.With(_link.Acknowledged(), GatewayAddresses.NodesOf(_ledger.Image, Region).Where(node => node != _link.Node)),
        };
    }
}

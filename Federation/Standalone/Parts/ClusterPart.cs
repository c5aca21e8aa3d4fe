using System.Text;
using Broker.Core.Configs;
using Broker.Core.Metadata;
using Broker.Node;
using Broker.Node.Cluster;
using Broker.Node.Listening;
using Broker.Node.Metadata;
using Broker.Node.Tiering;
using Broker.Stores;
using Federation.Control.Moves;
using Federation.Control.Topics;
using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Standalone.Regions;
using Hosting.Durability;
using Microsoft.Extensions.Logging;

namespace Federation.Standalone.Parts;

/// <summary>The nodes of one cluster that run in this process. They start at the same time, because each needs the others to start.</summary>
internal sealed class ClusterPart : IRegionPart
{
    private const int MinReplicated = 3;
    private const string MinInSync = "min.insync.replicas";
    private readonly IReadOnlyList<BrokerNode> _brokers;
    private readonly RegionContext _context;
    private readonly StartCheck _check;
    private readonly CleanableEnds _cleanable;

    private ClusterPart(RegionContext context, IReadOnlyList<BrokerNode> brokers, StartCheck check, CleanableEnds cleanable) =>
        (_context, _brokers, _check, _cleanable) = (context, brokers, check, cleanable);

    /// <summary>The effective properties of the first broker. All brokers have the same, except the node id and addresses.</summary>
    public BrokerConfigView Settings => _brokers[0].Settings;

    public string? NotReadyReason => _brokers.Select(static broker => broker.NotReadyReason).FirstOrDefault(static why => why is not null);

    /// <inheritdoc cref="BrokerNode.HasController"/>
    public bool HasController => _brokers.Any(static broker => broker.HasController);

    /// <param name="roles">Nodes of the same cluster.</param>
    public static async Task<ClusterPart> StartAsync(RegionContext region, IReadOnlyList<BrokerRole> roles, CancellationToken cancel)
    {
        var context = roles[0].Cluster is not { } further ? region.For(region.Region.Name, region.Cluster)
            : region.For(further.Name, region.Cluster with { Bootstrap = further.Bootstrap }) with
            {
                Slot = await RegionJoin.SlotAsync(region.Ledger, region.Region, further.Name, region.Clock, region.Logger("control"), cancel).ConfigureAwait(false),
            };
        var clusterId = roles[0].ClusterId ?? (roles.Any(static role => role.Controllers.Count > 0) ? ClusterIdOf(roles[0].DataFolder) : null);
        var tiering = TieringOf(context, roles[0].Tiering);
        var cluster = new KafkaHomeCluster(context.Cluster, context.Clock) { HasStamps = context.Federation.HasStamps };
        var started = new TaskCompletionSource<BrokerNode[]>(TaskCreationOptions.RunContinuationsAsynchronously);
        var check = new StartCheck(
            context.Region, context.Ledger, cluster, context.Federation.Peers.Find, SkipLeaderEpochsAsync, context.Clock,
            context.Logger("homes"), hasEmptyDisk: roles.Any(static role => !BrokerNode.HasLogs(role.DataFolder)), region.Ledger);

        // It sees all topics: a cluster that a tenant is moved to must not compact them before other regions have their records.
        var cleanable = new CleanableEnds(context.Region, region.Ledger, cluster, context.Federation.Peers.Find, context.Clock)
        {
            Copies = new(region.Clusters, region.Ledger, context.Clock),
        };
        var starting = roles.Select(role => OptionsOf(context, role, clusterId) with { HoldsWrites = check.HoldsWrites, IsUncompared = check.IsUncompared, ExpectedEnd = check.ExpectedEnd })
            .Select(options => options with
            {
                AwaitsOffsets = check.AwaitsOffsets, ImportableEnd = check.ImportableEnd, CleanableEnd = cleanable.Of, Tiering = tiering,
                ReturnedMs = check.ReturnedMs,
            })
            .Select(options => BrokerNode.StartAsync(options, cancel)).ToList();
        try
        {
            var brokers = await Task.WhenAll(starting).ConfigureAwait(false);
            started.SetResult(brokers);
            if (SingleReplicas.Describe(brokers[0].Metadata.Image.Topics.Values, ReplicasOf(brokers[0]), ConfiguredMinInSyncOf(brokers[0])) is { } warning)
            {
                context.Logger("broker").LogWarning("region {Region}: {Warning}", context.Region, warning);
            }

            return new ClusterPart(context, brokers, check, cleanable);
        }
        catch
        {
            await check.DisposeAsync().ConfigureAwait(false);
            await cleanable.DisposeAsync().ConfigureAwait(false);
            await Task.WhenAll(starting.Where(static s => s.IsCompletedSuccessfully).Select(static s => s.Result.StopAsync())).ConfigureAwait(false);
            tiering?.Store.Dispose();
            throw;
        }

        async Task SkipLeaderEpochsAsync(IReadOnlyList<Guid> topics, CancellationToken stop)
        {
            foreach (var broker in await started.Task.WaitAsync(stop).ConfigureAwait(false))
            {
                await LeaderEpochGaps.SkipAsync(broker.Metadata, broker.Partitions, topics, stop).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Adds a further cluster of `fed up` to its region, or gives the ledger its present ports. Throws <see cref="FederationStartException"/> if that is refused.</summary>
    public async Task JoinAsync(CancellationToken cancel)
    {
        var (name, addresses) = (_context.ClusterName, _context.Cluster.Bootstrap.Select(static broker => $"{broker.Host}:{broker.Port}").ToList());
        if (_context.Ledger.Image.FindCluster(name) is var known && known?.Addresses.SequenceEqual(addresses) != true)
        {
            var add = new FederationCommand.AddCluster(name, _context.Region.Name, ClusterKind.Federation, _brokers[0].ClusterId, addresses, Credentials: null) { IsUpdate = known is not null };
            if (await _context.Ledger.ExecuteAsync(add, cancel).ConfigureAwait(false) is { Message: { } refusal })
            {
                throw new FederationStartException(refusal);
            }
        }
    }

    /// <summary>Completes when one of the brokers has stopped by itself, with a readable description. Only a new process starts it again.</summary>
    public Task<string> UntilBrokerStopsAsync() => UntilOneStopsAsync(_brokers);

    public IReadOnlyList<Finding> Findings() => _context.OnCluster(
    [
        .. _brokers.SelectMany(static broker => broker.Problems().Select(problem => FindingOf(broker.Options.NodeId, problem))),

        // Only the controller reports these, so that the region has them once.
        .. _brokers.Where(static broker => broker.Metadata.ControllerId == broker.Options.NodeId)
            .SelectMany(static broker => CompactedDeadLetters.Examine(broker.Metadata.Image, broker.Settings)),
        .. _brokers.Where(static broker => broker.Metadata.ControllerId == broker.Options.NodeId)
            .Select(static broker => SingleReplicas.Examine(ReplicasOf(broker), ConfiguredMinInSyncOf(broker), broker.Settings.Long(MinInSync))).OfType<Finding>(),
    ]);

    public void WriteMetrics(TextWriter writer, string labels)
    {
        labels += _context.ClusterName == _context.Region.Name ? "" : $",cluster=\"{_context.ClusterName}\"";
        foreach (var broker in _brokers)
        {
            broker.WriteMetrics(writer, _brokers.Count == 1 ? labels : $"{labels},broker=\"{broker.Options.NodeId}\"");
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _check.DisposeAsync().ConfigureAwait(false);
        await _cleanable.DisposeAsync().ConfigureAwait(false);
        await Task.WhenAll(_brokers.Select(static broker => broker.StopAsync())).ConfigureAwait(false);
        _brokers[0].Options.Tiering?.Store.Dispose();
    }

    /// <inheritdoc cref="UntilBrokerStopsAsync"/>
    internal static async Task<string> UntilOneStopsAsync(IReadOnlyList<BrokerNode> brokers)
    {
        await Task.WhenAny(brokers.Select(static broker => broker.StoppedItself)).ConfigureAwait(false);

        // A stopped broker has no other trouble.
        return brokers.First(static broker => broker.StoppedItself.IsCompletedSuccessfully).Troubles()[0];
    }

    private static long ReplicasOf(BrokerNode broker) => broker.Settings.Long("default.replication.factor");

    private static long ConfiguredMinInSyncOf(BrokerNode broker) => new BrokerConfigView(broker.Metadata.Configs, ClusterImage.Empty).Long(MinInSync);

    private static Finding FindingOf(int broker, BrokerProblem problem) => problem.Kind switch
    {
        BrokerProblemKind.Stopped => FindingKind.BrokerStopped.About(FindingSubject.Broker(broker), problem.Text),
        BrokerProblemKind.Rpo => FindingKind.RpoWaiting.About(FindingSubject.Topic(problem.Topic!), problem.Text),
        BrokerProblemKind.DeadLetters => FindingKind.DeadLettersBlocked.About(FindingSubject.Topic(problem.Topic!), problem.Text),
        BrokerProblemKind.Metadata => FindingKind.BrokerMetadata.About(FindingSubject.Broker(broker), $"broker {broker}: {problem.Text}"),
        BrokerProblemKind.Diverged => FindingKind.ReplicaDiverged.About(FindingSubject.Topic(problem.Topic!), $"broker {broker}: {problem.Text}"),
        BrokerProblemKind.KeptRecords => FindingKind.RecordsKept.About(FindingSubject.Broker(broker), $"broker {broker}: {problem.Text}"),
        BrokerProblemKind.RemoteStore => FindingKind.RemoteStoreFailing.About(FindingSubject.Broker(broker), $"broker {broker}: {problem.Text}"),
        BrokerProblemKind.RemoteVersions => FindingKind.BucketKeepsDeleted.About(FindingSubject.OwnRegion, problem.Text),
        BrokerProblemKind.RemoteLog => FindingKind.RemoteLogDamaged.About(FindingSubject.Topic(problem.Topic!), $"broker {broker}, {problem.Topic}, {problem.Text}"),
        _ => FindingKind.BrokerDisk.About(FindingSubject.Broker(broker), $"broker {broker}: {problem.Text}"),
    };

    /// <summary>The brokers of a process share one store.</summary>
    private static TieringOptions? TieringOf(RegionContext context, TieringRole? role)
    {
        if (role is { IsOwnFolder: true, Store: FolderLocation own })
        {
            try
            {
                Disk.CreateDirectory(own.Path);
                File.Delete(Path.Combine(own.Path, BucketCheck.MarkKey));
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // A region also starts on a full disk. Its brokers report that the store fails.
            }
        }

        var others = new OtherReplicas(context.Region, context.Ledger, context.Federation.Peers.Find);
        return role is null ? null : new(role.Store.Open(context.Clock)) { CacheBytes = role.CacheBytes, ReadElsewhere = others.ReadAsync };
    }

    /// <summary>The cluster id, stored in a file so that all brokers have the same id at every start.</summary>
    private static string ClusterIdOf(string folder)
    {
        var path = Path.Combine(folder, "cluster.id");
        if (File.Exists(path))
        {
            return File.ReadAllText(path).Trim();
        }

        // If the cluster had a single broker before, keep its cluster id.
        var id = BrokerNode.ClusterIdOf(folder) ?? BrokerNode.NewClusterId();
        Disk.CreateDirectory(folder);
        Disk.ReplaceFile(path, Encoding.ASCII.GetBytes(id));
        return id;
    }

    private static BrokerOptions OptionsOf(RegionContext context, BrokerRole role, string? clusterId) => new()
    {
        DataDirectory = role.DataFolder,
        NodeId = role.NodeId,
        ClusterId = clusterId,

        // The cluster's name is the default, for which the operator has not asked.
        KeepsEarlierClusterId = clusterId == context.ClusterName,
        Controllers = [.. role.Controllers.Select(static c => new NodeAddress(c.NodeId, c.Address.Host, c.Address.Port))],
        IsOnlyController = role.IsOnlyController,
        HoldsFeatureLevel = context.Federation.HoldsFeatureLevel,
        Size = context.Federation.Size,
        RegionSlot = context.Slot,
        FederationSecret = () => context.Federation.Secret,
        Rack = role.Rack ?? context.Region.Name,
        HasZone = context.Options.Zone is not null,
        Listeners = [.. role.Listeners.Select(l => new Listener(l.Name, l.Bind, l.Advertised.Host, l.Advertised.Port) { Tls = l.OpenTls(context.Logger("broker")) })],
        Flush = role.Flush,
        Properties = role.Controllers.Count < MinReplicated ? role.Properties : WithReplicas(role.Properties),
        Logger = context.Logger(role.Controllers.Count == 0 ? "broker" : $"broker-{role.NodeId}"),
        Clock = context.Clock,
    };

    /// <summary>Three replicas, and at least two in sync to acknowledge a record: so the loss of one broker loses no record.</summary>
    private static Dictionary<string, string> WithReplicas(IReadOnlyDictionary<string, string> properties)
    {
        var all = new Dictionary<string, string>(properties, StringComparer.Ordinal);
        all.TryAdd("default.replication.factor", "3");
        all.TryAdd(MinInSync, "2");
        return all;
    }
}

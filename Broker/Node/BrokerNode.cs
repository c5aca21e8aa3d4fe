using System.Net;
using System.Net.Sockets;
using Broker.Core.Configs;
using Broker.Core.Groups;
using Broker.Core.Metadata;
using Broker.Node.Apis;
using Broker.Node.Bundles;
using Broker.Node.Cleaning;
using Broker.Node.Cluster;
using Broker.Node.Fetching;
using Broker.Node.Groups;
using Broker.Node.Listening;
using Broker.Node.Metadata;
using Broker.Node.Partitions;
using Broker.Node.Producing;
using Broker.Node.Replication;
using Broker.Node.Sharing;
using Broker.Node.Tiering;
using Broker.Node.Transactions;
using Broker.Node.Waiting;
using Hosting;
using Hosting.Durability;
using Kernel;
using Microsoft.Extensions.Logging;

namespace Broker.Node;

/// <summary>
/// A broker. A process can have one or several of them. With <see cref="BrokerOptions.IsOnlyController"/>, it joins the cluster's quorum, and
/// never registers as a broker.
/// </summary>
public sealed partial class BrokerNode : IAsyncDisposable
{
    private const string LogFolder = "logs";

    // Long enough for a long poll to be answered, short enough for a restart.
    private static readonly TimeSpan Drain = TimeSpan.FromSeconds(2);

    private readonly NodeListeners _listeners;
    private readonly DirectoryLock _lock;
    private readonly Lock _stopGate = new();
    private readonly IsrCounts _isrCounts;
    private readonly TransactionVerifier _verifier;
    private readonly TaskCompletionSource<string> _stoppedItself = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task? _stop;
    private long _failedLogs;
    private bool _isServing;
    private volatile bool _hasJoinedIsrs;

    private BrokerNode(BrokerOptions options, DirectoryLock directoryLock, MetadataStore metadata, NodeListeners listeners, ClusterMember? cluster)
    {
        var size = options.Size.WithProperties(name =>
            metadata.Settings.Values([name]).FirstOrDefault(static value => value.Source != ConfigSource.Default).Value);
        LogSize(options.Logger, size);
        Options = options = options with { Size = size };
        _lock = directoryLock;
        Cluster = cluster;
        _listeners = listeners;
        Metadata = metadata;
        Replication = new BrokerReplicas(options, metadata, Settings, () => cluster?.HasController != false);
        Tiering = new TieredStorage(options, metadata, () => Partitions!);
        Partitions = new PartitionTable(new PartitionTableOptions(
            LogDirectoryOf(options), options.Flush, options.Clock, options.Logger, OnFailure, options.Storage)
        {
            NodeId = options.NodeId,
            FlusherThreads = size.FlushThreads,
            OpenSegments = size.OpenSegments,
            AreFollowersRead = options.HasZone,
            OnAssigned = partition =>
            {
                Replication.OnAssigned(partition);
                Groups!.OnAssigned(partition);
                Transactions!.OnAssigned(partition);
            },
            OnIsrChange = Replication.OnIsrChange,
            HoldsWrites = options.HoldsWrites,
            IsUncompared = options.IsUncompared,
            ExpectedEnd = options.ExpectedEnd,
            Tiering = Tiering.Services,
            ReplicaMaxLag = Settings.Milliseconds("replica.lag.time.max.ms"),
            RetentionCheckInterval = Settings.Milliseconds("log.retention.check.interval.ms"),
        });
        ProducerIds = new ProducerIds(metadata, options.RegionSlot);
        Bundles = new BundleHolds(() => metadata.Image);
        Cleaner = new LogCleaner(Partitions, metadata, options, Bundles);
        Wheel = new TimingWheel(options.Clock, size.Shards);
        FetchSessions = new FetchSessions(options.Clock, size.FetchSessions, size.Shards);
        _isrCounts = new IsrCounts(options.NodeId);
        Groups = new GroupCoordinator(Partitions, metadata, Wheel, options.Clock, GroupSettings.Of(metadata.Settings), options.Logger)
        {
            AwaitsOffsets = options.AwaitsOffsets, ReturnedMs = options.ReturnedMs,
        };
        Shares = new ShareBroker(options, Partitions, metadata, Groups, Wheel);
        Markers = new MarkerWriter(Partitions, Groups.WriteMarkerAsync);
        CommitParts = new CommitParts(Partitions, Groups);
        InputCheck = new InputCheck(options, metadata, Bundles, new(Partitions));
        Transactions = new TransactionCoordinator(options, Partitions, metadata, ProducerIds, Wheel, Markers, new CommitRecorder(options, metadata, Bundles, CommitParts));
        _verifier = new TransactionVerifier(options, metadata, Transactions);
        TransactionCheck = new TransactionCheck(_verifier);
    }

    public BrokerOptions Options { get; }

    public MetadataStore Metadata { get; }

    public PartitionTable Partitions { get; }

    /// <summary>This broker's membership in its cluster; null for a single broker.</summary>
    internal ClusterMember? Cluster { get; }

    /// <summary>Replicates the partitions that other brokers lead.</summary>
    internal BrokerReplicas Replication { get; }

    /// <summary>Compacts logs.</summary>
    internal LogCleaner Cleaner { get; }

    /// <summary>Moves the old records of tiered topics to the object store.</summary>
    internal TieredStorage Tiering { get; }

    /// <summary>Where idempotent producers get their ids.</summary>
    public ProducerIds ProducerIds { get; }

    /// <summary>Ends what waits: long polls, acknowledgements, sessions of group members.</summary>
    internal TimingWheel Wheel { get; }

    /// <summary>Ends transactions in the partitions that this broker leads.</summary>
    internal MarkerWriter Markers { get; }

    /// <summary>Asks coordinators before the first batch of a transaction is appended to a partition.</summary>
    internal TransactionCheck TransactionCheck { get; }

    /// <summary>Coordinates transactions.</summary>
    internal TransactionCoordinator Transactions { get; }

    /// <summary>The bundles, and the records that their failovers may need.</summary>
    internal BundleHolds Bundles { get; }

    /// <summary>Describes and appends what the commit logs of bundles need from this broker's partitions.</summary>
    internal CommitParts CommitParts { get; }

    internal InputCheck InputCheck { get; }

    /// <summary>The incremental fetch sessions.</summary>
    internal FetchSessions FetchSessions { get; }

    /// <summary>Delivers records to share groups.</summary>
    internal ShareBroker Shares { get; }

    /// <summary>The groups.</summary>
    public GroupCoordinator Groups { get; }

    /// <summary>The node's metrics.</summary>
    public NodeMetrics Metrics => _listeners.Metrics;

    /// <summary>The APIs that are served.</summary>
    public ApiTable Apis => _listeners.Apis;

    /// <summary>The broker's settings as of now.</summary>
    public BrokerConfigView Settings => Metadata.Settings;

    /// <summary>
    /// Whether the broker has joined the ISRs of its partitions since its start, so that another broker may be restarted. It stays ready if it falls behind later: it still
    /// serves the partitions that it leads. It is not ready while it reaches no controller: then no replica can leave an ISR, so writes with acks=all wait for the lost ones.
    /// </summary>
    public bool IsReady => NotReadyReason is null;

    /// <summary>Why <see cref="IsReady"/> is false, after the broker's name; null if it is true.</summary>
    public string? NotReadyReason =>
        Volatile.Read(ref _stop) is not null ? $"broker {Options.NodeId}: stopping"
        : !HasController ? $"broker {Options.NodeId}: reaches no controller"
        : _hasJoinedIsrs || (_hasJoinedIsrs = InSyncCheck.HasJoined(Metadata.Image.Topics.Values.SelectMany(static topic => topic.Partitions), Options.NodeId)) ? null
        : ReplicaProblems.OfDiverged(Partitions).Any() ? $"broker {Options.NodeId}: has committed records that their leaders lack"
        : $"broker {Options.NodeId}: has not joined the ISRs of its partitions yet";

    /// <summary>Whether the broker reaches the controller of its cluster. If not, the broker may be cut off from the others.</summary>
    public bool HasController => Cluster?.HasController != false;

    /// <summary>The cluster's id.</summary>
    public string ClusterId => Metadata.Image.ClusterId;

    /// <summary>
    /// Completes with a readable reason after the broker has stopped by itself, because another process has registered with its node id, or because its replica of the
    /// cluster's metadata has failed. If the owner stops the broker, this usually never completes.
    /// </summary>
    public Task<string> StoppedItself => _stoppedItself.Task;

    /// <summary>Readable descriptions of the broker's current problems; empty if there are none.</summary>
    public IReadOnlyList<string> Troubles() => [.. Problems().Select(static problem => problem.Text)];

    /// <summary>The broker's current problems; empty if there are none.</summary>
    public IReadOnlyList<BrokerProblem> Problems()
    {
        if (StoppedItself.IsCompletedSuccessfully)
        {
            return [new(BrokerProblemKind.Stopped, $"broker {Options.NodeId} has stopped: {StoppedItself.Result}")];
        }

        var troubles = new List<BrokerProblem>();
        if (Partitions.RefusalReason is { } reason)
        {
            troubles.Add(new(BrokerProblemKind.Disk, $"the broker's disk refuses appends: {reason}"));
        }

        if (Metadata.Trouble is { } trouble)
        {
            troubles.Add(new(BrokerProblemKind.Metadata, $"the broker's metadata log: {trouble}"));
        }

        if (!HasController)
        {
            troubles.Add(new(BrokerProblemKind.Metadata, "the broker reaches no controller, so its partitions may refuse writes and get no other leaders"));
        }

        if (Volatile.Read(ref _failedLogs) is > 0 and var failed)
        {
            troubles.Add(new(BrokerProblemKind.Disk, $"{failed} of the broker's logs failed and acknowledge nothing until it is started again"));
        }

        troubles.AddRange(ReplicaProblems.OfRpo(Partitions));
        troubles.AddRange(ReplicaProblems.OfDiverged(Partitions));
        troubles.AddRange(ReplicaProblems.OfKept(Partitions));
        troubles.AddRange(Shares.Problems());
        troubles.AddRange(Tiering.Problems());
        return troubles;
    }

    /// <summary>The bound endpoints, in the order of the listeners in the options.</summary>
    public IReadOnlyList<IPEndPoint> EndPoints => _listeners.EndPoints;

    /// <summary>
    /// The id of the cluster that a data directory belongs to; null for a new directory. Throws <see cref="BrokerStartException"/> if the directory cannot be
    /// read.
    /// </summary>
    public static string? ClusterIdOf(string dataDirectory)
    {
        try
        {
            return ClusterMember.ClusterIdOf(dataDirectory);
        }
        catch (Exception e) when (e is IOException or InvalidDataException)
        {
            throw new BrokerStartException(e.Message, e);
        }
    }

    /// <summary>An id for a new cluster.</summary>
    public static string NewClusterId() => ClusterIds.New();

    /// <summary>Starts a broker. Returns when it serves clients. Throws <see cref="BrokerStartException"/> with a readable message if it cannot start.</summary>
    public static async Task<BrokerNode> StartAsync(BrokerOptions options, CancellationToken cancel = default)
    {
        var configs = BrokerOptionsCheck.Run(options);
        DirectoryLock? directoryLock = null;
        MetadataStore? metadata = null;
        ClusterMember? cluster = null;
        BrokerNode? node = null;
        var listeners = new NodeListeners(options.Logger);
        try
        {
            Disk.CreateDirectory(options.DataDirectory);
            directoryLock = DirectoryLock.Take(options.DataDirectory);
            Directory.CreateDirectory(LogDirectoryOf(options));

            if (options.Controllers.Count == 0)
            {
                metadata = OpenMetadata(options, configs);
            }
            else
            {
                // The brokers must reach each other before any of them can serve clients.
                cluster = ClusterMember.Open(options, configs);
                listeners.Apis.Add(cluster.Apis);
                listeners.Open(options.Listeners, ListenerLimits.Of(() => cluster.Settings), cancel);
                metadata = await cluster.JoinAsync(cancel).ConfigureAwait(false);
            }

            node = new BrokerNode(options, directoryLock, metadata, listeners, cluster);
            await node.ServeAsync(cancel).ConfigureAwait(false);
            return node;
        }
        catch (Exception e)
        {
            if (node is not null)
            {
                await node.StopAsync().ConfigureAwait(false);
            }
            else
            {
                await listeners.DisposeAsync().ConfigureAwait(false);
                await (cluster?.DisposeAsync() ?? default).ConfigureAwait(false);
                metadata?.Dispose();
                directoryLock?.Dispose();
            }

            // The metadata log and the vote file throw InvalidDataException if they are damaged.
            if (e is IOException or InvalidDataException or UnauthorizedAccessException or SocketException)
            {
                throw new BrokerStartException(e.Message, e);
            }

            throw;
        }
    }

    /// <summary>Stops the broker: closes its ports, finishes the pending requests, writes everything to disk, and notes that the shutdown was clean.</summary>
    public Task StopAsync()
    {
        lock (_stopGate)
        {
            return _stop ??= StopOnceAsync();
        }
    }

    /// <summary>Writes metrics in Prometheus' text format.</summary>
    /// <param name="labels">Put into every metric, as `region="eu"`; empty for none.</param>
    public void WriteMetrics(TextWriter writer, string labels = "")
    {
        if (StoppedItself.IsCompleted)
        {
            // The logs are closed, and must not be opened again to measure them.
            return;
        }

        var image = Metadata.Image;
        Metrics.Write(writer, labels);
        var metrics = new MetricWriter(writer, labels);
        metrics.Write("broker_connections", "gauge", "Connections that are open.", _listeners.ConnectionCount);
        metrics.Write("broker_topics", "gauge", "Topics of the cluster.", image.Topics.Count);
        metrics.Write("broker_partitions", "gauge", "Partitions that the broker stores.", Partitions.Topics.Sum(t => (long)t.Partitions.Count));
        metrics.Write("broker_log_bytes", "gauge", "Size of the broker's logs.", Partitions.Topics.Sum(t => t.Replicas.Sum(p => p.SizeBytes)));
        metrics.Write("broker_appended_bytes_total", "counter", "Bytes of batches written to logs.", Partitions.Metrics.BytesAppended);
        metrics.Write("broker_appended_records_total", "counter", "Records written to logs.", Partitions.Metrics.RecordsAppended);
        metrics.Write("broker_appended_batches_total", "counter", "Batches written to logs.", Partitions.Metrics.BatchesAppended);
        metrics.Write("broker_log_syncs_total", "counter", "Syncs of logs to the disk that succeeded.", Partitions.Metrics.Syncs);
        metrics.Write("broker_open_segment_files", "gauge", "Segment files that are open.", Partitions.OpenFileCount);
        metrics.Write("broker_cold_reads_total", "counter", "Reads of fetches that waited for the disk.", Partitions.Metrics.ColdReads);
        metrics.Write("broker_failed_logs", "gauge", "Logs that failed and acknowledge nothing until the broker is started again.", Volatile.Read(ref _failedLogs));
        metrics.Write("broker_refused_appends_total", "counter", "Appends that the disk refused.", Partitions.RefusedAppends);
        metrics.Write("broker_metadata_version", "gauge", "Records that led to the cluster's metadata.", image.Version);
        metrics.Write("broker_epoch", "gauge", "How often the only broker of a cluster has started, minus one.", image.BrokerEpoch);
        metrics.Write("broker_rpo_waiting_topics", "gauge", "Topics whose producers wait longer than usual for other regions.", ReplicaProblems.OfRpo(Partitions).Count());
        metrics.Write("broker_has_controller", "gauge", "1 while the broker reaches a controller. Otherwise its metrics of replicas are out of date.", HasController ? 1 : 0);
        Cleaner.Metrics.Write(metrics);
        ReplicaMetrics.Write(metrics, image, Partitions, Metadata);
        Transactions.WriteMetrics(metrics);
        Shares.WriteMetrics(metrics);
        Tiering.WriteMetrics(metrics);
        TransactionMetrics.Write(metrics, Partitions, Settings.Int("transaction.max.timeout.ms"));
        _isrCounts.Write(metrics);
        Cluster?.Controller?.Elections.Write(metrics);
    }

    public async ValueTask DisposeAsync() => await StopAsync().ConfigureAwait(false);

    /// <summary>Whether a broker has run with this data folder before.</summary>
    public static bool HasLogs(string dataDirectory) => Directory.Exists(Path.Combine(dataDirectory, LogFolder));

    private static string LogDirectoryOf(BrokerOptions options) => Path.Combine(options.DataDirectory, LogFolder);

    /// <summary>The metadata of a cluster that has only this broker.</summary>
    private static MetadataStore OpenMetadata(BrokerOptions options, StaticBrokerConfigs configs)
    {
        if (ClusterIdentity.Exists(options.DataDirectory))
        {
            throw new BrokerStartException(
                $"Data directory {options.DataDirectory} belongs to a cluster: start the broker with the same controllers as before "
                + "(--controllers, --brokers of fed up, or broker.controllers of fed run).");
        }

        // Also syncs the data directory, whose entry for the logs' folder may be new.
        var metadata = SingleBrokerMetadata.Open(
            Path.Combine(options.DataDirectory, "metadata"), configs, options.Clock, options.Logger, options.HoldsFeatureLevel);
        var image = metadata.Image;
        var why = options.ClusterId is { } wanted && image.ClusterId is { Length: > 0 } known && wanted != known
            ? $"Data directory {options.DataDirectory} belongs to cluster {known}, not to {wanted}."
            : image.Brokers.Count > 0 && !image.Brokers.ContainsKey(options.NodeId)
            ? $"Data directory {options.DataDirectory} belongs to broker {string.Join(", ", image.Brokers.Keys)}, not to {options.NodeId}."
            : null;
        if (why is not null)
        {
            metadata.Dispose();
            throw new BrokerStartException(why);
        }

        return metadata;
    }

    private async Task ServeAsync(CancellationToken cancel)
    {
        if (Options.IsOnlyController)
        {
            Apis.Complete(ApiList.OfController(this));
            _ = StopWhenNecessaryAsync(Cluster!);
            LogVoting(Options.Logger, Options.NodeId, Cluster!.ClusterId, string.Join(", ", EndPoints));
            return;
        }

        Metadata.Applied += new PartitionFollower(Partitions, Metadata.Configs, Metadata.IncarnationId, Options.Logger).Apply;
        Metadata.Applied += _isrCounts.Apply;
        if (Cluster is null)
        {
            var clusterId = Options.ClusterId ?? ClusterIds.New();
            var start = new ClusterCommand.StartBroker(clusterId, Registration(clusterId));
            await Metadata.ExecuteAsync(start).ConfigureAwait(false);
        }
        else
        {
            // In flush mode batch every acknowledged record is on disk, so a crash loses none.
            var keptRecords = Options.Flush == FlushMode.Batch || Partitions.WasCleanlyShutDown;
            await Cluster.RegisterAsync(Registration(Cluster.ClusterId), LogDirectoryOf(Options), keptRecords, cancel).ConfigureAwait(false);
        }

        Partitions.CompleteOpening();
        Cleaner.Start();
        Tiering.Start();
        cancel.ThrowIfCancellationRequested();

        Groups.Start();
        Transactions.Start();
        Apis.Complete(ApiList.Create(this));
        if (Cluster is null)
        {
            _listeners.Open(Options.Listeners, ListenerLimits.Of(() => Settings), cancel);
        }
        else
        {
            await Cluster.ServeAsync(Partitions, LogDirectoryOf(Options), cancel).ConfigureAwait(false);
            _ = StopWhenNecessaryAsync(Cluster);
        }

        _isServing = true;
        LogServing(Options.Logger, Options.NodeId, ClusterId, string.Join(", ", EndPoints), Metadata.Image.Topics.Count);
        WarnOfOverridden();
    }

    /// <summary>
    /// Names the properties that have no effect because, as in Apache Kafka, the settings in the cluster's metadata take precedence. The metadata has min.insync.replicas
    /// from the first start on. So when a single broker becomes a cluster of three, the cluster keeps 1, whatever the properties say.
    /// </summary>
    private void WarnOfOverridden()
    {
        var settings = Settings;
        foreach (var (name, value) in Metadata.Configs.Values)
        {
            var isComputed = !Options.Properties.ContainsKey(name) && SizeSetting.OfKafka.Any(size => size.Name == name);
            if (!isComputed && BrokerConfigs.HasEffect(name) && settings.Find(name) is { } present && present != value)
            {
                LogOverridden(Options.Logger, name, value, present);
            }
        }
    }

    private BrokerRegistration Registration(string clusterId) => new(
        clusterId,
        Options.NodeId,
        Metadata.IncarnationId,
        Guid.Empty,
        [.. (Cluster is null ? Options.Listeners : _listeners.Listeners).Select(l => new BrokerEndPoint(l.Name, l.AdvertisedHost, l.AdvertisedPort))],
        Options.Rack);

    /// <summary>
    /// Only one process may serve and vote with a node id, so the older one stops when another one has registered. A broker whose replica of the metadata has failed
    /// stops too: its heartbeats would keep partitions with it that it cannot serve.
    /// </summary>
    private async Task StopWhenNecessaryAsync(ClusterMember cluster)
    {
        var why = await cluster.UntilItMustStopAsync().ConfigureAwait(false);
        LogStops(Options.Logger, Options.NodeId, why);
        try
        {
            await StopAsync().ConfigureAwait(false);
        }
        finally
        {
            _stoppedItself.TrySetResult(why);
        }
    }

    private async Task StopOnceAsync()
    {
        await (Cluster?.LeaveAsync() ?? Task.CompletedTask).ConfigureAwait(false);
        await _listeners.CloseAsync(Drain).ConfigureAwait(false);
        await _verifier.DisposeAsync().ConfigureAwait(false);
        await InputCheck.DisposeAsync().ConfigureAwait(false);
        await Transactions.DisposeAsync().ConfigureAwait(false);
        await Shares.DisposeAsync().ConfigureAwait(false);
        Groups.Dispose();
        await Replication.DisposeAsync().ConfigureAwait(false);
        Cleaner.Dispose();
        await Tiering.DisposeAsync().ConfigureAwait(false);
        await Partitions.CloseAsync().ConfigureAwait(false);
        Wheel.Dispose();
        await (Cluster?.DisposeAsync() ?? default).ConfigureAwait(false);
        Metadata.Dispose();
        _lock.Dispose();
        if (_isServing)
        {
            LogStopped(Options.Logger, Options.NodeId, ClusterId);
        }
    }

    private void OnFailure(string log, Exception failure)
    {
        Interlocked.Increment(ref _failedLogs);
        LogFailure(Options.Logger, failure, log);
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "Property {Name} is {Value}, but has no effect: the cluster's metadata has {Present}. Change it there with kafka-configs.sh --entity-type brokers.")]
    private static partial void LogOverridden(ILogger logger, string name, string value, string present);

    [LoggerMessage(Level = LogLevel.Critical, Message = "The disk under {Log} failed: it acknowledges nothing any more until the broker is started again.")]
    private static partial void LogFailure(ILogger logger, Exception failure, string log);

    [LoggerMessage(Level = LogLevel.Information, Message = "Sized for {Size}")]
    private static partial void LogSize(ILogger logger, ProcessSize size);

    [LoggerMessage(Level = LogLevel.Critical, Message = "Broker {NodeId} stops: {Reason}")]
    private static partial void LogStops(ILogger logger, int nodeId, string reason);

    [LoggerMessage(Level = LogLevel.Information, Message = "Broker {NodeId} of cluster {ClusterId} serves on {EndPoints}, {Topics} topics.")]
    private static partial void LogServing(ILogger logger, int nodeId, string clusterId, string endPoints, int topics);

    [LoggerMessage(Level = LogLevel.Information, Message = "Controller {NodeId} of cluster {ClusterId} runs on {EndPoints}.")]
    private static partial void LogVoting(ILogger logger, int nodeId, string clusterId, string endPoints);

    [LoggerMessage(Level = LogLevel.Information, Message = "Broker {NodeId} of cluster {ClusterId} has stopped.")]
    private static partial void LogStopped(ILogger logger, int nodeId, string clusterId);
}

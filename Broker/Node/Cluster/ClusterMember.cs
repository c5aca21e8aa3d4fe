using Broker.Core.Configs;
using Broker.Core.Controllers;
using Broker.Core.Metadata;
using Broker.Node.Apis;
using Broker.Node.Metadata;
using Broker.Node.Partitions;
using Hosting;
using Hosting.Durability;
using Hosting.Ledgers;
using Microsoft.Extensions.Logging;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Broker.Node.Cluster;

using Host = LedgerHost<ClusterCommand, ClusterRecord, ClusterReply, ClusterImage>;

/// <summary>
/// A broker's membership in a cluster of several: its replica of the metadata log, its controller, and its registration. Owned by the node. Call order: open,
/// serve <see cref="Apis"/>, join, register, serve clients, leave, dispose.
/// </summary>
internal sealed partial class ClusterMember : IAsyncDisposable
{
    private const string QuorumFolder = "quorum";
    private const string SingleFolder = "metadata";
    private const string StartTimeoutName = "initial.broker.registration.timeout.ms";
    private static readonly TimeSpan ProbeInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan AskTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan LeaveTimeout = TimeSpan.FromSeconds(5);

    private readonly BrokerOptions _options;
    private readonly StaticBrokerConfigs _configs;
    private readonly BrokerConfigView _settings;
    private readonly ClusterLedger? _single;
    private readonly bool _hadMetadata;
    private readonly NodeConnections _connections;
    private readonly QuorumPeers _peers;
    private readonly IReadOnlyList<NodeAddress> _others;
    private readonly CancellationTokenSource _leaving = new();
    private volatile Host? _host;
    private volatile QuorumMetadataStore? _store;
    private volatile Controller? _controller;
    private Task _reporting = Task.CompletedTask;
    private BrokerLifecycle? _lifecycle;
    private string? _waitsFor;

    private ClusterMember(BrokerOptions options, StaticBrokerConfigs configs, string clusterId, ClusterLedger? single)
    {
        (_options, _configs, _single, ClusterId) = (options, configs, single, clusterId);
        _settings = new BrokerConfigView(configs, ClusterImage.Empty);
        _hadMetadata = LedgerFolder.HasState(Path.Combine(options.DataDirectory, QuorumFolder));
        _others = [.. options.Controllers.Where(c => c.NodeId != options.NodeId)];
        _connections = new NodeConnections($"broker-{options.NodeId}", Find);
        _peers = new QuorumPeers(clusterId, options, _connections);
    }

    /// <summary>The id by which the nodes recognise each other. Clients see the same one, but see <see cref="BrokerOptions.KeepsEarlierClusterId"/>.</summary>
    public string ClusterId { get; }

    public int NodeId => _options.NodeId;

    /// <summary>The replica of the metadata log; null before the broker has joined.</summary>
    public Host? Host => _host;

    /// <summary>The metadata; null before the broker has joined.</summary>
    public QuorumMetadataStore? Store => _store;

    /// <summary>The broker's settings as of now; before the broker has joined, those that it was started with.</summary>
    public BrokerConfigView Settings => _store?.Settings ?? _settings;

    /// <summary>This broker's controller, active while the broker leads the metadata log; null before the broker has joined.</summary>
    public Controller? Controller => _controller;

    /// <inheritdoc cref="BrokerLifecycle.HasController"/>
    public bool HasController => _lifecycle?.HasController != false;

    /// <summary>Whether this broker has metadata of the cluster. If any controller has, no broker may form the cluster again.</summary>
    public bool HasMetadata => _single is not null || (_host is { } host ? host.Status.Voters.Count > 0 : _hadMetadata);

    /// <summary>The APIs that other brokers need before this one serves clients.</summary>
    public IReadOnlyList<IApi> Apis => [new ClusterPeerApi(this), new ForwardCommandApi(this), new BrokerHeartbeatApi(this)];

    /// <summary>
    /// Why a node cannot belong to this cluster, judging by the settings that it was started with; null if it can. A node with another list of controllers could
    /// form a second quorum, and one of another region would give producers ids that are in use there.
    /// </summary>
    public string? WhyRefused(ClusterPeerRequest sender)
    {
        if (sender.RegionSlot >= 0 && sender.RegionSlot != _options.RegionSlot)
        {
            return $"Broker {NodeId} belongs to another region than the sender (region numbers {_options.RegionSlot} and {sender.RegionSlot}).";
        }

        return sender.Controllers.Count == 0 || sender.Controllers.SequenceEqual(_peers.Controllers)
            ? null
            : $"Broker {NodeId} has the controllers {string.Join(", ", _peers.Controllers)}, and the sender has {string.Join(", ", sender.Controllers)}: start all with the same list.";
    }

    /// <summary>
    /// Checks that the data directory belongs to this broker, or assigns a new directory to it. Keeps the topics and records of a directory that a single
    /// broker used before. Throws <see cref="BrokerStartException"/> or <see cref="IOException"/>.
    /// </summary>
    public static ClusterMember Open(BrokerOptions options, StaticBrokerConfigs configs)
    {
        var single = ReadSingle(options.DataDirectory, configs);
        var clusterId = ClusterIdentity.Claim(options.DataDirectory, options.NodeId, options.ClusterId, options.KeepsEarlierClusterId ? null : single?.Image.ClusterId);
        return new ClusterMember(options, configs, clusterId, single);
    }

    /// <summary>The cluster that a directory belongs to; null for a new one.</summary>
    public static string? ClusterIdOf(string directory)
        => ClusterIdentity.Exists(directory) ? ClusterIdentity.ClusterIdOf(directory) : ReadSingle(directory, StaticBrokerConfigs.Default)?.Image.ClusterId;

    /// <summary>
    /// Joins the quorum of the metadata log, or forms it with the other controllers. Completes when this broker has the committed metadata. Throws
    /// <see cref="BrokerStartException"/> if that takes longer than <see cref="WaitLimit"/>.
    /// </summary>
    public async Task<MetadataStore> JoinAsync(CancellationToken cancel)
    {
        using var late = new CancellationTokenSource(WaitLimit ?? Timeout.InfiniteTimeSpan, _options.Clock.Provider);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancel, late.Token);
        try
        {
            var folder = Path.Combine(_options.DataDirectory, QuorumFolder);
            var forms = !_hadMetadata && await MustFormAsync(limit.Token).ConfigureAwait(false);
            var ledger = _single is not null && forms ? _single : new ClusterLedger(_configs);
            ledger.StopAllFor(NodeId);
            var self = _options.Controllers.FirstOrDefault(c => c.NodeId == NodeId);
            var host = LedgerHost<ClusterCommand, ClusterRecord, ClusterReply, ClusterImage>.Open(
                new LedgerOptions
                {
                    Folder = folder,
                    Name = "cluster metadata",
                    NodeId = NodeId,
                    Endpoint = self is null ? "" : $"{self.Host}:{self.Port}",
                    Forms = forms,

                    // The broker may have waited in vain for the cluster before. Its replica from then is empty.
                    ReplacesOldLogAt = forms && LedgerFolder.Exists(folder) ? 1 : null,
                    Raft = new Consensus.RaftSettings
                    {
                        Contacts = [.. _others.Select(o => (o.NodeId, $"{o.Host}:{o.Port}"))],
                        RaisesLevel = !_options.HoldsFeatureLevel,

                        // Metadata on the disk may be an older copy.
                        StartWait = !_hadMetadata ? default : SessionTimeout < StartTimeout / 2 ? SessionTimeout : StartTimeout / 2,
                        MinEpoch = _hadMetadata ? ClusterFormation.MinEpochAt(_options.Clock.WallMs) : 0,
                    },
                },
                ledger,
                new ClusterLedgerCodec(_configs),
                _peers,
                _options.Clock,
                _options.Logger);
            _host = host;
            SetSingleAside();
            _store = new QuorumMetadataStore(host, _connections, ClusterId, _options.Controllers.Count, _configs, _options.Clock, _options.Logger);
            _controller = new Controller(host, _store, _options.Controllers, SessionTimeout, _options.Clock, _options.Logger);
            await UntilReadyAsync(host, limit.Token).ConfigureAwait(false);
            return host.Status.Leader is { } leader && leader.Key.Id == NodeId && leader.Key != host.Key
                ? throw new BrokerStartException($"Another broker with node id {NodeId} is alive. Give each broker a node id of its own.")
                : _store;
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            throw new BrokerStartException(
                $"No quorum for the cluster's metadata after {StartTimeout.TotalSeconds:0} s: a majority of the controllers {string.Join(", ", _options.Controllers)} has to run. "
                + _peers.Refusals);
        }
        catch (Consensus.LeaderLacksEntriesException e)
        {
            throw new BrokerStartException(CannotFollow(e), e);
        }
    }

    /// <summary>Registers the broker, which stays fenced. When this completes, the metadata image has the registration.</summary>
    public async Task RegisterAsync(BrokerRegistration registration, string logDirectory, bool keptRecords, CancellationToken cancel)
    {
        var directoryId = LogDirectoryId.Claim(_options.DataDirectory, logDirectory, _host!.Key.Directory, out var isLost);
        registration = registration with { Stamp = DiskReports.ReadStamp(logDirectory) };
        if (isLost || registration.Stamp.IsBehind(_host.Image.Stamps.GetValueOrDefault(NodeId)))
        {
            LogLost(_options.Logger, logDirectory);
        }

        _lifecycle = new BrokerLifecycle(
            _store!,
            _connections,
            _controller!,
            registration with { ClusterId = _options.KeepsEarlierClusterId && _host.Image.ClusterId is { Length: > 0 } earlier ? earlier : ClusterId, DirectoryId = directoryId },
            keptRecords,
            _settings,
            _options.Clock,
            _options.Logger);
        _store!.ControllerChanged += _lifecycle.SendHeartbeatNow;
        await _lifecycle.RegisterAsync(StartTimeout, waitsForController: WaitLimit is null, cancel).ConfigureAwait(false);
    }

    /// <summary>
    /// Completes with a readable reason when this process must stop: another process has registered with its node id, or its replica of the metadata log has
    /// stopped because of an error. Without that replica, a broker does not learn which partitions it leads, and its controller cannot vote.
    /// </summary>
    public async Task<string> UntilItMustStopAsync()
    {
        if (_lifecycle is { } lifecycle && await Task.WhenAny(lifecycle.Replaced, _host!.Failed).ConfigureAwait(false) == lifecycle.Replaced)
        {
            return await lifecycle.Replaced.ConfigureAwait(false);
        }

        var failure = await _host!.Failed.ConfigureAwait(false);
        return failure is Consensus.LeaderLacksEntriesException
            ? CannotFollow(failure)
            : $"the broker's replica of the cluster's metadata has stopped; start the broker again: {failure.Message}";
    }

    /// <summary>
    /// Stamps the disk, and then tells the controller that the broker can serve clients. Completes when the controller has unfenced it.
    /// Throws <see cref="BrokerStartException"/> if this process must stop before that (<see cref="UntilItMustStopAsync"/>).
    /// </summary>
    public async Task ServeAsync(PartitionTable partitions, string logDirectory, CancellationToken cancel)
    {
        var reports = new DiskReports(_store!, partitions, logDirectory);
        await reports.ReportAsync(cancel).ConfigureAwait(false);
        _reporting = reports.RunAsync(_options.Clock, _leaving.Token);
        var (serving, stopping) = (_lifecycle!.ServeAsync(cancel), UntilItMustStopAsync());
        if (await Task.WhenAny(serving, stopping).ConfigureAwait(false) == stopping)
        {
            throw new BrokerStartException(await stopping.ConfigureAwait(false));
        }

        await serving.ConfigureAwait(false);
    }

    /// <summary>Sends a request to the broker that leads the metadata log. Throws <see cref="IOException"/> when it cannot be reached.</summary>
    public Task<TResponse> AskControllerAsync<TRequest, TResponse>(TRequest request, short version, CancellationToken cancel)
        where TRequest : IWireMessage<TRequest>, new()
        where TResponse : IWireMessage<TResponse>, new() => AskAsync<TRequest, TResponse>(_store!.ControllerId, request, version, cancel);

    /// <summary>Sends a request to another broker. Throws <see cref="IOException"/> or <see cref="OperationCanceledException"/> when it does not answer.</summary>
    public async Task<TResponse> AskAsync<TRequest, TResponse>(int nodeId, TRequest request, short version, CancellationToken cancel)
        where TRequest : IWireMessage<TRequest>, new()
        where TResponse : IWireMessage<TResponse>, new()
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        limit.CancelAfter(AskTimeout);
        using var reply = await _connections.CallAsync<TRequest, TResponse>(nodeId, ConnectionUse.Commands, request, version, limit.Token).ConfigureAwait(false);
        return reply.Message;
    }

    /// <summary>Hands the broker's partitions over to other brokers, within a time limit, and stops its controller. Call this before the listeners close.</summary>
    public async Task LeaveAsync()
    {
        await (_lifecycle?.LeaveAsync(LeaveTimeout) ?? Task.CompletedTask).ConfigureAwait(false);
        await _leaving.CancelAsync().ConfigureAwait(false);
        await _reporting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // The node may lead the metadata log until it is disposed. Without listeners it hears no heartbeats, so its controller would fence the healthy brokers.
        _controller?.Dispose();
    }

    public async ValueTask DisposeAsync()
    {
        _leaving.Dispose();
        _lifecycle?.Dispose();
        _controller?.Dispose();
        if (_store is { } store)
        {
            store.Dispose();
        }
        else
        {
            _host?.Dispose();
        }

        await _connections.DisposeAsync().ConfigureAwait(false);
    }

    private TimeSpan StartTimeout => _settings.Milliseconds(StartTimeoutName);

    /// <summary>
    /// How long the broker waits for the other controllers; null: until it is stopped, unless the operator has set a limit. Machines and pods start in any order, and a restart
    /// would only begin the same wait again.
    /// </summary>
    private TimeSpan? WaitLimit => _configs.Values.ContainsKey(StartTimeoutName) ? StartTimeout : null;

    private TimeSpan SessionTimeout => _settings.Milliseconds("broker.session.timeout.ms");

    private string CannotFollow(Exception failure) =>
        $"This broker's replica of the cluster's metadata cannot follow the other controllers ({failure.Message}). "
        + "That happens if most of them have old disks, or if one has and another was down. "
        + $"Keep {_options.DataDirectory}: it may have the only copy of newer topics and records. To bring them back, stop all brokers, move the data directories of those with "
        + $"old disks aside, rename the folder `{QuorumFolder}` in this one to `{SingleFolder}`, and start all. "
        + "See \"Most brokers have old disks\" in docs/runbooks/old-disks.md.";

    private static bool HasLog(string folder) => Directory.Exists(folder) && Directory.EnumerateFiles(folder, "*.log").Any();

    /// <summary>
    /// The metadata from which this broker forms a quorum: that of a single broker, or a replica of an earlier quorum that an operator has put in its place. Null if there is
    /// none, or if the quorum already has it.
    /// </summary>
    private static ClusterLedger? ReadSingle(string directory, StaticBrokerConfigs configs) =>
        HasLog(Path.Combine(directory, QuorumFolder)) ? null : SingleBrokerMetadata.Read(Path.Combine(directory, SingleFolder), configs);

    /// <summary>Renames the single broker's metadata log: the quorum has its content now, and the old log is never read again.</summary>
    private void SetSingleAside()
    {
        var folder = Path.Combine(_options.DataDirectory, SingleFolder);
        if (Directory.Exists(folder))
        {
            var aside = $"{folder}-before-cluster";
            Directory.Move(folder, Directory.Exists(aside) ? $"{aside}-{Guid.NewGuid():N}" : aside);
            Disk.SyncDirectory(_options.DataDirectory);
        }
    }

    /// <summary>A broker's address: from the options, else from its registration.</summary>
    private NodeAddress? Find(int nodeId)
    {
        if (_options.Controllers.FirstOrDefault(c => c.NodeId == nodeId) is { } configured)
        {
            return configured;
        }

        return _store?.Image.Brokers.GetValueOrDefault(nodeId)?.EndPointFor(null) is { } endPoint ? new NodeAddress(nodeId, endPoint.Host, endPoint.Port) : null;
    }

    /// <summary>Asks the other controllers until <see cref="ClusterFormation"/> knows whether this broker forms the quorum.</summary>
    private async Task<bool> MustFormAsync(CancellationToken cancel)
    {
        while (true)
        {
            var answers = await ProbeAsync(cancel).ConfigureAwait(false);
            var step = ClusterFormation.Next(NodeId, _single is not null, _peers.Controllers, answers);
            if (step == FormationStep.Refuse)
            {
                throw new BrokerStartException(
                    $"Broker {answers.First(static answer => answer.Value).Key} has metadata of cluster {ClusterId}, and {_options.DataDirectory} has that of a single broker "
                    + "or of an earlier quorum. The cluster can use only one of them: move the other broker's data directory aside, keep it, and start that broker with an empty one.");
            }

            if (step != FormationStep.Wait)
            {
                return step == FormationStep.Form;
            }

            NoteWait("A new cluster starts once all its controllers run", _others.Where(other => !answers.ContainsKey(other.NodeId)));
            await Task.Delay(ProbeInterval, _options.Clock.Provider, cancel).ConfigureAwait(false);
        }
    }

    /// <summary>Whether the other controllers that answer have metadata, up to the first that has. Throws <see cref="BrokerStartException"/> if one refuses this broker.</summary>
    private async Task<Dictionary<int, bool>> ProbeAsync(CancellationToken cancel)
    {
        var answers = new Dictionary<int, bool>();
        foreach (var other in _others.TakeWhile(_ => !answers.ContainsValue(true)))
        {
            if (await ProbeAsync(other, cancel).ConfigureAwait(false) is var (hasMetadata, refusal))
            {
                answers[other.NodeId] = refusal is null ? hasMetadata : throw new BrokerStartException($"Broker {other} refuses this broker: {refusal}");
            }
        }

        return answers;
    }

    /// <summary>Returns null if the controller does not answer.</summary>
    private async Task<(bool HasMetadata, string? Refusal)?> ProbeAsync(NodeAddress other, CancellationToken cancel)
    {
        // A frozen process accepts connections and does not answer.
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        limit.CancelAfter(ProbeTimeout);
        try
        {
            return await _peers.ProbeAsync(other.NodeId, limit.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException || (e is OperationCanceledException && !cancel.IsCancellationRequested))
        {
            return null;
        }
    }

    /// <summary>Waits until the replica has the committed metadata, and meanwhile logs which controllers are missing.</summary>
    private async Task UntilReadyAsync(Host host, CancellationToken cancel)
    {
        while (await Task.WhenAny(host.Ready, Task.Delay(ProbeTimeout, _options.Clock.Provider, cancel)).ConfigureAwait(false) != host.Ready)
        {
            cancel.ThrowIfCancellationRequested();
            var probes = Task.WhenAll(_others.Select(other => ProbeAsync(other, cancel)));
            if (await Task.WhenAny(host.Ready, probes).ConfigureAwait(false) == probes)
            {
                var answers = await probes.ConfigureAwait(false);
                NoteWait("The broker waits for a majority of the controllers, or for all of them if the cluster is new", _others.Where((_, i) => answers[i] is not (_, null)));
            }
        }

        await host.Ready.ConfigureAwait(false);
    }

    /// <summary>Logs for which controllers the broker waits, if that has changed.</summary>
    private void NoteWait(string rule, IEnumerable<NodeAddress> missing)
    {
        var names = string.Join(", ", missing);
        var reason = $"{rule}. Missing: {names}. {_peers.Refusals}".TrimEnd();
        if (names.Length > 0 && reason != _waitsFor)
        {
            LogWaits(_options.Logger, _waitsFor = reason);
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The logs in {Folder} are gone or old, or their disk is not mounted. The broker copies them from other brokers.")]
    private static partial void LogLost(ILogger logger, string folder);

    [LoggerMessage(Level = LogLevel.Information, Message = "{Reason}")]
    private static partial void LogWaits(ILogger logger, string reason);
}

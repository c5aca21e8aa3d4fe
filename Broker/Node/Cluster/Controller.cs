using System.Net.Sockets;
using Broker.Core.Controllers;
using Broker.Core.Metadata;
using Consensus;
using Hosting;
using Hosting.Ledgers;
using Kernel.Machines;
using Microsoft.Extensions.Logging;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Broker.Node.Cluster;

/// <summary>
/// Runs a node's <see cref="ControllerMachine"/>, and makes the configured controllers the voters of the quorum. A step only reads and writes memory, under a lock of
/// its own, so no slow command or disk can make a healthy broker look dead.
/// </summary>
internal sealed partial class Controller : IDisposable
{
    /// <summary>A machine that is switched off or cut off does not refuse a connection.</summary>
    private static readonly TimeSpan ProbeLimit = TimeSpan.FromMilliseconds(500);

    private readonly Lock _gate = new();
    private readonly LedgerHost<ClusterCommand, ClusterRecord, ClusterReply, ClusterImage> _host;
    private readonly QuorumMetadataStore _store;
    private readonly Dictionary<int, string> _voters;
    private readonly TimeSpan _sessionTimeout;
    private readonly Clock _clock;
    private readonly ILogger _logger;
    private readonly ITimer _timer;

    // Guarded by the lock:
    private readonly ControllerMachine _machine;
    private bool _isChangingVoters;
    private bool _isClosed;

    public Controller(
        LedgerHost<ClusterCommand, ClusterRecord, ClusterReply, ClusterImage> host,
        QuorumMetadataStore store,
        IReadOnlyList<NodeAddress> voters,
        TimeSpan sessionTimeout,
        Clock clock,
        ILogger logger)
    {
        (_host, _store, _sessionTimeout, _clock, _logger) = (host, store, sessionTimeout, clock, logger);
        _voters = voters.ToDictionary(static v => v.NodeId, static v => $"{v.Host}:{v.Port}");
        _machine = new ControllerMachine(sessionTimeout);
        Elections = new(clock.Monotonic);
        store.Complete = Complete;
        _timer = clock.Provider.CreateTimer(static controller => ((Controller)controller!).Tick(), this, TimeSpan.Zero, ControllerMachine.Interval);
    }

    /// <summary>How long the elections of this controller have taken.</summary>
    public ElectionTimes Elections { get; }

    /// <summary>Answers a heartbeat, without waiting for anything.</summary>
    /// <param name="closed">Cancelled when the connection that carried the heartbeat closes.</param>
    public BrokerHeartbeatResponse Hear(BrokerHeartbeatRequest heartbeat, CancellationToken closed)
    {
        var response = Step(new ControllerInput.Heartbeat(_store.Image, heartbeat, closed)) is [.., ControllerEffect.Answer answer]
            ? answer.Response
            : new BrokerHeartbeatResponse { ErrorCode = (short)ErrorCode.NotController };
        if (response.ErrorCode == 0)
        {
            Elections.NoteHeartbeat(heartbeat.BrokerId, _clock.Monotonic);
        }

        return response;
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _isClosed = true;
        }

        _timer.Dispose();
    }

    private ClusterCommand Complete(ClusterCommand command)
    {
        lock (_gate)
        {
            return _machine.Complete(command, _clock.Now);
        }
    }

    private void Tick()
    {
        var (status, settings) = (_host.Status, _store.Settings);
        var (leaderId, isLeader) = (status.Leader?.Key.Id ?? -1, status.Role == RaftRole.Leader);
        _store.NoteController(leaderId);
        long? balanceSeconds = settings.Bool("auto.leader.rebalance.enable") ? settings.Long("leader.imbalance.check.interval.seconds") : null;
        int[]? upgraded = status.Level < FeatureRules.FeaturesLevel
            ? null
            : [status.NodeId, .. status.Replicas.Where(static r => r.Level >= FeatureRules.FeaturesLevel).Select(static r => r.NodeId)];
        Step(new ControllerInput.Tick(_store.Image, leaderId, isLeader, balanceSeconds, upgraded));
        if (isLeader)
        {
            KeepVoters(status);
        }
        else if (leaderId >= 0)
        {
            Elections.NoteOtherController(_clock.Monotonic);
        }
    }

    /// <summary>Steps the machine and begins its effects. Returns them; none if the controller is closed.</summary>
    private IReadOnlyList<ControllerEffect> Step(ControllerInput input)
    {
        var outbox = new Outbox<ControllerEffect>();
        lock (_gate)
        {
            if (!_isClosed)
            {
                _machine.Step(input, _clock.Now, outbox);
            }
        }

        foreach (var effect in outbox.Effects)
        {
            if (effect is ControllerEffect.Decide decide)
            {
                Decide(decide.Command);
            }
            else if (effect is ControllerEffect.Watch { Connection: CancellationToken closed } watch)
            {
                closed.UnsafeRegister(_ => Step(new ControllerInput.Disconnected(watch.NodeId, watch.Connection)), null);
            }
            else if (effect is ControllerEffect.Probe probe)
            {
                _ = ProbeAsync(probe);
            }
        }

        return outbox.Effects;
    }

    private async Task ProbeAsync(ControllerEffect.Probe probe)
    {
        if (_store.Image.Brokers.GetValueOrDefault(probe.NodeId)?.EndPointFor(null) is not { } address)
        {
            return;
        }

        using var late = new CancellationTokenSource(ProbeLimit, _clock.Provider);
        try
        {
            using var socket = await HostNames.ConnectAsync(address.Host, address.Port, late.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            Step(new ControllerInput.Unreachable(probe.NodeId, probe.BrokerEpoch));
        }
    }

    private async void Decide(ClusterCommand command)
    {
        var change = command as ClusterCommand.ChangeBroker;
        try
        {
            Instant? leaderLostAt = null;
            if (change is { Change: BrokerChange.Fence })
            {
                LogSilent(_logger, change.NodeId);
                var leads = _store.Image.Topics.Values.Any(topic => topic.Partitions.Any(partition => partition.Leader == change.NodeId));
                leaderLostAt = leads ? Elections.LastSignOf(change.NodeId) : null;
            }

            if ((await _store.DecideAsync(command, default).ConfigureAwait(false)).Error == LedgerError.None && change is not null)
            {
                LogChanged(_logger, change.NodeId, change.Change);
                if (leaderLostAt is { } lost)
                {
                    Elections.Add(_clock.Monotonic - lost);
                }
            }
        }
        catch (Exception e) when (change is not null)
        {
            LogFailed(_logger, e, change.NodeId);
        }
        catch (Exception e)
        {
            LogNotDecided(_logger, e, command.GetType().Name);
        }
        finally
        {
            Step(new ControllerInput.Decided(command));
        }
    }

    /// <summary>Makes the configured controllers the voters of the metadata log, one change at a time.</summary>
    private async void KeepVoters(LedgerStatus status)
    {
        var change = VoterChange.Next(status, _voters, _sessionTimeout, VoterChange.FormerVoterLimit);
        lock (_gate)
        {
            if (change is null || _isChangingVoters || _isClosed)
            {
                return;
            }

            _isChangingVoters = true;
        }

        var nodeId = change.Voter.Key.Id;
        try
        {
            if (await _host.ChangeVoterAsync(change).ConfigureAwait(false) is null)
            {
                LogVoter(_logger, nodeId, change.Reason switch
                {
                    VoterChangeReason.IsFormer => "does not run and is not one of the configured controllers: its vote is removed",
                    VoterChangeReason.LostItsDisk => "has lost its metadata log and joins again",
                    _ => "is now a voter of the metadata quorum",
                });
            }
        }
        catch (Exception e)
        {
            // The next check tries again.
            LogFailed(_logger, e, nodeId);
        }
        finally
        {
            lock (_gate)
            {
                _isChangingVoters = false;
            }
        }
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "Broker {NodeId} has stopped sending heartbeats: other brokers take over its partitions.")]
    private static partial void LogSilent(ILogger logger, int nodeId);

    [LoggerMessage(Level = LogLevel.Information, Message = "Broker {NodeId}: {Change} is committed.")]
    private static partial void LogChanged(ILogger logger, int nodeId, BrokerChange change);

    [LoggerMessage(Level = LogLevel.Information, Message = "Broker {NodeId} {Change}.")]
    private static partial void LogVoter(ILogger logger, int nodeId, string change);

    [LoggerMessage(Level = LogLevel.Warning, Message = "A change of broker {NodeId} was not committed; the controller tries again.")]
    private static partial void LogFailed(ILogger logger, Exception failure, int nodeId);

    [LoggerMessage(Level = LogLevel.Warning, Message = "The command {Command} was not committed; the controller tries again later.")]
    private static partial void LogNotDecided(ILogger logger, Exception failure, string command);
}

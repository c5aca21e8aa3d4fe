using Broker.Core.Metadata;
using Kernel;
using Kernel.Machines;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Broker.Core.Controllers;

/// <summary>
/// The controller's decisions besides those of the ledger: it answers the brokers' heartbeats, fences brokers whose heartbeats stop, unfences those that have caught
/// up, lets stopping brokers go, moves leadership back to the preferred leaders, and finalizes features after an upgrade. Every node has one; it acts only while its
/// node leads the metadata log.
/// </summary>
/// <param name="sessionTimeout">broker.session.timeout.ms.</param>
public sealed class ControllerMachine(TimeSpan sessionTimeout) : IReactor<ControllerInput, ControllerEffect>
{
    /// <summary>The time between two <see cref="ControllerInput.Tick"/>s.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// A broker has probably failed if its connection has closed, or if it was the controller until now. Otherwise its next heartbeat
    /// usually comes within this time, and no probe is needed.
    /// </summary>
    private static readonly TimeSpan ProbeAfter = TimeSpan.FromMilliseconds(300);

    private readonly Dictionary<int, LastHeartbeat> _heartbeats = [];
    private readonly SortedDictionary<int, BrokerLogs> _logs = [];

    // The registrations for which a change is under way.
    private readonly HashSet<(int NodeId, long BrokerEpoch)> _changing = [];
    private readonly FormerControllers _former = new(sessionTimeout);
    private BrokerSessions _sessions = new(sessionTimeout, ProbeAfter);
    private bool _leads;
    private bool _isFinalizing;
    private Instant _balancedAt;

    /// <inheritdoc />
    public Instant? Deadline { get; private set; }

    /// <inheritdoc />
    public void Step(ControllerInput input, Now now, Outbox<ControllerEffect> outbox)
    {
        switch (input)
        {
            case ControllerInput.Tick tick:
                Check(tick, now.Monotonic, outbox);
                break;
            case ControllerInput.Heartbeat heartbeat:
                outbox.Add(new ControllerEffect.Answer(Hear(heartbeat, now.Monotonic, outbox)));
                break;
            case ControllerInput.Disconnected closed when _heartbeats.GetValueOrDefault(closed.NodeId) is { } last && last.Connection.Equals(closed.Connection):
                _sessions.Disconnected(closed.NodeId, last.BrokerEpoch, now.Monotonic);
                break;
            case ControllerInput.Unreachable gone:
                _sessions.Unreachable(gone.NodeId, gone.BrokerEpoch, now.Monotonic);
                break;
            case ControllerInput.Decided { Command: ClusterCommand.ChangeBroker change }:
                _changing.Remove((change.NodeId, change.BrokerEpoch));
                break;
            case ControllerInput.Decided { Command: ClusterCommand.FinalizeFeatures }:
                _isFinalizing = false;
                break;
            case ControllerInput.Disconnected or ControllerInput.Decided:
                break;
            default:
                throw new InvariantBrokenException($"unknown input {input.GetType().Name}");
        }
    }

    /// <summary>Adds to a command what only the controller knows, before the ledger decides it. Remembers reported logs.</summary>
    public ClusterCommand Complete(ClusterCommand command, Now now)
    {
        if (command is ClusterCommand.ElectLongestLogs { Reports: [var report] })
        {
            _logs[report.NodeId] = report;
            return new ClusterCommand.ElectLongestLogs([.. _logs.Values]);
        }

        return command is ClusterCommand.RegisterBroker register
            ? register with { IsOtherAlive = _sessions.IsAlive(register.Broker.NodeId, now.Monotonic) }
            : command;
    }

    private BrokerHeartbeatResponse Hear(ControllerInput.Heartbeat input, Instant now, Outbox<ControllerEffect> outbox)
    {
        var (image, heartbeat, connection) = input;
        if (!_leads)
        {
            return new() { ErrorCode = (short)ErrorCode.NotController };
        }

        if (image.Brokers.GetValueOrDefault(heartbeat.BrokerId) is not { } broker || broker.BrokerEpoch != heartbeat.BrokerEpoch)
        {
            return new() { ErrorCode = (short)ErrorCode.StaleBrokerEpoch };
        }

        _sessions.Touch(broker.NodeId, broker.BrokerEpoch, now);
        var last = _heartbeats.GetValueOrDefault(broker.NodeId);
        if (last is null || last.BrokerEpoch != broker.BrokerEpoch || !last.Connection.Equals(connection))
        {
            _heartbeats[broker.NodeId] = last = new LastHeartbeat(broker.BrokerEpoch, connection);
            outbox.Add(new ControllerEffect.Watch(broker.NodeId, connection));
        }

        last.MetadataVersion = heartbeat.CurrentMetadataOffset;
        var isCaughtUp = heartbeat.CurrentMetadataOffset > broker.BrokerEpoch;
        if (heartbeat.WantShutDown && !broker.IsShuttingDown)
        {
            Change(broker, BrokerChange.ShutDown, outbox);
        }
        else if (broker.IsFenced && isCaughtUp && !heartbeat.WantFence)
        {
            Change(broker, BrokerChange.Unfence, outbox);
        }

        return new()
        {
            IsCaughtUp = isCaughtUp,
            IsFenced = broker.IsFenced,
            ShouldShutDown = heartbeat.WantShutDown && broker.IsShuttingDown && IsReleased(image, broker.NodeId, last),
        };
    }

    /// <summary>Whether a stopping broker leads no partition, and every active broker knows this, so that none of them sends clients to it.</summary>
    private bool IsReleased(ClusterImage image, int nodeId, LastHeartbeat last)
    {
        // Later versions do not matter. If the metadata changes often, the other brokers never all have the current one.
        var leadsAny = image.Topics.Values.Any(topic => topic.Partitions.Any(partition => partition.Leader == nodeId));
        last.LeadsNothingSince = leadsAny ? null : last.LeadsNothingSince ?? image.Version;
        return last.LeadsNothingSince is { } version
            && image.Brokers.Values.Where(static broker => broker.IsActive).All(broker => _heartbeats.GetValueOrDefault(broker.NodeId)?.MetadataVersion >= version);
    }

    private void Check(ControllerInput.Tick tick, Instant now, Outbox<ControllerEffect> outbox)
    {
        var brokers = tick.Image.Brokers;
        Deadline = now + Interval;
        _former.Note(tick.LeaderId, nodeId => brokers.GetValueOrDefault(nodeId) is { IsFenced: false }, now);
        if (tick.IsLeader != _leads)
        {
            // A new controller has received no heartbeat yet, so every broker gets a full session.
            (_leads, _sessions, _balancedAt) = (tick.IsLeader, new BrokerSessions(sessionTimeout, ProbeAfter), now);
            _heartbeats.Clear();
            _changing.Clear();
        }

        if (!_leads)
        {
            return;
        }

        foreach (var broker in brokers.Values.Where(static broker => !broker.IsFenced))
        {
            _sessions.Expect(broker.NodeId, broker.BrokerEpoch, now, isSuspect: _former.Contains(broker.NodeId));
        }

        foreach (var (nodeId, epoch) in _sessions.TakeProbes(now))
        {
            outbox.Add(new ControllerEffect.Probe(nodeId, epoch));
        }

        foreach (var (nodeId, epoch) in _sessions.Check(now, Interval))
        {
            if (brokers.GetValueOrDefault(nodeId) is { IsFenced: false } broker && broker.BrokerEpoch == epoch)
            {
                Change(broker, BrokerChange.Fence, outbox);
            }
            else
            {
                _sessions.Remove(nodeId, epoch);
            }
        }

        // A fenced broker does not hold the features back. It has no part in any ISR, and the quorum refuses it if it returns with an older version.
        if (!_isFinalizing && tick.Upgraded is { } upgraded && !brokers.IsEmpty && FeatureRules.Missing(tick.Image).Count > 0
            && brokers.Values.All(broker => broker.IsFenced || upgraded.Contains(broker.NodeId)))
        {
            _isFinalizing = true;
            outbox.Add(new ControllerEffect.Decide(new ClusterCommand.FinalizeFeatures()));
        }

        // After a broker's restart, other brokers lead its partitions.
        if ((now - _balancedAt).TotalSeconds >= tick.BalanceSeconds)
        {
            _balancedAt = now;
            outbox.Add(new ControllerEffect.Decide(new ClusterCommand.ElectLeaders(ElectionKind.Preferred, null)));
        }
    }

    /// <summary>One change per broker at a time. If it fails, the next heartbeat or check asks again.</summary>
    private void Change(BrokerImage broker, BrokerChange change, Outbox<ControllerEffect> outbox)
    {
        if (_changing.Add((broker.NodeId, broker.BrokerEpoch)))
        {
            outbox.Add(new ControllerEffect.Decide(new ClusterCommand.ChangeBroker(broker.NodeId, broker.BrokerEpoch, change)));
        }
    }

    private sealed class LastHeartbeat(long brokerEpoch, object connection)
    {
        public long BrokerEpoch { get; } = brokerEpoch;

        public object Connection { get; } = connection;

        public long MetadataVersion { get; set; }

        /// <summary>The first version of the metadata in which the stopping broker was seen to lead no partition; null while it leads any.</summary>
        public long? LeadsNothingSince { get; set; }
    }
}

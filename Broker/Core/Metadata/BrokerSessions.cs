using Kernel.Machines;

namespace Broker.Core.Metadata;

/// <summary>
/// When the controller last heard from each broker. Kept in memory only: a new controller gives every broker a full session. The controller calls this under
/// its lock; all calls are fast, so they do not delay heartbeats.
/// </summary>
/// <param name="timeout">broker.session.timeout.ms: the controller fences a broker that sends no heartbeat for this long.</param>
/// <param name="probeAfter">
/// How long a broker that has probably failed may be silent before the controller tries to connect to it. The kernel accepts connections
/// for a process however slow it is. So a killed process is found much sooner than the session ends, and a slow one keeps its session.
/// </param>
internal sealed class BrokerSessions(TimeSpan timeout, TimeSpan probeAfter)
{
    private readonly Dictionary<int, Session> _sessions = [];
    private Instant? _lastCheck;

    /// <summary>Starts a new session: a heartbeat or a registration with this epoch arrived.</summary>
    public void Touch(int nodeId, long brokerEpoch, Instant now)
    {
        if (_sessions.GetValueOrDefault(nodeId) is not { } session || session.BrokerEpoch <= brokerEpoch)
        {
            _sessions[nodeId] = new Session(brokerEpoch, now + timeout);
        }
    }

    /// <summary>The connection that carried the broker's heartbeats for this epoch has closed.</summary>
    public void Disconnected(int nodeId, long brokerEpoch, Instant now)
    {
        if (_sessions.GetValueOrDefault(nodeId) is { } session && session.BrokerEpoch == brokerEpoch)
        {
            _sessions[nodeId] = session with { ProbeAt = now + probeAfter };
        }
    }

    /// <summary>The brokers to which the controller must try to connect now. Each is returned once.</summary>
    public IReadOnlyList<(int NodeId, long BrokerEpoch)> TakeProbes(Instant now)
    {
        var due = _sessions.Where(s => s.Value.ProbeAt is { } at && now >= at).ToList();
        due.ForEach(s => _sessions[s.Key] = s.Value with { ProbeAt = null, IsProbed = true });
        return due.ConvertAll(static s => (s.Key, s.Value.BrokerEpoch));
    }

    /// <summary>No process accepts connections at the broker's address. Ends its session, unless a heartbeat has come since.</summary>
    public void Unreachable(int nodeId, long brokerEpoch, Instant now)
    {
        if (_sessions.GetValueOrDefault(nodeId) is { IsProbed: true } session && session.BrokerEpoch == brokerEpoch && now < session.Ends)
        {
            // A pause of the controller does not extend it any more.
            _sessions[nodeId] = session with { Ends = now, Extended = timeout };
        }
    }

    /// <summary>Whether the broker's session has not ended.</summary>
    public bool IsAlive(int nodeId, Instant now) => _sessions.GetValueOrDefault(nodeId) is { } session && now <= session.Ends;

    /// <summary>Starts a session for an unfenced broker, which must now send heartbeats. A session that exists already stays as it is.</summary>
    /// <param name="isSuspect">Whether the broker has probably failed.</param>
    public void Expect(int nodeId, long brokerEpoch, Instant now, bool isSuspect = false)
    {
        if (_sessions.GetValueOrDefault(nodeId) is not { } session || session.BrokerEpoch < brokerEpoch)
        {
            _sessions[nodeId] = new Session(brokerEpoch, now + timeout) { ProbeAt = isSuspect ? now + probeAfter : null };
        }
    }

    /// <summary>The broker is fenced or removed: this registration needs no heartbeats any more.</summary>
    public void Remove(int nodeId, long brokerEpoch)
    {
        if (_sessions.GetValueOrDefault(nodeId) is { } session && session.BrokerEpoch == brokerEpoch)
        {
            _sessions.Remove(nodeId);
        }
    }

    /// <summary>
    /// The brokers whose sessions have ended. Call this every <paramref name="interval"/>. If a call comes late, this process was paused and could not receive
    /// heartbeats: all sessions are extended by the lost time. On an overloaded machine, every call comes late. So a session that was extended by the session
    /// timeout or more is extended again only after a heartbeat. Otherwise, a dead broker would keep its partitions for long.
    /// </summary>
    public IReadOnlyList<(int NodeId, long BrokerEpoch)> Check(Instant now, TimeSpan interval)
    {
        var late = _lastCheck is { } last ? now - last - interval : TimeSpan.Zero;
        _lastCheck = now;
        if (late > interval + interval)
        {
            foreach (var (id, session) in _sessions.Where(s => s.Value.Extended < timeout).ToArray())
            {
                _sessions[id] = session with { Ends = session.Ends + late, Extended = session.Extended + late };
            }
        }

        return [.. _sessions.Where(s => now > s.Value.Ends).Select(s => (s.Key, s.Value.BrokerEpoch))];
    }

    private sealed record Session(long BrokerEpoch, Instant Ends)
    {
        /// <summary>For how long the session was extended since the last heartbeat.</summary>
        public TimeSpan Extended { get; init; }

        public Instant? ProbeAt { get; init; }

        /// <summary>Whether a probe has begun since the last heartbeat.</summary>
        public bool IsProbed { get; init; }
    }
}

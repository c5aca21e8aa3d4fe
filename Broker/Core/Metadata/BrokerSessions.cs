using Kernel.Machines;

namespace Broker.Core.Metadata;

/// <summary>
/// When the controller last heard from each broker. Kept in memory only: a new controller gives every broker a full session. The controller calls this under
/// its lock; all calls are fast, so they do not delay heartbeats.
/// </summary>
/// <param name="timeout">broker.session.timeout.ms: the controller fences a broker that sends no heartbeat for this long.</param>
/// <param name="graceAfterDisconnect">
/// How long a broker may take to reconnect after its connection broke. This detects a killed process much sooner than the session timeout.
/// </param>
internal sealed class BrokerSessions(TimeSpan timeout, TimeSpan graceAfterDisconnect)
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
        if (_sessions.GetValueOrDefault(nodeId) is { } session && session.BrokerEpoch == brokerEpoch && now + graceAfterDisconnect < session.Ends)
        {
            _sessions[nodeId] = session with { Ends = now + graceAfterDisconnect };
        }
    }

    /// <summary>Whether the broker's session has not ended.</summary>
    public bool IsAlive(int nodeId, Instant now) => _sessions.GetValueOrDefault(nodeId) is { } session && now <= session.Ends;

    /// <summary>Starts a session for an unfenced broker, which must now send heartbeats. A session that exists already stays as it is.</summary>
    /// <param name="within">The time limit for the first heartbeat; null: the session timeout.</param>
    public void Expect(int nodeId, long brokerEpoch, Instant now, TimeSpan? within = null)
    {
        if (_sessions.GetValueOrDefault(nodeId) is not { } session || session.BrokerEpoch < brokerEpoch)
        {
            _sessions[nodeId] = new Session(brokerEpoch, now + (within ?? timeout));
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
    }
}

using Federation.Gateway.Connections;
using Kernel;
using Protocol.Wire;

namespace Federation.Gateway.Sharing;

/// <summary>The share sessions that one tenant's clients have with this gateway, by group and member. A session ends with the connection that has opened it. Thread-safe.</summary>
internal sealed class ShareSessions
{
    /// <summary>The epoch of the request that closes a session.</summary>
    public const int LastEpoch = -1;

    private readonly Lock _gate = new();
    private readonly Dictionary<(string Group, string Member), ShareSession> _sessions = [];
    private readonly Dictionary<TenantConnection, List<ShareSession>> _byConnection = [];

    /// <summary>Opens a session. If the member has one on this connection, it keeps its records. The caller holds the session, and must dispose it.</summary>
    public (ShareSession? Session, ErrorCode Error) Open(GatewayRequest r, string? group, string? member)
    {
        if (group is null || member is null)
        {
            return (null, ErrorCode.InvalidRequest);
        }

        var (connection, isFirst) = (r.Connection, false);
        ShareSession? session;
        lock (_gate)
        {
            isFirst = _byConnection.TryAdd(connection, []);
            var own = _byConnection[connection];
            session = own.Find(known => known.Key == (group, member));
            if (session is null && own.Count < Limits.MaxShareSessionsPerConnection)
            {
                own.Add(session = new ShareSession((group, member), connection));
            }

            if (session?.TryBegin(epoch: 0) != true)
            {
                return (null, session is null ? ErrorCode.ShareSessionLimitReached : ErrorCode.InvalidShareSessionEpoch);
            }

            _sessions[session.Key] = session;
        }

        if (isFirst)
        {
            r.Closed.UnsafeRegister(_ => OnClosed(connection), null);
        }

        return (session, ErrorCode.None);
    }

    /// <summary>Finds the session of a later request. The caller holds the session, and must dispose it.</summary>
    public (ShareSession? Session, ErrorCode Error) Continue(GatewayRequest r, string? group, string? member, int epoch)
    {
        lock (_gate)
        {
            if (group is null || member is null || epoch == 0)
            {
                return (null, group is null || member is null ? ErrorCode.InvalidRequest : ErrorCode.InvalidShareSessionEpoch);
            }

            // Member ids are no secret: every client that may describe the group sees them.
            if (!_sessions.TryGetValue((group, member), out var session) || session.Owner.AclPrincipal != r.Connection.AclPrincipal)
            {
                return (null, ErrorCode.ShareSessionNotFound);
            }

            if (!session.TryBegin(epoch))
            {
                return (null, ErrorCode.InvalidShareSessionEpoch);
            }

            if (epoch == LastEpoch)
            {
                _sessions.Remove(session.Key);
                _byConnection[session.Owner].Remove(session);
            }

            return (session, ErrorCode.None);
        }
    }

    /// <summary>The connections to the brokers close too, so the brokers release the records.</summary>
    private void OnClosed(TenantConnection connection)
    {
        List<ShareSession>? sessions;
        lock (_gate)
        {
            _byConnection.Remove(connection, out sessions);
            foreach (var session in sessions!.Where(session => _sessions.GetValueOrDefault(session.Key) == session))
            {
                _sessions.Remove(session.Key);
            }
        }

        sessions!.ForEach(static session => session.Fetched.Close());
    }
}

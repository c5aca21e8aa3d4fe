using Broker.Core.Groups;
using Protocol.Wire;

namespace Broker.Node.Sharing;

/// <summary>
/// The share sessions of a broker, by group and member. A session ends with the connection that has opened it, so the records of a consumer that dies are available again at
/// once. Each tenant may have group.share.max.share.sessions of them. Thread-safe.
/// </summary>
internal sealed class ShareSessions(ShareBroker shares)
{
    private const int LastEpoch = -1;

    private readonly Lock _gate = new();
    private readonly Dictionary<(string GroupId, string MemberId), Entry> _sessions = [];
    private readonly Dictionary<string, int> _byTenant = new(StringComparer.Ordinal);

    public int Count
    {
        get
        {
            lock (_gate)
            {
                return _sessions.Count;
            }
        }
    }

    /// <summary>Opens a session. A member that has one keeps its records, and begins again without partitions.</summary>
    /// <param name="closed">Cancelled when the connection is gone.</param>
    public (ShareSession? Session, GroupReply.Denied? Refusal) Open(string? groupId, string? memberId, string tenantPrefix, CancellationToken closed)
    {
        if (WhyRefused(groupId, memberId) is { } refusal)
        {
            return (null, refusal);
        }

        var (key, limit) = ((groupId!, memberId!), shares.Groups.Cluster.Broker.Int("group.share.max.share.sessions"));
        Entry entry;
        lock (_gate)
        {
            if (!_sessions.Remove(key, out var earlier) && _byTenant.GetValueOrDefault(tenantPrefix) >= limit)
            {
                return (null, new(ErrorCode.ShareSessionLimitReached, $"The broker has {limit} share sessions, which is its limit."));
            }

            earlier?.Watch.Unregister();
            _sessions.Add(key, entry = new(earlier?.Session ?? new(shares, groupId!, memberId!, tenantPrefix)));
            _byTenant[entry.Session.TenantPrefix] = _byTenant.GetValueOrDefault(entry.Session.TenantPrefix) + (earlier is null ? 1 : 0);
        }

        entry.Session.ForgetPartitions();
        entry.Watch = closed.UnsafeRegister(_ => Close(entry.Session, entry), null);
        return (entry.Session, null);
    }

    /// <summary>Finds the session of a request, and counts the request. Call <see cref="CloseIfLast"/> after its acknowledgements.</summary>
    public (ShareSession? Session, GroupReply.Denied? Refusal) Continue(string? groupId, string? memberId, int epoch)
    {
        if (WhyRefused(groupId, memberId) is { } refusal)
        {
            return (null, refusal);
        }

        lock (_gate)
        {
            if (!_sessions.TryGetValue((groupId!, memberId!), out var entry) && epoch != 0)
            {
                return (null, new(ErrorCode.ShareSessionNotFound, "The member has no share session."));
            }

            if (entry is null || (epoch != entry.Epoch && epoch != LastEpoch))
            {
                return (null, new(ErrorCode.InvalidShareSessionEpoch, "The share session has another epoch."));
            }

            entry.Epoch = entry.Epoch == int.MaxValue ? 1 : entry.Epoch + 1;
            return (entry.Session, null);
        }
    }

    public void CloseIfLast(ShareSession session, int epoch)
    {
        if (epoch == LastEpoch)
        {
            Close(session, opened: null);
        }
    }

    private GroupReply.Denied? WhyRefused(string? groupId, string? memberId) => groupId is null || memberId is null
        ? new(ErrorCode.InvalidRequest, "The request needs a group id and a member id.")
        : shares.Groups.WhyUnavailable(GroupType.Share);

    /// <param name="opened">If set, the session stays if another connection has opened it again since.</param>
    private void Close(ShareSession session, Entry? opened)
    {
        lock (_gate)
        {
            if (!_sessions.TryGetValue((session.GroupId, session.MemberId), out var entry) || entry.Session != session || (opened ?? entry) != entry)
            {
                return;
            }

            _sessions.Remove((session.GroupId, session.MemberId));
            entry.Watch.Unregister();
            if (--_byTenant[session.TenantPrefix] == 0)
            {
                _byTenant.Remove(session.TenantPrefix);
            }
        }

        session.Close();
    }

    private sealed class Entry(ShareSession session)
    {
        public ShareSession Session => session;

        /// <summary>The epoch of the next request.</summary>
        public int Epoch { get; set; } = 1;

        public CancellationTokenRegistration Watch { get; set; }
    }
}

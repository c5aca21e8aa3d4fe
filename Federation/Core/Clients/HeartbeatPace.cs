using Kernel;
using Kernel.Machines;

namespace Federation.Core.Clients;

/// <summary>
/// Makes the members on one connection ask their coordinator at the moment at which they have to leave. A member learns of a switch only
/// from a heartbeat, so all consumers would otherwise wait for the last one without records. Names are the tenant's. Pure; not thread-safe.
/// </summary>
internal sealed class HeartbeatPace
{
    /// <summary>For so long, an announced switch still serves its clients: the default interval of the consumer protocol.</summary>
    public static readonly TimeSpan Announcement = TimeSpan.FromSeconds(5);

    /// <summary>
    /// When members leave, counted from the announcement. They have a second to process the last records that they have got: without a
    /// rebalance handler, librdkafka gives partitions up at once.
    /// </summary>
    public static readonly TimeSpan Departure = Announcement + TimeSpan.FromSeconds(1);

    /// <summary>Above the default interval of the classic protocol, and below the request timeouts of `fed client-config`.</summary>
    public static readonly TimeSpan LongestHold = TimeSpan.FromSeconds(3.5);

    /// <summary>The ledger is slow, or has no leader.</summary>
    private const int OverdueIntervalMs = 1000;

    private readonly Dictionary<string, Member> _members = new(StringComparer.Ordinal);

    /// <summary>The heartbeat interval for a member of a consumer group or a share group, which its coordinator sets.</summary>
    /// <param name="untilDeparture">Null if the member need not leave.</param>
    public static int IntervalMs(int usualMs, TimeSpan? untilDeparture) => untilDeparture is not { } left ? usualMs
        : Math.Min(usualMs, left > TimeSpan.Zero ? (int)Math.Ceiling(left.TotalMilliseconds) : OverdueIntervalMs);

    public void Joined(string group, int sessionTimeoutMs, Instant now)
    {
        if (_members.Count >= Limits.MaxJoinedGroupsPerConnection && !_members.ContainsKey(group))
        {
            _members.Clear();
        }

        _members[group] = new(TimeSpan.FromMilliseconds(sessionTimeoutMs)) { LastBeat = now };
    }

    public void Committed(string group) => _members.GetValueOrDefault(group)?.Commits += 1;

    /// <summary>
    /// How long a heartbeat of the classic protocol has to wait. Such a member chooses its own interval, so its last heartbeat before the
    /// departure is held until then. It reads on meanwhile.
    /// </summary>
    /// <param name="untilDeparture">Null if the member need not leave.</param>
    public TimeSpan Beat(string group, TimeSpan? untilDeparture, Instant now)
    {
        if (!_members.TryGetValue(group, out var member))
        {
            return TimeSpan.Zero;
        }

        var (interval, commits) = (now - member.LastBeat, member.Commits);
        (member.LastBeat, member.Commits) = (now, 0);
        if (untilDeparture is not { } left || left <= TimeSpan.Zero)
        {
            return TimeSpan.Zero;
        }

        var isLast = left < interval && left <= LongestHold;
        var keepsSession = interval + left <= member.SessionTimeout * 2 / 3;

        // Commits wait behind the heartbeat. An application that waits for each one would leave with records that it has not processed.
        var commitsRarely = commits <= 1;
        return isLast && keepsSession && commitsRarely ? left : TimeSpan.Zero;
    }

    private sealed record Member(TimeSpan SessionTimeout)
    {
        public Instant LastBeat { get; set; }

        /// <summary>Since that heartbeat.</summary>
        public long Commits { get; set; }
    }
}

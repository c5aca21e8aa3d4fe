using Kernel.Machines;

namespace Broker.Core.Groups;

/// <summary>The deadline of a member's session or of a part of a rebalance. Owned by the group, and used with one <see cref="DeadlineQueue"/>.</summary>
internal sealed class GroupDeadline(DeadlineKind kind, Group group, string? memberId = null)
{
    public DeadlineKind Kind { get; } = kind;

    public Group Group { get; } = group;

    /// <summary>The member whose session it is; null if the deadline concerns the whole group.</summary>
    public string? MemberId { get; } = memberId;

    /// <summary>The time of the deadline; null if it is not set.</summary>
    public Instant? Due { get; internal set; }

    /// <summary>For a session: when a running member has sent its next heartbeat; null if this coordinator has never had one.</summary>
    public Instant? HeartbeatDue { get; set; }

    /// <summary>The number of this deadline's current queue entry; null if it has none. Entries with other numbers are ignored.</summary>
    internal long? Ticket { get; set; }

    /// <summary>The time of that entry, at or before <see cref="Due"/>.</summary>
    internal Instant QueuedFor { get; set; }
}

/// <summary>What a deadline limits.</summary>
internal enum DeadlineKind
{
    /// <summary>A member, or one that has only asked for its id, was silent for too long.</summary>
    Session,

    /// <summary>Members had enough time to join again, or one to revoke partitions.</summary>
    Join,

    /// <summary>Members had enough time to sync.</summary>
    Sync,
}

/// <summary>
/// The deadlines of all groups of a shard. Every heartbeat moves one to a later time. This only sets a field: the queue entry keeps the old
/// time, and when that comes, the deadline is queued again for the new time. Deterministic: deadlines with the same time end in the order in
/// which they were queued. Entries without a deadline are removed before there are more of them than others. Otherwise they would pile up,
/// because sessions can last half an hour, and members may leave much sooner.
/// </summary>
internal sealed class DeadlineQueue
{
    // With fewer entries, those without a deadline need too little memory to be worth a search.
    private const int MinEntriesToSweep = 256;

    private readonly PriorityQueue<GroupDeadline, (long Ticks, long Ticket)> _queue = new();
    private int _sweepAt = MinEntriesToSweep;
    private long _tickets;

    /// <summary>The number of entries, including some without a deadline.</summary>
    public int Count => _queue.Count;

    /// <summary>When to call <see cref="TakeDue"/> again; null if there is no deadline. This may be before the next deadline, but never after it.</summary>
    public Instant? Next => _queue.TryPeek(out _, out var priority) ? new Instant(priority.Ticks) : null;

    /// <summary>Sets a deadline, or moves it to an earlier or later time.</summary>
    public void Set(GroupDeadline deadline, Instant due)
    {
        deadline.Due = due;
        if (deadline.Ticket is null || due < deadline.QueuedFor)
        {
            Queue(deadline, due);
        }
    }

    /// <summary>Cancels a deadline.</summary>
    public static void Clear(GroupDeadline deadline) => deadline.Due = null;

    /// <summary>Removes and returns one deadline that has passed; null if there is none.</summary>
    public GroupDeadline? TakeDue(Instant now)
    {
        while (_queue.TryPeek(out var deadline, out var priority) && priority.Ticks <= now.Ticks)
        {
            _queue.Dequeue();
            if (deadline.Ticket != priority.Ticket)
            {
                continue;
            }

            deadline.Ticket = null;
            if (deadline.Due is { } due)
            {
                if (due <= now)
                {
                    deadline.Due = null;
                    return deadline;
                }

                Queue(deadline, due);
            }
        }

        return null;
    }

    private void Queue(GroupDeadline deadline, Instant at)
    {
        if (_queue.Count >= _sweepAt)
        {
            Sweep();
        }

        deadline.Ticket = ++_tickets;
        deadline.QueuedFor = at;
        _queue.Enqueue(deadline, (at.Ticks, deadline.Ticket.Value));
    }

    /// <summary>
    /// Removes the entries without a deadline. The next sweep comes only after the number of entries has doubled, so the cost for each added entry
    /// is constant.
    /// </summary>
    private void Sweep()
    {
        var live = new List<(GroupDeadline Deadline, (long Ticks, long Ticket) Priority)>();
        foreach (var (deadline, priority) in _queue.UnorderedItems)
        {
            if (deadline.Ticket != priority.Ticket)
            {
                continue;
            }

            if (deadline.Due is null)
            {
                deadline.Ticket = null;
                continue;
            }

            live.Add((deadline, priority));
        }

        _queue.Clear();
        _queue.EnqueueRange(live);
        _sweepAt = Math.Max(MinEntriesToSweep, 2 * live.Count);
    }
}

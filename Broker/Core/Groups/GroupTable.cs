using Kernel.Machines;

namespace Broker.Core.Groups;

/// <summary>
/// What the parts of a <see cref="GroupMachine"/> share: the live groups, their deadlines, and the order of appends and replies. A reply is sent only when the records that it
/// depends on are committed.
/// </summary>
internal sealed class GroupTable(GroupLedger ledger, GroupSettings settings, Now now)
{
    private readonly Queue<(long Sequence, Action Continue)> _parked = new();
    private long _committed;

    public Dictionary<string, Group> Groups { get; } = new(StringComparer.Ordinal);

    public DeadlineQueue Deadlines { get; } = new();

    public GroupLedger Ledger => ledger;

    public GroupSettings Settings => settings;

    public GroupCluster Cluster
    {
        get => ledger.Cluster;
        set => ledger.Cluster = value;
    }

    /// <summary>The time of the present step.</summary>
    public Now Now { get; set; } = now;

    /// <summary>The effects of the present step.</summary>
    public Outbox<GroupEffect> Outbox { get; set; } = new();

    /// <summary>The sequence of the last append.</summary>
    public long Appended { get; private set; }

    public Group? Find(string groupId) => Groups.GetValueOrDefault(groupId);

    /// <summary>Applies records, and asks the shard to append them to the log. Does nothing if there are none. After a crash, the log may have only the first ones.</summary>
    public void Append(Group? group, params IReadOnlyList<GroupRecord> records)
    {
        if (records.Count == 0)
        {
            return;
        }

        foreach (var record in records)
        {
            ledger.Apply(record);
        }

        Outbox.Add(new GroupEffect.Append(++Appended, records));
        group?.LastAppend = Appended;
    }

    /// <summary>Appends the records that the ledger decides on.</summary>
    public Decision<GroupRecord, LedgerReply> Execute(Group? group, GroupCommand command)
    {
        var decision = ledger.Decide(command, Now);
        Append(group, decision.Records);
        return decision;
    }

    /// <summary>Counts an append that the shard has made itself, and returns its sequence.</summary>
    public long CountAppend() => ++Appended;

    /// <summary>Puts a group in the place of one of another type. Readers of its offsets still wait for the earlier group's appends.</summary>
    public void Replace(Group group)
    {
        group.LastAppend = Math.Max(group.LastAppend, Find(group.GroupId)?.LastAppend ?? 0);
        Groups[group.GroupId] = group;
    }

    public void Answer(long request, GroupReply reply) => Outbox.Add(new GroupEffect.Answer(request, reply));

    /// <summary>Answers once an append is committed, which it may be already.</summary>
    public void AnswerAfter(long sequence, long request, GroupReply reply)
    {
        if (sequence <= _committed)
        {
            Answer(request, reply);
        }
        else
        {
            // This waits for the newest append, although an older one may be enough. So the queue stays in order. It rarely takes longer, because both are usually
            // in one batch.
            AnswerLater(request, reply);
        }
    }

    /// <summary>Continues when the last append is committed. It must not be committed yet.</summary>
    public void AfterCommit(Action action) => _parked.Enqueue((Appended, action));

    public void Commit(long sequence)
    {
        _committed = Math.Max(_committed, sequence);
        while (_parked.TryPeek(out var parked) && parked.Sequence <= _committed)
        {
            _parked.Dequeue().Continue();
        }
    }

    /// <summary>Sets a deadline some milliseconds from now.</summary>
    public void SetDeadline(GroupDeadline deadline, int inMs) => Deadlines.Set(deadline, Now.Monotonic + TimeSpan.FromMilliseconds(Math.Max(0, inMs)));

    /// <summary>Starts a member's session again, because the member has sent a request.</summary>
    public void RestartSession(GroupDeadline session, int timeoutMs)
    {
        // Kafka recommends at least three heartbeats in a session.
        const int Heartbeats = 3, DelayMs = 1000;
        SetDeadline(session, timeoutMs);
        session.HeartbeatDue = Now.Monotonic + TimeSpan.FromMilliseconds((timeoutMs / Heartbeats) + DelayMs);
    }

    private void AnswerLater(long request, GroupReply reply) => AfterCommit(() => Answer(request, reply));
}

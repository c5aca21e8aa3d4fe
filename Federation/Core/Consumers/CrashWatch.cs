using Kernel.Ids;
using Kernel.Machines;

namespace Federation.Core.Consumers;

/// <summary>A partition in which one member after the other has ended without committing. Immutable.</summary>
/// <param name="From">The first suspect offset.</param>
/// <param name="To">The last suspect offset. The members had ended before later records were written.</param>
/// <param name="HasCommitted">False if the group has no offset in the partition.</param>
/// <param name="Members">How many have ended.</param>
/// <param name="Span">The time from the first to the last of them.</param>
/// <param name="ClientId">That of the last one.</param>
/// <param name="OthersAdvanced">Whether the group has committed in other partitions meanwhile.</param>
public sealed record CrashLoop(TopicPartition Partition, long From, long To, bool HasCommitted, int Members, TimeSpan Span, string ClientId, bool OthersAdvanced);

/// <summary>
/// Finds the crash loops of one group from the members that samples show. An attempt is a member that had a partition with unread records, and ended without moving its
/// offset. A loop is three recent attempts, for which at least one member was started again. <see cref="GroupWatch"/> owns it.
/// </summary>
internal sealed class CrashWatch
{
    /// <summary>How long attempts count. Kubernetes waits up to 5 minutes before a restart, and a member that hangs is removed after 5 minutes.</summary>
    public static readonly TimeSpan Window = TimeSpan.FromMinutes(30);

    private const int LoopAttempts = 3;
    private const int MaxAttempts = 100;

    private readonly Dictionary<TopicPartition, Attempts> _partitions = [];
    private Dictionary<string, Member> _members = [];
    private int _expiredMembers;
    private Instant? _mayHaveCrashedAt;

    /// <summary>The partitions that were recently assigned to a member, also those without a committed offset.</summary>
    public IEnumerable<TopicPartition> Assigned => _partitions.Where(static partition => partition.Value.Owner is not null).Select(static partition => partition.Key);

    /// <summary>Forgets the members, because those that end during an outage are no sign of a bad record.</summary>
    public void ForgetMembers() => _members = [];

    /// <param name="partitions">They have observed the same sample.</param>
    /// <param name="expiredMembers">See <see cref="GroupSample.ExpiredMembers"/>.</param>
    /// <param name="isRead">Whether the group still reads a topic.</param>
    public void Observe(
        IReadOnlyList<GroupMember> members, int expiredMembers, IReadOnlyDictionary<TopicPartition, PartitionWatch> partitions,
        Func<string, bool> isRead, Instant now)
    {
        _mayHaveCrashedAt = expiredMembers < 0 || expiredMembers > _expiredMembers ? now : _mayHaveCrashedAt;
        _expiredMembers = expiredMembers;
        var before = _members;
        _members = members.DistinctBy(static member => member.Id).ToDictionary(
            static member => member.Id, member => new Member(before.GetValueOrDefault(member.Id)?.JoinedAt ?? now, member.ClientId, member.Assigned is null));
        var ended = before.Where(member => !_members.ContainsKey(member.Key)).ToDictionary();
        var unassigned = ended.Values.Where(static member => member.IsRebalancing).MaxBy(static member => member.JoinedAt);
        foreach (var gone in _partitions.Keys.Where(partition => !partitions.ContainsKey(partition)).ToList())
        {
            _partitions.Remove(gone);
        }

        foreach (var (partition, watch) in partitions)
        {
            var attempts = _partitions.TryGetValue(partition, out var known) ? known : _partitions[partition] = new();

            // Members cannot get past an open transaction.
            attempts.Expire(watch.Transaction is null ? watch.ChangedAt : now, now);
            if (attempts.HadUnread && watch.Log is { } log)
            {
                if (attempts.Owner is { } owner && ended.TryGetValue(owner, out var member))
                {
                    attempts.Add(member, startedAt: attempts.OwnedAt, log.End, now);
                }
                else if (unassigned is not null && !before.ContainsKey(attempts.Owner ?? "") && attempts.List.TrueForAll(earlier => earlier.JoinedAt < unassigned.JoinedAt))
                {
                    // A member can get its partitions and end between two samples. It may have had those that no other member had.
                    attempts.Add(unassigned, startedAt: unassigned.JoinedAt, log.End, now);
                }
            }

            attempts.HadUnread = watch.Unread > 0 && isRead(partition.Topic);
        }

        foreach (var member in members)
        {
            foreach (var partition in member.Assigned ?? [])
            {
                _partitions.GetValueOrDefault(partition)?.NoteOwner(member.Id, now);
            }
        }
    }

    /// <summary>The present loops, in no order.</summary>
    public IEnumerable<CrashLoop> Judge(IReadOnlyDictionary<TopicPartition, PartitionWatch> partitions)
    {
        var lastAdvance = partitions.Values.Max(static partition => partition.AdvancedAt);
        foreach (var (partition, attempts) in _partitions)
        {
            var watch = partitions[partition];
            if (attempts.List is [var first, .., var last]
                && attempts.SuspectEnd > watch.Next && !AreCleanRestarts(watch, first.JoinedAt))
            {
                yield return new(
                    partition, watch.Next, attempts.SuspectEnd - 1, watch.Committed.Offset >= 0, attempts.List.Count, last.EndedAt - first.EndedAt, last.ClientId,
                    OthersAdvanced: lastAdvance > watch.ChangedAt && lastAdvance > first.JoinedAt);
            }
        }
    }

    /// <summary>
    /// Without a committed offset, members may have begun at the end of the log, and had nothing to read. So one of them must have ended
    /// without leaving the group. With an offset, leaving proves nothing: many applications close their consumer after an exception.
    /// </summary>
    private bool AreCleanRestarts(PartitionWatch watch, Instant since) => watch.Committed.Offset < 0 && !(_mayHaveCrashedAt > since);

    private sealed record Member(Instant JoinedAt, string ClientId, bool IsRebalancing);

    /// <summary>The attempts at a partition's present offset.</summary>
    private sealed class Attempts
    {
        private Instant _offsetSince;
        private Instant _assignedAt;

        public List<(Instant JoinedAt, Instant EndedAt, string ClientId)> List { get; } = [];

        /// <summary>The member that was last seen with the partition. It may have ended.</summary>
        public string? Owner { get; private set; }

        public Instant OwnedAt { get; private set; }

        /// <summary>Whether the partition had unread records in the sample before.</summary>
        public bool HadUnread { get; set; }

        /// <summary>The end of the log when the attempts became a loop; 0 while they are none.</summary>
        public long SuspectEnd { get; private set; }

        // Members that stop one after the other, as when an application is shut down, are no loop.
        private bool IsLoop => List.Count >= LoopAttempts && List.Exists(attempt => attempt.JoinedAt > List[0].JoinedAt);

        public void NoteOwner(string member, Instant now) => (Owner, OwnedAt, _assignedAt) = (member, member == Owner ? OwnedAt : now, now);

        public void Expire(Instant offsetSince, Instant now)
        {
            List.RemoveAll(attempt => offsetSince != _offsetSince || now - attempt.EndedAt > Window);
            (_offsetSince, SuspectEnd, Owner) = (offsetSince, IsLoop ? SuspectEnd : 0, now - _assignedAt > Window ? null : Owner);
        }

        /// <param name="startedAt">When the member got the partition. If the offset has changed since, the member has made progress.</param>
        public void Add(Member member, Instant startedAt, long end, Instant now)
        {
            if (startedAt >= _offsetSince)
            {
                List.Add((member.JoinedAt, now, member.ClientId));
                List.RemoveRange(0, Math.Max(0, List.Count - MaxAttempts));
                SuspectEnd = SuspectEnd == 0 && IsLoop ? end : SuspectEnd;
            }
        }
    }
}

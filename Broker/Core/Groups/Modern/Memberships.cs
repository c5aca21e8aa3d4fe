namespace Broker.Core.Groups.Modern;

/// <summary>
/// What the <see cref="MembershipRecord"/>s of one partition of __consumer_offsets say. Part of the <see cref="GroupLedger"/>. Only the last record of each key counts, so
/// a compacted log gives the same state.
/// </summary>
internal sealed class Memberships
{
    private readonly Dictionary<string, Membership> _groups = new(StringComparer.Ordinal);

    public IEnumerable<string> GroupIds => _groups.Keys;

    /// <summary>Null if the group has no record. Without <see cref="Membership.Epoch"/>, its records remain from a conversion that a crash has interrupted.</summary>
    public Membership? Find(string groupId) => _groups.GetValueOrDefault(groupId);

    public void Apply(MembershipRecord record)
    {
        if (!_groups.TryGetValue(record.GroupId, out var group))
        {
            _groups.Add(record.GroupId, group = new Membership(record.Type));
        }

        if (group.Type == record.Type)
        {
            group.Apply(record);
        }

        if (group is { Epoch: null, Target: null, Subscriptions.Count: 0, Targets.Count: 0, Assignments.Count: 0 })
        {
            _groups.Remove(record.GroupId);
        }
    }

    /// <summary>The records that rebuild a group.</summary>
    public IEnumerable<MembershipRecord> RecordsOf(string groupId) => Find(groupId) is not { } group ? [] :
    [
        .. group.Epoch is null ? [] : (MembershipRecord[])[new MembershipRecord.Epoch(groupId, group.Type, group.Epoch)],
        .. group.Target is null ? [] : (MembershipRecord[])[new MembershipRecord.TargetEpoch(groupId, group.Type, group.Target)],
        .. group.Subscriptions.Select(member => new MembershipRecord.Subscription(groupId, group.Type, member.Key, member.Value)),
        .. group.Targets.Select(member => new MembershipRecord.Target(groupId, group.Type, member.Key, member.Value)),
        .. group.Assignments.Select(member => new MembershipRecord.Assignment(groupId, group.Type, member.Key, member.Value)),
    ];

    /// <summary>The tombstones that remove a group. The first one ends it.</summary>
    public List<MembershipRecord> TombstonesOf(string groupId) => [.. RecordsOf(groupId).Select(static MembershipRecord (record) => record switch
    {
        MembershipRecord.Epoch r => r with { Value = null },
        MembershipRecord.TargetEpoch r => r with { Value = null },
        MembershipRecord.Subscription r => r with { Value = null },
        MembershipRecord.Target r => r with { Value = null },
        _ => (MembershipRecord.Assignment)record with { Value = null },
    })];
}

/// <summary>The stored state of one consumer group or share group, with indexes, so that a heartbeat never visits the other members.</summary>
internal sealed class Membership(GroupType type)
{
    private static readonly HashSet<PartitionId> NoPartitions = [];

    private readonly Dictionary<string, string> _byInstance = new(StringComparer.Ordinal);
    private readonly Dictionary<PartitionId, int> _holders = [];
    private readonly Dictionary<int, int> _stableByEpoch = [];

    public GroupType Type => type;

    public GroupEpoch? Epoch { get; private set; }

    public AssignmentEpoch? Target { get; private set; }

    public Dictionary<string, MemberSubscription> Subscriptions { get; } = new(StringComparer.Ordinal);

    public Dictionary<string, IReadOnlySet<PartitionId>> Targets { get; } = new(StringComparer.Ordinal);

    public Dictionary<string, CurrentAssignment> Assignments { get; } = new(StringComparer.Ordinal);

    /// <summary>How many members subscribe to each topic by name.</summary>
    public Dictionary<string, int> Names { get; } = new(StringComparer.Ordinal);

    /// <summary>How many members have each regular expression.</summary>
    public Dictionary<string, int> Patterns { get; } = new(StringComparer.Ordinal);

    /// <summary>How many classic members support each protocol.</summary>
    public Dictionary<string, int> Protocols { get; } = new(StringComparer.Ordinal);

    public int ClassicCount { get; private set; }

    /// <summary>Changes when <see cref="Names"/> or <see cref="Patterns"/> gets or loses a key.</summary>
    public long TopicsVersion { get; private set; }

    public ModernMember? Find(string memberId) => Subscriptions.TryGetValue(memberId, out var subscription)
        ? new(memberId, subscription, Assignments.GetValueOrDefault(memberId, CurrentAssignment.None), Targets.GetValueOrDefault(memberId, NoPartitions))
        : null;

    /// <summary>The member that a static instance is now, or null.</summary>
    public ModernMember? FindInstance(string instanceId) => _byInstance.TryGetValue(instanceId, out var memberId) ? Find(memberId) : null;

    /// <summary>How many members have the partition, or are revoking it.</summary>
    public int HoldersOf(PartitionId partition) => _holders.GetValueOrDefault(partition);

    /// <summary>How many members have all their partitions of an epoch.</summary>
    public int StableIn(int epoch) => _stableByEpoch.GetValueOrDefault(epoch);

    public void Apply(MembershipRecord record)
    {
        switch (record)
        {
            case MembershipRecord.Epoch r:
                Epoch = r.Value;
                break;
            case MembershipRecord.TargetEpoch r:
                Target = r.Value;
                break;
            case MembershipRecord.Subscription r:
                Index(r.MemberId, Put(Subscriptions, r.MemberId, r.Value), -1);
                Index(r.MemberId, r.Value, 1);
                break;
            case MembershipRecord.Target r:
                Put(Targets, r.MemberId, r.Value);
                break;
            case MembershipRecord.Assignment r:
                Index(Put(Assignments, r.MemberId, r.Value), -1);
                Index(r.Value, 1);
                break;
        }
    }

    /// <summary>Sets or removes a value, and returns the earlier one.</summary>
    private static T? Put<T>(Dictionary<string, T> values, string memberId, T? value)
        where T : class
    {
        values.Remove(memberId, out var earlier);
        if (value is not null)
        {
            values.Add(memberId, value);
        }

        return earlier;
    }

    /// <summary>Returns true if the key is new or gone.</summary>
    private static bool Count<T>(Dictionary<T, int> counts, T key, int change)
        where T : notnull
    {
        var count = counts.GetValueOrDefault(key) + change;
        if (count == 0)
        {
            return counts.Remove(key);
        }

        counts[key] = count;
        return count == change;
    }

    private void Index(string memberId, MemberSubscription? member, int change)
    {
        if (member is null)
        {
            return;
        }

        var isChanged = member.Pattern.Length > 0 && Count(Patterns, member.Pattern, change);
        foreach (var topic in member.Topics)
        {
            isChanged |= Count(Names, topic, change);
        }

        foreach (var protocol in member.Classic?.Protocols.Select(static p => p.Name).Distinct(StringComparer.Ordinal) ?? [])
        {
            Count(Protocols, protocol, change);
        }

        TopicsVersion += isChanged ? 1 : 0;
        ClassicCount += member.Classic is null ? 0 : change;
        if (member.InstanceId is { } instance && (change > 0 || _byInstance.GetValueOrDefault(instance) == memberId))
        {
            Put(_byInstance, instance, change > 0 ? memberId : null);
        }
    }

    private void Index(CurrentAssignment? assignment, int change)
    {
        foreach (var partition in assignment?.Held ?? [])
        {
            Count(_holders, partition, change);
        }

        if (assignment is { State: MemberState.Stable })
        {
            Count(_stableByEpoch, assignment.Epoch, change);
        }
    }
}

namespace Broker.Core.Groups.Modern;

/// <summary>A record of a consumer group or share group in __consumer_offsets. One whose value is null is a tombstone. A closed hierarchy.</summary>
internal abstract record MembershipRecord(string GroupId, GroupType Type) : GroupRecord(GroupId)
{
    /// <summary>The group exists while it has this record.</summary>
    public sealed record Epoch(string GroupId, GroupType Type, GroupEpoch? Value) : MembershipRecord(GroupId, Type);

    /// <summary>The group epoch for which the members' targets were computed.</summary>
    public sealed record TargetEpoch(string GroupId, GroupType Type, AssignmentEpoch? Value) : MembershipRecord(GroupId, Type);

    /// <summary>A member exists while it has this record.</summary>
    public sealed record Subscription(string GroupId, GroupType Type, string MemberId, MemberSubscription? Value) : MembershipRecord(GroupId, Type);

    /// <summary>The partitions that a member should have.</summary>
    public sealed record Target(string GroupId, GroupType Type, string MemberId, IReadOnlySet<PartitionId>? Value) : MembershipRecord(GroupId, Type);

    /// <summary>The partitions that a member has.</summary>
    public sealed record Assignment(string GroupId, GroupType Type, string MemberId, CurrentAssignment? Value) : MembershipRecord(GroupId, Type);
}

/// <summary>A partition, by the id of its topic.</summary>
public readonly record struct PartitionId(Guid TopicId, int Index)
{
    /// <summary>The partitions by topic, both in rising order.</summary>
    public static IEnumerable<(Guid TopicId, List<int> Indexes)> ByTopic(IEnumerable<PartitionId> partitions)
        => partitions.GroupBy(static p => p.TopicId, static p => p.Index).OrderBy(static topic => topic.Key).Select(static topic => (topic.Key, topic.Order().ToList()));
}

/// <summary>Rises whenever a group needs a new assignment.</summary>
/// <param name="TopicsHash">Changes with the ids and partition counts of the topics that the members subscribe to.</param>
public sealed record GroupEpoch(int Epoch, long TopicsHash);

/// <summary>The group epoch for which an assignment was computed.</summary>
/// <param name="TimeMs">When that was. In an empty group: since when it has had no members in any region.</param>
public sealed record AssignmentEpoch(int Epoch, long TimeMs);

/// <summary>What a member has told its coordinator. Immutable.</summary>
/// <param name="Topics">In ordinal order.</param>
/// <param name="Pattern">A regular expression; empty for none.</param>
public sealed record MemberSubscription(
    string? InstanceId, string? RackId, string ClientId, string ClientHost, IReadOnlyList<string> Topics, string Pattern, int RebalanceTimeoutMs, string? Assignor)
{
    /// <summary>Set if the member uses the classic protocol.</summary>
    public ClassicMembership? Classic { get; init; }
}

/// <summary>What a classic member of a consumer group has said in JoinGroup.</summary>
public sealed record ClassicMembership(int SessionTimeoutMs, IReadOnlyList<MemberProtocol> Protocols);

/// <summary>How far a member is from its target. The numbers are stored.</summary>
public enum MemberState : sbyte
{
    /// <summary>It has all partitions of its epoch.</summary>
    Stable = 0,

    /// <summary>It must revoke partitions before it gets the next epoch.</summary>
    Revoking = 1,

    /// <summary>It waits for partitions that other members have not revoked yet.</summary>
    Waiting = 2,
}

/// <summary>A member's epoch and partitions. Each partition has the member epoch in which the member got it (KIP-1251). Immutable.</summary>
/// <param name="Epoch">-2 while a static member is away.</param>
public sealed record CurrentAssignment(
    int Epoch, int PreviousEpoch, MemberState State, IReadOnlyDictionary<PartitionId, int> Assigned, IReadOnlyDictionary<PartitionId, int> Revoking)
{
    /// <summary>The epoch of a static member that has left and will return.</summary>
    public const int Away = -2;

    /// <summary>Of a member that has just joined.</summary>
    public static readonly CurrentAssignment None = new(0, -1, MemberState.Stable, new Dictionary<PartitionId, int>(), new Dictionary<PartitionId, int>());

    /// <summary>The partitions that no other member of a consumer group may get.</summary>
    public IEnumerable<PartitionId> Held => Assigned.Keys.Concat(Revoking.Keys);
}

/// <summary>A member of a consumer group or share group. Immutable.</summary>
public sealed record ModernMember(string MemberId, MemberSubscription Subscription, CurrentAssignment Current, IReadOnlySet<PartitionId> Target);

using Kernel;
using Kernel.Machines;
using Protocol.Wire;

namespace Broker.Core.Groups;

/// <summary>
/// One live classic group: members, generation, votes. Owned by <see cref="ClassicGroups"/>, which decides what happens; this class
/// keeps its parts in step with each other.
/// </summary>
internal sealed partial class ClassicGroup : Group
{
    private readonly ClassicMembers _members = new();
    private readonly Dictionary<string, string> _memberByInstance = new(StringComparer.Ordinal);
    private readonly Dictionary<string, int> _offers = new(StringComparer.Ordinal);

    public ClassicGroup(string groupId)
        : base(groupId)
    {
        JoinDeadline = new GroupDeadline(DeadlineKind.Join, this);
        SyncDeadline = new GroupDeadline(DeadlineKind.Sync, this);
    }

    public override GroupType Type => GroupType.Classic;

    public override bool IsEmpty => State == GroupState.Empty;

    public override GroupListing Listing => new(GroupId, ProtocolType ?? "", State);

    public GroupState State { get; private set; } = GroupState.Empty;

    /// <summary>When the group came into its state, ms since the epoch; -1 when unknown.</summary>
    public long StateTimestampMs { get; private set; } = -1;

    /// <summary>Null until the group has its first member. Such a group has only committed offsets.</summary>
    public string? ProtocolType { get; private set; }

    /// <summary>What the members of the present generation agreed on; null without members.</summary>
    public string? ProtocolName { get; private set; }

    public int Generation { get; private set; }

    public string? LeaderId { get; private set; }

    /// <summary>The topics that the members subscribe to. Null if this is not a consumer group, or if a client uses a format of its own for subscriptions.</summary>
    public IReadOnlySet<string>? Topics { get; private set; }

    /// <summary>Members in the order in which they joined.</summary>
    public IReadOnlyCollection<ClassicMember> Members => _members.InOrder;

    public int MemberCount => _members.Count;

    /// <summary>Members whose JoinGroup waits.</summary>
    public int AwaitingJoinCount { get; private set; }

    /// <summary>The group was empty when the present rebalance began, so it waits for more members.</summary>
    public bool IsInitialRebalance { get; set; }

    /// <summary>A member came while an initial rebalance waited, which makes it wait longer.</summary>
    public bool HasNewMember { get; set; }

    /// <summary>The wait that an initial rebalance is in.</summary>
    public TimeSpan InitialDelay { get; set; }

    /// <summary>How much longer than its first wait an initial rebalance may wait.</summary>
    public TimeSpan InitialDelayLeft { get; set; }

    /// <summary>When the present rebalance began: members are waited for from then on.</summary>
    public Instant RebalanceStart { get; set; }

    public GroupDeadline JoinDeadline { get; }

    public GroupDeadline SyncDeadline { get; }

    /// <summary>The last generation whose assignments were appended to the log. If the leader sends them again, they are ignored.</summary>
    public int AssignedGeneration { get; set; } = -1;

    public bool IsConsumerGroup => ProtocolType == SubscribedTopics.ConsumerProtocolType;

    /// <summary>The longest rebalance timeout of a member: how long all are waited for.</summary>
    public TimeSpan RebalanceTimeout => TimeSpan.FromMilliseconds(_members.LongestRebalanceTimeoutMs);

    public ClassicMember? Find(string memberId) => _members.Find(memberId);

    /// <summary>The member id that a static instance has now, or null.</summary>
    public string? MemberIdOf(string instanceId) => _memberByInstance.GetValueOrDefault(instanceId);

    public bool IsLeader(string memberId) => LeaderId == memberId;

    public bool HaveAllJoined => AwaitingJoinCount == _members.Count && _pending.Count == 0;

    /// <summary>If the subscriptions cannot be read, this is so for every topic.</summary>
    public override bool IsSubscribedTo(string topic) => Topics?.Contains(topic) ?? IsConsumerGroup;

    public override bool IsConsuming(Instant now) => Members.Any(member =>
        !member.IsNew && (member.JoinRequest is not null || member.SyncRequest is not null || now < member.Session.HeartbeatDue));

    /// <summary>Whether a member with these protocols can join the group.</summary>
    public bool Accepts(string protocolType, IReadOnlyList<MemberProtocol> protocols)
    {
        if (State == GroupState.Empty)
        {
            return protocolType.Length > 0 && protocols.Count > 0;
        }

        if (protocolType != ProtocolType)
        {
            return false;
        }

        foreach (var protocol in protocols)
        {
            if (_offers.GetValueOrDefault(protocol.Name) == _members.Count)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// Checks the member of a request. Returns UNKNOWN_MEMBER_ID if the group does not have it, and FENCED_INSTANCE_ID if another member
    /// has its instance id now.
    /// </summary>
    public ErrorCode Validate(string memberId, string? instanceId)
    {
        if (instanceId is not null)
        {
            var known = MemberIdOf(instanceId);
            if (known is null)
            {
                return ErrorCode.UnknownMemberId;
            }

            if (known != memberId)
            {
                return ErrorCode.FencedInstanceId;
            }
        }

        return _members.Contains(memberId) ? ErrorCode.None : ErrorCode.UnknownMemberId;
    }

    /// <summary>Adds a member. The first one becomes the leader and determines the group's protocol type.</summary>
    public void Add(ClassicMember member, string protocolType, IReadOnlyList<MemberProtocol> protocols)
    {
        Ensure.That(!_members.Contains(member.MemberId), "a member is added once");
        if (_members.Count == 0)
        {
            ProtocolType = protocolType;
        }

        RemovePending(member.MemberId);
        _members.Add(member);
        if (member.InstanceId is { } instance)
        {
            _memberByInstance[instance] = member.MemberId;
        }

        LeaderId ??= member.MemberId;
        SetProtocols(member, protocols);
    }

    /// <summary>Removes a member. The caller must answer its waiting requests first.</summary>
    public void Remove(ClassicMember member)
    {
        Ensure.That(member.JoinRequest is null && member.SyncRequest is null, "a waiting request is answered before its member goes");
        DeadlineQueue.Clear(member.Session);
        SetProtocols(member, []);
        _members.Remove(member);
        if (member.InstanceId is { } instance && MemberIdOf(instance) == member.MemberId)
        {
            _memberByInstance.Remove(instance);
        }

        if (LeaderId == member.MemberId)
        {
            LeaderId = _members.First?.MemberId;
        }
    }

    /// <summary>A static member has restarted and has a new member id. It keeps its assignment, and the leadership if it had it.</summary>
    public ClassicMember Replace(ClassicMember old, string newMemberId, string clientId, string clientHost)
    {
        var isLeader = IsLeader(old.MemberId);
        var protocols = old.Protocols;
        var member = new ClassicMember(this, newMemberId, old.InstanceId, clientId, clientHost)
        {
            Assignment = old.Assignment,
            IsNew = old.IsNew,
            OwesSync = old.OwesSync,
        };
        var next = _members.After(old);
        Remove(old);
        _members.Add(member, before: next);
        _memberByInstance[old.InstanceId!] = newMemberId;
        SetProtocols(member, protocols);
        if (isLeader || LeaderId is null)
        {
            LeaderId = newMemberId;
        }

        return member;
    }

    /// <summary>Changes the protocols that a member supports.</summary>
    public void SetProtocols(ClassicMember member, IReadOnlyList<MemberProtocol> protocols)
    {
        foreach (var name in member.Protocols.Select(p => p.Name).Distinct(StringComparer.Ordinal))
        {
            if (--_offers[name] == 0)
            {
                _offers.Remove(name);
            }
        }

        member.Protocols = protocols;
        foreach (var name in protocols.Select(p => p.Name).Distinct(StringComparer.Ordinal))
        {
            _offers[name] = _offers.GetValueOrDefault(name) + 1;
        }
    }

    /// <summary>Changes how long the group waits for a member in a rebalance.</summary>
    public void SetRebalanceTimeout(ClassicMember member, int timeoutMs) => _members.SetRebalanceTimeout(member, timeoutMs);

    /// <summary>Sets the member's JoinGroup request that waits for an answer; null: none.</summary>
    public void SetJoinRequest(ClassicMember member, long? request)
    {
        AwaitingJoinCount += (request is null ? 0 : 1) - (member.JoinRequest is null ? 0 : 1);
        member.JoinRequest = request;
    }

    /// <summary>Keeps the leader if it has joined again; otherwise the first member that has joined becomes the leader. Returns false if none has joined.</summary>
    public bool TryElectLeader()
    {
        if (LeaderId is { } leader && Find(leader) is { JoinRequest: not null })
        {
            return true;
        }

        foreach (var member in _members.InOrder)
        {
            if (member.JoinRequest is not null)
            {
                LeaderId = member.MemberId;
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// Selects the protocol as Kafka does. Each member votes for the first of its protocols that all members support. The protocol with the
    /// most votes wins; if several have the same number, the one that got a vote first. There is always one, because a member can join only
    /// if all members support one of its protocols.
    /// </summary>
    public string SelectProtocol()
    {
        var votes = new OrderedDictionary<string, int>(StringComparer.Ordinal);
        foreach (var member in _members.InOrder)
        {
            foreach (var protocol in member.Protocols)
            {
                if (_offers[protocol.Name] == _members.Count)
                {
                    votes[protocol.Name] = votes.GetValueOrDefault(protocol.Name) + 1;
                    break;
                }
            }
        }

        Ensure.That(votes.Count > 0, "members have a protocol in common");
        return votes.MaxBy(vote => vote.Value).Key;
    }

    /// <summary>Changes the state. <see cref="BeginGeneration"/> does this for the states in which a generation begins.</summary>
    public void TransitionTo(GroupState state, Now now)
    {
        State = state;
        StateTimestampMs = now.WallMs;
    }

    /// <summary>Begins the next generation with the members there are, or with none.</summary>
    public void BeginGeneration(Now now)
    {
        // A generation is an int32 on the wire. After the largest one, it starts at 1 again.
        Generation = Generation == int.MaxValue ? 1 : Generation + 1;
        ProtocolName = _members.Count == 0 ? null : SelectProtocol();
        Topics = ComputeTopics();
        TransitionTo(_members.Count == 0 ? GroupState.Empty : GroupState.CompletingRebalance, now);
    }
}

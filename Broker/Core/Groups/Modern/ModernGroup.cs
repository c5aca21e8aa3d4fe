using Kernel.Machines;
using Protocol.Wire;

namespace Broker.Core.Groups.Modern;

/// <summary>A live group whose coordinator assigns the partitions: a consumer group (KIP-848) or a share group. Its members are in the ledger. This has what is not stored.</summary>
internal sealed class ModernGroup(string groupId, Membership members) : Group(groupId)
{
    /// <summary>The epoch of a new group, and of its assignment of nothing.</summary>
    public const int FirstEpoch = 1;

    private static readonly AssignmentEpoch FirstTarget = new(FirstEpoch, 0);

    private readonly Dictionary<string, MemberSession> _sessions = new(StringComparer.Ordinal);
    private (GroupCluster? Cluster, ModernSettings? Settings) _settings;

    public override GroupType Type => members.Type;

    public override bool IsEmpty => members.Subscriptions.Count == 0;

    public override GroupListing Listing => new(GroupId, Type == GroupType.Share ? "share" : SubscribedTopics.ConsumerProtocolType, State) { Type = Type };

    public Membership Members => members;

    public GroupTopics Topics { get; } = new(members);

    public int Epoch => members.Epoch!.Epoch;

    public AssignmentEpoch Target => members.Target ?? FirstTarget;

    /// <summary>Whether all members have the partitions of the group's epoch.</summary>
    public bool IsReconciled => Epoch == Target.Epoch && members.StableIn(Epoch) == members.Subscriptions.Count;

    public GroupState State => IsEmpty ? GroupState.Empty
        : Type == GroupType.Share || IsReconciled ? GroupState.Stable
        : Epoch > Target.Epoch ? GroupState.Assigning
        : GroupState.Reconciling;

    /// <summary>In a share group: the partition that may deliver a record for the last time.</summary>
    public (PartitionId Partition, Instant Until)? Turn { get; set; }

    public override bool IsSubscribedTo(string topic) => Topics.Has(topic);

    public override bool IsConsuming(Instant now) => _sessions.Any(member => now < member.Value.Expiry.HeartbeatDue
        && members.Find(member.Key)?.Current is { Assigned.Count: > 0 } or { Revoking.Count: > 0 });

    public ModernSettings SettingsIn(GroupCluster cluster)
        => (_settings = _settings.Cluster == cluster ? _settings : (cluster, ModernSettings.Of(cluster, GroupId, Type))).Settings!;

    public MemberSession SessionOf(string memberId)
    {
        if (!_sessions.TryGetValue(memberId, out var session))
        {
            _sessions.Add(memberId, session = new(new(DeadlineKind.Session, this, memberId), new(DeadlineKind.Join, this, memberId)));
        }

        return session;
    }

    public void EndSession(string memberId)
    {
        if (_sessions.Remove(memberId, out var session))
        {
            DeadlineQueue.Clear(session.Expiry);
            DeadlineQueue.Clear(session.Rebalance);
        }
    }

    /// <summary>Finds the member of a request. FENCED_INSTANCE_ID: another member has its instance id now.</summary>
    public ErrorCode Find(string memberId, string? instanceId, out ModernMember? member)
    {
        member = instanceId is null ? members.Find(memberId) : members.FindInstance(instanceId);
        return member is null ? ErrorCode.UnknownMemberId : member.MemberId != memberId ? ErrorCode.FencedInstanceId : ErrorCode.None;
    }

    /// <summary>
    /// A member may commit with an earlier epoch if it has had the partitions since then (KIP-1251): its epoch can rise while a commit is on its way. One that is still revoking
    /// keeps its epoch, although partitions that it has given up may have new owners. It must not overwrite their offsets.
    /// </summary>
    public ErrorCode CheckCommit(GroupInput.CommitOffsets commit, GroupBug bug)
    {
        if (commit is { Producer: not null, Generation: < 0, MemberId: "", InstanceId: null })
        {
            return ErrorCode.None;
        }

        if (members.Find(commit.MemberId) is not { Current: var current } member)
        {
            return commit.InstanceId is { } instance && members.FindInstance(instance) is not null ? ErrorCode.FencedInstanceId : ErrorCode.UnknownMemberId;
        }

        var (epoch, isClassic) = (commit.Generation, member.Subscription.Classic is not null);
        bool MayCommit(PartitionId p) => current.Assigned.TryGetValue(p, out var since) || current.Revoking.TryGetValue(p, out since) ? since <= epoch
            : epoch == current.Epoch && (epoch == Target.Epoch || members.HoldersOf(p) == 0);

        return commit.IsOldVersion && !isClassic ? ErrorCode.UnsupportedVersion
            : epoch >= 0 && epoch <= current.Epoch && (bug == GroupBug.StaleCommitsAccepted || commit.Offsets.All(offset => MayCommit(new(offset.TopicId, offset.Partition)))) ? ErrorCode.None
            : isClassic || commit.Producer is not null ? ErrorCode.IllegalGeneration
            : ErrorCode.StaleMemberEpoch;
    }

    /// <param name="memberId">Null if the client does not ask as a member.</param>
    public ErrorCode CheckFetch(string? memberId, int epoch) => memberId is null && epoch < 0 ? ErrorCode.None
        : members.Find(memberId ?? "") is not { } member ? ErrorCode.UnknownMemberId
        : member.Current.Epoch == epoch ? ErrorCode.None
        : member.Subscription.Classic is null ? ErrorCode.StaleMemberEpoch
        : ErrorCode.IllegalGeneration;
}

/// <summary>What is not stored about a member. The member is removed when one of the deadlines passes.</summary>
/// <param name="Rebalance">Set while the member must revoke partitions or, if it is classic, join or sync.</param>
internal sealed record MemberSession(GroupDeadline Expiry, GroupDeadline Rebalance)
{
    /// <summary>Whether the member has said that it has exactly the partitions of its present assignment.</summary>
    public bool HasConfirmed { get; set; }

    /// <inheritdoc cref="GroupInput.ModernHeartbeat.PatternScope"/>
    public string? PatternScope { get; set; }
}

/// <summary>The effective settings of one consumer group or share group.</summary>
/// <param name="Assignors">The first one is the default.</param>
internal sealed record ModernSettings(int SessionTimeoutMs, int HeartbeatIntervalMs, int AssignmentIntervalMs, int MaxSize, IReadOnlyList<string> Assignors)
{
    public static ModernSettings Of(GroupCluster cluster, string groupId, GroupType type)
    {
        var kind = type == GroupType.Share ? "share" : "consumer";
        string[] named = [.. (cluster.Broker.Find("group.consumer.assignors") ?? "").Split(',', StringSplitOptions.TrimEntries).Intersect(Modern.Assignors.OfConsumers)];
        return new(
            cluster.Number(groupId, $"{kind}.session.timeout.ms"),
            cluster.Number(groupId, $"{kind}.heartbeat.interval.ms"),
            cluster.Number(groupId, $"{kind}.assignment.interval.ms"),
            cluster.Broker.Int($"group.{kind}.max.size"),
            type == GroupType.Share ? [Modern.Assignors.Simple] : named.Length > 0 ? named : Modern.Assignors.OfConsumers);
    }
}

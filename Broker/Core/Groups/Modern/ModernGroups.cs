using Kernel;
using Protocol.Wire;

namespace Broker.Core.Groups.Modern;

/// <summary>
/// Changes consumer groups and share groups, whichever protocol a member uses: members come and go, the group epoch rises, and targets are computed. Part of the
/// <see cref="GroupMachine"/>. A crash may keep only the first records of a change, so the epoch always rises first: a needless assignment does no harm.
/// </summary>
internal sealed class ModernGroups(GroupTable table)
{
    /// <summary>Adds a group that the ledger has, and starts its members' deadlines.</summary>
    public ModernGroup Restore(string groupId, Membership members)
    {
        var group = new ModernGroup(groupId, members);
        table.Replace(group);
        foreach (var member in members.Subscriptions.Keys.Select(id => members.Find(id)!))
        {
            StartSession(group, member);
            group.SessionOf(member.MemberId).Expiry.HeartbeatDue = null;
            if (member.Current.State == MemberState.Revoking)
            {
                StartRebalance(group, member);
            }

            // A crash has interrupted the handover of a static member, and the earlier incarnation is left.
            if (member.Subscription.InstanceId is { } instance && members.FindInstance(instance)?.MemberId != member.MemberId)
            {
                table.SetDeadline(group.SessionOf(member.MemberId).Expiry, 0);
            }
        }

        return group;
    }

    /// <summary>Stores a group without members. It replaces an empty classic group, and keeps its offsets.</summary>
    public ModernGroup Create(string groupId, GroupType type) => Store(groupId, [], new(groupId, type, new(ModernGroup.FirstEpoch, 0)));

    /// <summary>Stores a group with its members. Until its epoch is stored, a classic group with the id stays what it is.</summary>
    public ModernGroup Store(string groupId, IEnumerable<MembershipRecord> members, MembershipRecord.Epoch epoch)
    {
        GroupRecord[] removal = table.Ledger.FindGroup(groupId) is null ? [] : [new GroupRecord.GroupRemoved(groupId)];
        table.Append(null, [.. table.Ledger.Memberships.TombstonesOf(groupId), .. members, epoch, .. removal]);
        var group = Restore(groupId, table.Ledger.Memberships.Find(groupId)!);
        group.LastAppend = table.Appended;
        return group;
    }

    /// <summary>Null if the group exists and has this type.</summary>
    public GroupReply.Denied? WhyMissing(string groupId, GroupType type) => table.Find(groupId) switch
    {
        null => new(ErrorCode.GroupIdNotFound, $"Group {groupId} not found."),
        { } group when group.Type != type => new(ErrorCode.GroupIdNotFound, $"Group {groupId} is not a {(type == GroupType.Share ? "share" : "consumer")} group."),
        _ => null,
    };

    /// <summary>Null if the group can take the member.</summary>
    /// <param name="present">The member that it continues or replaces, if any.</param>
    public GroupReply.Denied? WhyRefused(ModernGroup group, ModernMember? present, MemberSubscription subscription)
    {
        var (members, maxSize) = (group.Members, group.SettingsIn(table.Cluster).MaxSize);
        return present is null && members.Subscriptions.Count >= maxSize ? new(ErrorCode.GroupMaxSizeReached, $"The group has {maxSize} members, which is its limit.")
            : ReferenceEquals(subscription, present?.Subscription) ? null
            : subscription.Pattern.Length > 0 && !members.Patterns.ContainsKey(subscription.Pattern) && members.Patterns.Count >= Limits.MaxPatternsPerGroup
                ? new(ErrorCode.InvalidRegularExpression, $"The members of a group may have at most {Limits.MaxPatternsPerGroup} different regular expressions.")
            : MembershipCodec.SizeOf(new MembershipRecord.Subscription("", group.Type, "", subscription)) > Limits.MaxGroupRecordBytes - (2 * Limits.MaxGroupStringBytes)
                ? new(ErrorCode.InvalidRequest, $"The subscription is too large. It must fit into a record of {Limits.MaxGroupRecordBytes} bytes.")
            : null;
    }

    /// <summary>A member joins, or sends a heartbeat. Returns it after one step towards its target.</summary>
    /// <param name="present">The member so far. If it has another id, it is the earlier incarnation of a static member, which hands over its partitions.</param>
    /// <param name="subscription">The same object as that of <paramref name="present"/> if nothing has changed.</param>
    /// <param name="owned">What the member says that it has; null if it does not say.</param>
    public ModernMember Update(ModernGroup group, string memberId, ModernMember? present, MemberSubscription subscription, IReadOnlySet<PartitionId>? owned)
    {
        var (id, type, before) = (group.GroupId, group.Type, present?.Subscription);
        var isResubscribed = !ReferenceEquals(subscription, before)
            && (HasOtherTopics(subscription, before?.Topics ?? [])
                || subscription.Pattern != (before?.Pattern ?? "")
                || subscription.Assignor != before?.Assignor);
        if (isResubscribed)
        {
            RaiseEpoch(group);
            ShareMatches(group, memberId, subscription);
        }

        if (!ReferenceEquals(subscription, before) || present!.MemberId != memberId)
        {
            table.Append(group, new MembershipRecord.Subscription(id, type, memberId, subscription));
        }

        if (present is not null && present.MemberId != memberId)
        {
            table.Append(group, new MembershipRecord.Target(id, type, memberId, present.Target), new MembershipRecord.Assignment(id, type, memberId, present.Current));
            Forget(group, present.MemberId);
        }

        Refresh(group, isResubscribed);
        var member = Reconcile(group, group.Members.Find(memberId)!, owned, isResubscribed);
        StartSession(group, member);
        return member;
    }

    /// <summary>Notices new and deleted topics and partitions, and computes the targets if that is due.</summary>
    /// <param name="hasNewEpoch">The epoch has risen in this step already.</param>
    public void Refresh(ModernGroup group, bool hasNewEpoch = false)
    {
        var topics = group.Topics.In(table.Cluster.Image);
        var hash = table.Settings.Bug == GroupBug.PartitionCountIgnored ? topics.Count : group.Topics.Hash;
        if (hash != group.Members.Epoch!.TopicsHash)
        {
            table.Append(group, new MembershipRecord.Epoch(group.GroupId, group.Type, new(group.Epoch + (hasNewEpoch ? 0 : 1), hash)));
        }

        // Members that come in quick succession share an assignment. The first one need not wait, and neither do any after the clock was set back.
        var sinceMs = table.Now.WallMs - group.Target.TimeMs;
        if (group.Epoch > group.Target.Epoch && (group.Members.Targets.Count == 0 || sinceMs < 0 || sinceMs >= group.SettingsIn(table.Cluster).AssignmentIntervalMs))
        {
            ComputeTargets(group, topics.Values.ToDictionary(static topic => topic.Id, static topic => topic.PartitionCount));
        }
    }

    /// <summary>Removes a member that has left, or that has missed a deadline.</summary>
    public void Remove(ModernGroup group, string memberId)
    {
        if (table.Settings.Bug != GroupBug.LeavingKeepsEpoch)
        {
            RaiseEpoch(group);
        }

        if (group.Members.Subscriptions.Count == 1)
        {
            RestartRetention(group);
        }

        Forget(group, memberId);
    }

    /// <summary>The offsets of the empty group expire from now on.</summary>
    public void RestartRetention(ModernGroup group)
        => table.Append(group, new MembershipRecord.TargetEpoch(group.GroupId, group.Type, group.Target with { TimeMs = table.Now.WallMs }));

    public void StartSession(ModernGroup group, ModernMember member)
        => table.RestartSession(
            group.SessionOf(member.MemberId).Expiry,
            member.Subscription.Classic?.SessionTimeoutMs ?? group.SettingsIn(table.Cluster).SessionTimeoutMs);

    /// <summary>The member has its rebalance timeout for its next step, unless that has begun already.</summary>
    public void StartRebalance(ModernGroup group, ModernMember member)
    {
        if (group.SessionOf(member.MemberId).Rebalance is { Due: null } deadline)
        {
            table.SetDeadline(deadline, member.Subscription.RebalanceTimeoutMs);
        }
    }

    public void Describe(GroupInput.DescribeModern input)
    {
        if (WhyMissing(input.GroupId, input.Type) is { } refusal)
        {
            table.Answer(input.Request, refusal);
            return;
        }

        var group = (ModernGroup)table.Groups[input.GroupId];
        table.AnswerAfter(group.LastAppend, input.Request, new GroupReply.DescribedModern(group.State, group.Epoch, group.Target.Epoch, AssignorOf(group), MembersOf(group)));
    }

    /// <summary>Static members come first, by instance id. So the assignor range gives them the same partitions after a restart.</summary>
    public static List<ModernMember> MembersOf(ModernGroup group) => [.. group.Members.Subscriptions.Keys.Select(id => group.Members.Find(id)!)
        .OrderBy(static member => member.Subscription.InstanceId is null).ThenBy(static member => member.Subscription.InstanceId, StringComparer.Ordinal)
        .ThenBy(static member => member.MemberId, StringComparer.Ordinal)];

    /// <summary>A gateway removes a deleted topic from the matches of one member after the other. That needs no new assignment.</summary>
    private bool HasOtherTopics(MemberSubscription subscription, IReadOnlyList<string> before) =>
        subscription.Topics.Except(before).Any()
        || before.Except(subscription.Topics).Any(gone => subscription.Pattern.Length == 0 || table.Cluster.Image.Find(gone) is not null);

    /// <summary>
    /// Gives the topics that a gateway has found for one member's regular expression to all members for which it would find them too.
    /// Otherwise the first member would get all partitions of a new topic, and each other member would cause a further rebalance.
    /// </summary>
    private void ShareMatches(ModernGroup group, string memberId, MemberSubscription resolved)
    {
        if (group.SessionOf(memberId).PatternScope is not { } scope)
        {
            return;
        }

        foreach (var (otherId, other) in group.Members.Subscriptions.ToList())
        {
            var isAlike = otherId != memberId && other.Pattern == resolved.Pattern && group.SessionOf(otherId).PatternScope == scope;
            if (!isAlike || other.Topics.SequenceEqual(resolved.Topics))
            {
                continue;
            }

            // No topic is taken away: the other member's gateway may know a newer one, and would not send it again.
            var wider = other with { Topics = [.. other.Topics.Union(resolved.Topics).Order(StringComparer.Ordinal)] };
            if (wider.Topics.Count > other.Topics.Count && WhyRefused(group, group.Members.Find(otherId), wider) is null)
            {
                table.Append(group, new MembershipRecord.Subscription(group.GroupId, group.Type, otherId, wider));
            }
        }
    }

    private ModernMember Reconcile(ModernGroup group, ModernMember member, IReadOnlySet<PartitionId>? owned, bool isResubscribed)
    {
        if (member.Current.State == MemberState.Stable && member.Current.Epoch == group.Target.Epoch && !isResubscribed)
        {
            return member;
        }

        // The target may be older than the subscription.
        var topics = group.Topics.Of(member.Subscription).Select(static topic => topic.Id).ToHashSet();
        var next = Reconciliation.Next(group, member.Current, member.Target.Where(partition => topics.Contains(partition.TopicId)).ToHashSet(), owned, table.Settings.Bug);
        if (ReferenceEquals(next, member.Current))
        {
            return member;
        }

        table.Append(group, new MembershipRecord.Assignment(group.GroupId, group.Type, member.MemberId, next));
        DeadlineQueue.Clear(group.SessionOf(member.MemberId).Rebalance);
        if (next.State == MemberState.Revoking)
        {
            StartRebalance(group, member);
        }

        return member with { Current = next };
    }

    private void ComputeTargets(ModernGroup group, Dictionary<Guid, int> counts)
    {
        var members = MembersOf(group);
        var targets = Assignors.Assign(
            AssignorOf(group), members.ConvertAll(member => new Assignee([.. group.Topics.Of(member.Subscription).Select(static topic => topic.Id)], member.Target)), counts);
        table.Append(
            group,
            [
                .. members.Index().Where(pair => !pair.Item.Target.SetEquals(targets[pair.Index]))
                    .Select(pair => new MembershipRecord.Target(group.GroupId, group.Type, pair.Item.MemberId, targets[pair.Index].ToHashSet())),
                new MembershipRecord.TargetEpoch(group.GroupId, group.Type, new(group.Epoch, table.Now.WallMs)),
            ]);
    }

    /// <summary>The assignor that most members prefer. If none has a preference, the default.</summary>
    private string AssignorOf(ModernGroup group)
        => group.SettingsIn(table.Cluster).Assignors.MaxBy(name => group.Members.Subscriptions.Values.Count(member => member.Assignor == name))!;

    private void RaiseEpoch(ModernGroup group) => table.Append(group, new MembershipRecord.Epoch(group.GroupId, group.Type, group.Members.Epoch! with { Epoch = group.Epoch + 1 }));

    /// <summary>The subscription goes last: without it, nothing would remove the other records.</summary>
    private void Forget(ModernGroup group, string memberId)
    {
        var (id, type) = (group.GroupId, group.Type);
        table.Append(
            group, new MembershipRecord.Assignment(id, type, memberId, null), new MembershipRecord.Target(id, type, memberId, null), new MembershipRecord.Subscription(id, type, memberId, null));
        group.EndSession(memberId);
    }
}

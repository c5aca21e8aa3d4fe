using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Broker.Core.Groups.Modern;

/// <summary>
/// Serves the classic members of consumer groups (KIP-848). JoinGroup takes a member one step towards its target and is answered at once. The member's epoch is its generation,
/// and SyncGroup returns its partitions. No member leads. Heartbeat tells a member when to join again. Part of the <see cref="GroupMachine"/>.
/// </summary>
internal sealed class ClassicGuests(GroupTable table, ModernGroups groups, GroupMigration migration)
{
    /// <summary>Handles JoinGroup, SyncGroup, Heartbeat or LeaveGroup. Returns false if the group is not a consumer group, or is no longer one.</summary>
    public bool TryHandle(GroupInput input)
    {
        switch (input)
        {
            case GroupInput.Join join when Find(join.GroupId) is { } group && table.Settings.AllowsSession(join.SessionTimeoutMs):
                if (group.IsEmpty)
                {
                    migration.DowngradeEmpty(group);
                    return false;
                }

                return Answer(group, join.Request, Join(group, join));
            case GroupInput.Sync sync when Find(sync.GroupId) is { } group:
                return Answer(group, sync.Request, Sync(group, sync));
            case GroupInput.Heartbeat beat when Find(beat.GroupId) is { } group && !migration.TryDowngrade(group):
                return Answer(group, beat.Request, new GroupReply.Plain(Heartbeat(group, beat)));
            case GroupInput.Leave leave when Find(leave.GroupId) is { } group:
                var left = new GroupReply.Left(ErrorCode.None, [.. leave.Members.Select(member => Leave(group, member))]);
                migration.TryDowngrade(group);
                return Answer(group, leave.Request, left);
            default:
                return false;
        }
    }

    private static ErrorCode Validate(ModernGroup group, string memberId, string? instanceId, int generation, out ModernMember member)
    {
        var error = group.Find(memberId, instanceId, out var found);
        member = found!;
        return error != ErrorCode.None ? error
            : member.Subscription.Classic is null ? ErrorCode.UnknownMemberId
            : member.Current.Epoch != generation ? ErrorCode.IllegalGeneration
            : ErrorCode.None;
    }

    private ModernGroup? Find(string groupId) => table.Find(groupId) is ModernGroup { Type: GroupType.Consumer } group ? group : null;

    private bool Answer(ModernGroup group, long request, GroupReply reply)
    {
        table.AnswerAfter(group.LastAppend, request, reply);
        return true;
    }

    private GroupReply.Joined Join(ModernGroup group, GroupInput.Join join)
    {
        // The classic members need a protocol in common, for the time after a downgrade.
        var members = group.Members;
        if (join.ProtocolType != SubscribedTopics.ConsumerProtocolType || !join.Protocols.Any(offered => members.Protocols.GetValueOrDefault(offered.Name) == members.ClassicCount))
        {
            return GroupReply.Joined.Refused(ErrorCode.InconsistentGroupProtocol, join.MemberId);
        }

        var memberId = join.MemberId.Length > 0 ? join.MemberId : ClassicGroups.NewMemberId(join);
        if (join is { MemberId: "", InstanceId: null, NeedsKnownId: true })
        {
            return GroupReply.Joined.Refused(ErrorCode.MemberIdRequired, memberId);
        }

        var error = group.Find(memberId, join.InstanceId, out var present);
        if (error != ErrorCode.None && join is { InstanceId: not null, MemberId: not "" })
        {
            return GroupReply.Joined.Refused(error, join.MemberId);
        }

        if (ConsumerProtocol.Read<ConsumerProtocolSubscription>(join.Protocols[0].Metadata) is not { } said)
        {
            return GroupReply.Joined.Refused(ErrorCode.UnknownServerError, join.MemberId);
        }

        var subscription = ConsumerProtocol.ToMember(said, join.InstanceId, join.ClientId, join.ClientHost, join.RebalanceTimeoutMs, new(join.SessionTimeoutMs, join.Protocols));
        if (groups.WhyRefused(group, present, subscription) is { } refusal)
        {
            return GroupReply.Joined.Refused(refusal.Error, "");
        }

        var member = groups.Update(group, memberId, present, subscription, ConsumerProtocol.OwnedIn(said, table.Cluster.Image));
        DeadlineQueue.Clear(group.SessionOf(memberId).Rebalance);
        groups.StartRebalance(group, member);
        return new(ErrorCode.None, memberId, member.Current.Epoch, SubscribedTopics.ConsumerProtocolType, join.Protocols[0].Name, "", false, []);
    }

    private GroupReply.Synced Sync(ModernGroup group, GroupInput.Sync sync)
    {
        var error = Validate(group, sync.MemberId, sync.InstanceId, sync.Generation, out var member);
        var protocol = member?.Subscription.Classic?.Protocols[0].Name;
        error = error != ErrorCode.None ? error
            : sync.ProtocolType is not (null or SubscribedTopics.ConsumerProtocolType) || (sync.ProtocolName ?? protocol) != protocol ? ErrorCode.InconsistentGroupProtocol
            : member!.Current.Epoch < group.Target.Epoch && member.Current.State != MemberState.Revoking ? ErrorCode.RebalanceInProgress
            : ErrorCode.None;
        if (error != ErrorCode.None)
        {
            return GroupReply.Synced.Refused(error);
        }

        DeadlineQueue.Clear(group.SessionOf(sync.MemberId).Rebalance);
        groups.StartSession(group, member!);
        return new(ErrorCode.None, SubscribedTopics.ConsumerProtocolType, protocol, ConsumerProtocol.WriteAssignment(member!, table.Cluster.Image));
    }

    private ErrorCode Heartbeat(ModernGroup group, GroupInput.Heartbeat beat)
    {
        if (Validate(group, beat.MemberId, beat.InstanceId, beat.Generation, out var member) is var error and not ErrorCode.None)
        {
            return error;
        }

        groups.StartSession(group, member);
        groups.Refresh(group);

        // Each JoinGroup stops an eager member. So one that waits for partitions joins again only when it can get all of them.
        var current = member.Current;
        var mustJoin = current.Epoch < group.Target.Epoch || current.State == MemberState.Revoking
            || (current.State == MemberState.Waiting && member.Target.All(partition => current.Assigned.ContainsKey(partition) || Reconciliation.IsFree(group, current, partition)));
        if (mustJoin)
        {
            groups.StartRebalance(group, member);
        }

        return mustJoin ? ErrorCode.RebalanceInProgress : ErrorCode.None;
    }

    /// <summary>An administrator may remove members of either protocol, and a static one by its instance id alone.</summary>
    private ErrorCode Leave(ModernGroup group, LeavingMember leaving)
    {
        var error = group.Find(leaving.MemberId, leaving.InstanceId, out var member);
        if (member is null || (error != ErrorCode.None && leaving.MemberId.Length > 0))
        {
            return error;
        }

        groups.Remove(group, member.MemberId);
        return ErrorCode.None;
    }
}

using Broker.Core.Groups.Modern;
using Kernel;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Broker.Core.Groups;

/// <content>JoinGroup: who may enter, in the order of Kafka's checks.</content>
internal sealed partial class ClassicGroups
{
    private void Join(GroupInput.Join join)
    {
        if (join.GroupId.Length == 0)
        {
            Refuse(join, ErrorCode.InvalidGroupId);
        }
        else if (!table.Settings.AllowsSession(join.SessionTimeoutMs))
        {
            Refuse(join, ErrorCode.InvalidSessionTimeout);
        }
        else if (Find(join.GroupId) is not { } group)
        {
            JoinNewGroup(join);
        }
        else if (!HasRoomFor(group, join.MemberId))
        {
            table.Answer(join.Request, GroupReply.Joined.Refused(ErrorCode.GroupMaxSizeReached, ""));
        }
        else if (!group.Accepts(join.ProtocolType, join.Protocols))
        {
            Refuse(join, ErrorCode.InconsistentGroupProtocol);
        }
        else if (join.MemberId.Length == 0)
        {
            JoinUnknown(group, join);
        }
        else
        {
            JoinKnown(group, join);
        }
    }

    private void JoinNewGroup(GroupInput.Join join)
    {
        var group = new ClassicGroup(join.GroupId);
        if (table.Find(join.GroupId) is not null)
        {
            Refuse(join, ErrorCode.InconsistentGroupProtocol);
        }
        else if (join.MemberId.Length > 0)
        {
            Refuse(join, ErrorCode.UnknownMemberId);
        }
        else if (!group.Accepts(join.ProtocolType, join.Protocols))
        {
            Refuse(join, ErrorCode.InconsistentGroupProtocol);
        }
        else
        {
            table.Groups.Add(join.GroupId, group);
            JoinUnknown(group, join);
        }
    }

    private void JoinUnknown(ClassicGroup group, GroupInput.Join join)
    {
        var memberId = NewMemberId(join);
        if (join.InstanceId is { } instance)
        {
            if (group.MemberIdOf(instance) is { } present)
            {
                ReplaceStatic(group, group.Find(present)!, memberId, join);
            }
            else
            {
                AddMember(group, memberId, join);
            }
        }
        else if (!join.NeedsKnownId)
        {
            AddMember(group, memberId, join);
        }
        else if (group.PendingCount >= Limits.MaxPendingMembersPerGroup)
        {
            table.Answer(join.Request, GroupReply.Joined.Refused(ErrorCode.GroupMaxSizeReached, ""));
        }
        else
        {
            table.Deadlines.Set(group.AddPending(memberId, _pending), Now.Monotonic + TimeSpan.FromMilliseconds(join.SessionTimeoutMs));
            if (_pending.Count > Limits.MaxPendingMembersPerShard)
            {
                // Clients use their new id at once, so the oldest one is probably not needed any more. If it is, the client asks for another id.
                var oldest = _pending.First!.Value;
                EndSession((ClassicGroup)oldest.Group, oldest.MemberId!);
            }

            table.Answer(join.Request, GroupReply.Joined.Refused(ErrorCode.MemberIdRequired, memberId));
        }
    }

    private void JoinKnown(ClassicGroup group, GroupInput.Join join)
    {
        if (group.IsPending(join.MemberId))
        {
            // Only dynamic members get an id before they join, so a static member cannot have one of these. Kafka returns this error, too.
            if (join.InstanceId is not null)
            {
                Refuse(join, ErrorCode.UnknownServerError);
            }
            else
            {
                AddMember(group, join.MemberId, join);
            }

            return;
        }

        var error = group.Validate(join.MemberId, join.InstanceId);
        if (error != ErrorCode.None)
        {
            Refuse(join, error);
            return;
        }

        var member = group.Find(join.MemberId)!;
        var isLeader = group.IsLeader(join.MemberId);

        // If a member joins again with the same protocols, it did not get the response: it gets the current generation. But if the leader
        // of a stable group joins again, it wants a new assignment.
        var isRepeated = member.Offers(join.Protocols)
            && (group.State == GroupState.CompletingRebalance || (group.State == GroupState.Stable && !isLeader));
        if (isRepeated)
        {
            Touch(table, member);
            table.Answer(join.Request, Joined(group, member, isLeader, skipAssignment: false));
            return;
        }

        UpdateMember(group, member, join);
        RebalanceOrCompleteJoin(group);
    }

    private void AddMember(ClassicGroup group, string memberId, GroupInput.Join join)
    {
        var member = new ClassicMember(group, memberId, join.InstanceId, join.ClientId, join.ClientHost)
        {
            SessionTimeoutMs = join.SessionTimeoutMs,
            RebalanceTimeoutMs = join.RebalanceTimeoutMs,
            IsNew = true,
        };
        if (group.State == GroupState.PreparingRebalance && group.IsInitialRebalance)
        {
            group.HasNewMember = true;
        }

        group.Add(member, join.ProtocolType, join.Protocols);
        group.SetJoinRequest(member, join.Request);
        table.Deadlines.Set(member.Session, Now.Monotonic + table.Settings.NewMemberJoinTimeout);
        RebalanceOrCompleteJoin(group);
    }

    private void UpdateMember(ClassicGroup group, ClassicMember member, GroupInput.Join join)
    {
        // The client sends a second JoinGroup only if it no longer waits for the response to the first.
        if (member.JoinRequest is { } superseded)
        {
            table.Answer(superseded, GroupReply.Joined.Refused(ErrorCode.RebalanceInProgress, member.MemberId));
        }

        group.SetProtocols(member, join.Protocols);
        member.SessionTimeoutMs = join.SessionTimeoutMs;
        group.SetRebalanceTimeout(member, join.RebalanceTimeoutMs);
        group.SetJoinRequest(member, join.Request);
        if (!member.IsNew)
        {
            DeadlineQueue.Clear(member.Session);
        }
    }

    /// <summary>A static member has started again and takes the place of its former incarnation (KIP-345).</summary>
    private void ReplaceStatic(ClassicGroup group, ClassicMember old, string memberId, GroupInput.Join join)
    {
        var formerLeader = group.LeaderId ?? "";
        var isSettled = group.State == GroupState.Stable && !OwesRebalance(group, old);
        AnswerWaiting(group, old, ErrorCode.FencedInstanceId);
        var member = group.Replace(old, memberId, join.ClientId, join.ClientHost);
        group.SetProtocols(member, join.Protocols);
        member.SessionTimeoutMs = join.SessionTimeoutMs;
        group.SetRebalanceTimeout(member, join.RebalanceTimeoutMs);
        if (isSettled && group.SelectProtocol() == group.ProtocolName)
        {
            KeepAssignment(group, member, formerLeader, join);
            return;
        }

        group.SetJoinRequest(member, join.Request);
        if (member.IsNew)
        {
            table.Deadlines.Set(member.Session, Now.Monotonic + table.Settings.NewMemberJoinTimeout);
        }

        if (group.State == GroupState.PreparingRebalance)
        {
            CompleteJoinWhenAllHave(group);
        }
        else
        {
            // The leader may be assigning partitions to the member's old id, so a new rebalance is needed.
            PrepareRebalance(group);
        }
    }

    /// <summary>
    /// Whether a cooperative consumer has to give up partitions that no member has got yet (KIP-429). It would join again after that, but
    /// its next incarnation does not know of them.
    /// </summary>
    private static bool OwesRebalance(ClassicGroup group, ClassicMember member)
    {
        if (!group.IsConsumerGroup
            || ConsumerProtocol.Read<ConsumerProtocolSubscription>(member.MetadataFor(group.ProtocolName)) is not { } said)
        {
            return false;
        }

        var waiting = said.OwnedPartitions.SelectMany(static owned => owned.Partitions.Select(index => (owned.Topic, index))).ToHashSet();
        foreach (var owner in group.Members.Prepend(member).TakeWhile(_ => waiting.Count > 0))
        {
            var assigned = ConsumerProtocol.Read<ConsumerProtocolAssignment>(owner.Assignment)?.AssignedPartitions ?? [];
            waiting.ExceptWith(assigned.SelectMany(static topic => topic.Partitions.Select(index => (topic.Topic, index))));
        }

        return waiting.Count > 0;
    }

    /// <summary>The restarted static member can stay in the current generation. It gets its assignment back once its new id is in the log.</summary>
    private void KeepAssignment(ClassicGroup group, ClassicMember member, string formerLeader, GroupInput.Join join)
    {
        group.RefreshTopics();
        StartSession(member);
        var decision = table.Ledger.Decide(new GroupCommand.StoreGroup(group.GroupId, group.ToImage(null)), Now);
        if (decision.Reply.Error != ErrorCode.None)
        {
            Refuse(join, decision.Reply.Error);
            PrepareRebalance(group);
            return;
        }

        table.Append(group, decision.Records);
        var isLeader = group.IsLeader(member.MemberId);

        // A client without KIP-814 assigns all partitions again if it leads the group. So it must not learn that it does.
        var reply = join.CanSkipAssignment
            ? Joined(group, member, isLeader, skipAssignment: isLeader)
            : Joined(group, member, withMembers: false, skipAssignment: false) with { Leader = formerLeader };
        table.AnswerAfter(group.LastAppend, join.Request, reply);
    }

    private bool HasRoomFor(ClassicGroup group, string memberId) => group.State switch
    {
        GroupState.PreparingRebalance => group.Find(memberId) is { JoinRequest: not null } || group.AwaitingJoinCount < table.Settings.MaxSize,
        GroupState.CompletingRebalance or GroupState.Stable => group.Find(memberId) is not null || group.MemberCount < table.Settings.MaxSize,
        _ => true,
    };

    private static GroupReply.Joined Joined(ClassicGroup group, ClassicMember member, bool withMembers, bool skipAssignment)
    {
        var members = Array.Empty<JoinedMember>();
        if (withMembers)
        {
            members = new JoinedMember[group.MemberCount];
            var i = 0;
            foreach (var m in group.Members)
            {
                members[i++] = new JoinedMember(m.MemberId, m.InstanceId, m.MetadataFor(group.ProtocolName));
            }
        }

        return new GroupReply.Joined(
            ErrorCode.None, member.MemberId, group.Generation, group.ProtocolType, group.ProtocolName, group.LeaderId ?? "", skipAssignment, members);
    }

    public static string NewMemberId(GroupInput.Join join)
        => $"{GroupStrings.Cut(join.InstanceId ?? join.ClientId, Limits.MaxClientIdCharsInMemberId)}-{join.Uuid}";

    private void Refuse(GroupInput.Join join, ErrorCode error) => table.Answer(join.Request, GroupReply.Joined.Refused(error, join.MemberId));
}

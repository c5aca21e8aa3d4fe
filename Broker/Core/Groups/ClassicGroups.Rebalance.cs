using Protocol.Wire;

namespace Broker.Core.Groups;

/// <content>Rebalances: which members the group waits for, when the next generation begins, and which members are removed.</content>
internal sealed partial class ClassicGroups
{
    /// <summary>Call this after a member joined, left or changed. Starts a rebalance, or checks whether the current one is complete.</summary>
    private void RebalanceOrCompleteJoin(ClassicGroup group)
    {
        if (group.State == GroupState.PreparingRebalance)
        {
            CompleteJoinWhenAllHave(group);
        }
        else
        {
            PrepareRebalance(group);
        }
    }

    private void PrepareRebalance(ClassicGroup group)
    {
        if (group.State == GroupState.CompletingRebalance)
        {
            RefuseSyncs(group, ErrorCode.RebalanceInProgress);
        }

        DeadlineQueue.Clear(group.SyncDeadline);
        foreach (var member in group.Members)
        {
            member.OwesSync = false;
        }

        // A group that changes regions is not new. Its records wait, so its first member reads them until the others arrive.
        group.IsInitialRebalance = group.State == GroupState.Empty && !group.HasRunElsewhere;
        group.HasRunElsewhere = false;
        group.RebalanceStart = Now.Monotonic;
        group.TransitionTo(GroupState.PreparingRebalance, Now);
        if (group.IsInitialRebalance)
        {
            // A new group usually gets more members soon. Each one that joins within this delay saves a rebalance.
            var left = group.RebalanceTimeout - table.Settings.InitialRebalanceDelay;
            group.HasNewMember = false;
            group.InitialDelay = table.Settings.InitialRebalanceDelay;
            group.InitialDelayLeft = left > TimeSpan.Zero ? left : TimeSpan.Zero;
            table.Deadlines.Set(group.JoinDeadline, Now.Monotonic + group.InitialDelay);
        }
        else
        {
            CompleteJoinWhenAllHave(group);
        }
    }

    /// <summary>
    /// Completes the rebalance if all members have joined. Otherwise waits for the others, at most for the longest rebalance timeout. An initial rebalance always
    /// waits for its full delay.
    /// </summary>
    private void CompleteJoinWhenAllHave(ClassicGroup group)
    {
        if (group.IsInitialRebalance)
        {
            return;
        }

        if (group.HaveAllJoined)
        {
            CompleteJoin(group);
        }
        else
        {
            table.Deadlines.Set(group.JoinDeadline, group.RebalanceStart + group.RebalanceTimeout);
        }
    }

    private void EndJoin(ClassicGroup group)
    {
        if (group.State != GroupState.PreparingRebalance)
        {
            return;
        }

        if (group.IsInitialRebalance && group.HasNewMember && group.InitialDelayLeft > TimeSpan.Zero)
        {
            var delay = group.InitialDelayLeft < table.Settings.InitialRebalanceDelay ? group.InitialDelayLeft : table.Settings.InitialRebalanceDelay;
            var left = group.InitialDelayLeft - group.InitialDelay;
            group.HasNewMember = false;
            group.InitialDelay = delay;
            group.InitialDelayLeft = left > TimeSpan.Zero ? left : TimeSpan.Zero;
            table.Deadlines.Set(group.JoinDeadline, Now.Monotonic + delay);
            return;
        }

        CompleteJoin(group);
    }

    private void CompleteJoin(ClassicGroup group)
    {
        DeadlineQueue.Clear(group.JoinDeadline);
        foreach (var member in group.Members.Where(m => m.InstanceId is null && m.JoinRequest is null).ToList())
        {
            group.Remove(member);
        }

        if (!group.TryElectLeader() && group.MemberCount > 0)
        {
            // Only static members are left, and none has joined again. Those that have failed are removed when their sessions end, so the group waits at least that
            // long.
            var wait = group.RebalanceTimeout > table.Settings.MinSessionTimeout ? group.RebalanceTimeout : table.Settings.MinSessionTimeout;
            group.IsInitialRebalance = false;
            group.RebalanceStart = Now.Monotonic;
            table.Deadlines.Set(group.JoinDeadline, Now.Monotonic + wait);
            return;
        }

        group.IsInitialRebalance = false;
        group.BeginGeneration(Now);
        if (group.State == GroupState.Empty)
        {
            table.Execute(group, new GroupCommand.StoreGroup(group.GroupId, group.ToImage(null)));
            return;
        }

        foreach (var member in group.Members)
        {
            if (member.JoinRequest is { } request)
            {
                group.SetJoinRequest(member, null);
                table.Answer(request, Joined(group, member, group.IsLeader(member.MemberId), skipAssignment: false));
            }

            member.IsNew = false;
            member.OwesSync = true;
            StartSession(member);
        }

        table.Deadlines.Set(group.SyncDeadline, Now.Monotonic + group.RebalanceTimeout);
    }

    /// <summary>Removes the members that did not send SyncGroup in time, and starts another rebalance.</summary>
    private void EndSync(ClassicGroup group)
    {
        if (group.State is not (GroupState.CompletingRebalance or GroupState.Stable))
        {
            return;
        }

        var late = group.Members.Where(m => m.OwesSync).ToList();
        if (late.Count == 0)
        {
            return;
        }

        foreach (var member in late)
        {
            AnswerWaiting(group, member, ErrorCode.UnknownMemberId);
            group.Remove(member);
        }

        PrepareRebalance(group);
    }

    private void EndSession(ClassicGroup group, string memberId)
    {
        if (group.RemovePending(memberId))
        {
            if (group.State == GroupState.PreparingRebalance)
            {
                CompleteJoinWhenAllHave(group);
            }

            DropWhenNeverJoined(group);
        }
        else if (group.Find(memberId) is { } member)
        {
            RemoveMember(group, member);
        }
    }

    /// <summary>Removes an empty group at once if nothing was ever written for it. Other empty groups stay until the next retention check.</summary>
    private void DropWhenNeverJoined(ClassicGroup group)
    {
        if (group is { State: GroupState.Empty, PendingCount: 0, LastAppend: 0 } && !table.Ledger.Contains(group.GroupId))
        {
            table.Groups.Remove(group.GroupId);
        }
    }

    /// <summary>Removes a member, and lets the others rebalance.</summary>
    public void RemoveMember(ClassicGroup group, ClassicMember member)
    {
        AnswerWaiting(group, member, ErrorCode.UnknownMemberId);
        group.Remove(member);
        RebalanceOrCompleteJoin(group);
    }

    /// <summary>Removes all members at once, so that no generation begins for some of them.</summary>
    public void RemoveAll(ClassicGroup group)
    {
        foreach (var member in group.Members.ToList())
        {
            AnswerWaiting(group, member, ErrorCode.UnknownMemberId);
            group.Remove(member);
        }

        group.RemoveAllPending();
        RebalanceOrCompleteJoin(group);
    }

    /// <summary>Answers the waiting requests of a member that is being removed or replaced.</summary>
    private void AnswerWaiting(ClassicGroup group, ClassicMember member, ErrorCode error)
    {
        if (member.JoinRequest is { } join)
        {
            group.SetJoinRequest(member, null);
            table.Answer(join, GroupReply.Joined.Refused(error, error == ErrorCode.UnknownMemberId ? "" : member.MemberId));
        }

        if (member.SyncRequest is { } sync)
        {
            member.SyncRequest = null;
            table.Answer(sync, GroupReply.Synced.Refused(error));
        }
    }

    private void Leave(GroupInput.Leave input)
    {
        if (input.GroupId.Length == 0)
        {
            table.Answer(input.Request, new GroupReply.Left(ErrorCode.InvalidGroupId, []));
            return;
        }

        var errors = new ErrorCode[input.Members.Count];
        if (Find(input.GroupId) is not { } group)
        {
            Array.Fill(errors, ErrorCode.UnknownMemberId);
            table.Answer(input.Request, new GroupReply.Left(ErrorCode.None, errors));
            return;
        }

        var before = group.LastAppend;
        var hasLeft = false;
        for (var i = 0; i < errors.Length; i++)
        {
            errors[i] = LeaveOne(group, input.Members[i]);
            hasLeft |= errors[i] == ErrorCode.None;
        }

        if (hasLeft && group.State != GroupState.Empty)
        {
            RebalanceOrCompleteJoin(group);
        }

        DropWhenNeverJoined(group);

        var reply = new GroupReply.Left(ErrorCode.None, errors);
        table.AnswerAfter(group.LastAppend == before ? 0 : group.LastAppend, input.Request, reply);
    }

    private ErrorCode LeaveOne(ClassicGroup group, LeavingMember leaving)
    {
        var memberId = leaving.MemberId;
        if (memberId.Length == 0)
        {
            // An administrator removes a static member by its instance id alone (KIP-345).
            if (leaving.InstanceId is not { } instance || group.MemberIdOf(instance) is not { } present)
            {
                return ErrorCode.UnknownMemberId;
            }

            memberId = present;
        }
        else if (group.RemovePending(memberId))
        {
            return ErrorCode.None;
        }
        else
        {
            var error = group.Validate(memberId, leaving.InstanceId);
            if (error != ErrorCode.None)
            {
                return error;
            }
        }

        var member = group.Find(memberId)!;
        AnswerWaiting(group, member, ErrorCode.UnknownMemberId);
        group.Remove(member);
        return ErrorCode.None;
    }
}

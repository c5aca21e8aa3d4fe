using Protocol.Wire;

namespace Broker.Core.Groups;

/// <content>SyncGroup: the leader's assignments are stored, then every member gets its own.</content>
internal sealed partial class ClassicGroups
{
    private void Sync(GroupInput.Sync sync)
    {
        if (sync.GroupId.Length == 0)
        {
            Refuse(sync, ErrorCode.InvalidGroupId);
            return;
        }

        if (Find(sync.GroupId) is not { } group)
        {
            Refuse(sync, ErrorCode.UnknownMemberId);
            return;
        }

        var error = group.Validate(sync.MemberId, sync.InstanceId);
        if (error != ErrorCode.None)
        {
            Refuse(sync, error);
        }
        else if (sync.Generation != group.Generation)
        {
            Refuse(sync, ErrorCode.IllegalGeneration);
        }
        else if (Differs(sync.ProtocolType, group.ProtocolType) || Differs(sync.ProtocolName, group.ProtocolName))
        {
            Refuse(sync, ErrorCode.InconsistentGroupProtocol);
        }
        else
        {
            SyncMember(group, group.Find(sync.MemberId)!, sync);
        }

        static bool Differs(string? said, string? present) => said is not null && present is not null && said != present;
    }

    private void SyncMember(ClassicGroup group, ClassicMember member, GroupInput.Sync sync)
    {
        switch (group.State)
        {
            case GroupState.PreparingRebalance:
                Refuse(sync, ErrorCode.RebalanceInProgress);
                break;
            case GroupState.CompletingRebalance:
                if (member.SyncRequest is { } superseded)
                {
                    table.Answer(superseded, GroupReply.Synced.Refused(ErrorCode.RebalanceInProgress));
                }

                member.SyncRequest = sync.Request;
                member.OwesSync = false;
                DeadlineQueue.Clear(member.Session);
                if (group.IsLeader(member.MemberId) && group.AssignedGeneration != group.Generation)
                {
                    StoreAssignments(group, sync.Assignments);
                }

                break;
            case GroupState.Stable:
                member.OwesSync = false;
                StartSession(member);
                table.Answer(sync.Request, Synced(group, member));
                break;
            default:
                Refuse(sync, ErrorCode.UnknownMemberId);
                break;
        }
    }

    private void StoreAssignments(ClassicGroup group, IReadOnlyList<MemberAssignment> given)
    {
        // Assignments for unknown members are ignored. Members for which the leader sent none get an empty one.
        var assignments = new Dictionary<string, ReadOnlyMemory<byte>>(given.Count, StringComparer.Ordinal);
        foreach (var assignment in given)
        {
            if (group.Find(assignment.MemberId) is not null)
            {
                assignments[assignment.MemberId] = assignment.Assignment;
            }
        }

        var decision = table.Ledger.Decide(new GroupCommand.StoreGroup(group.GroupId, group.ToImage(assignments)), Now);
        if (decision.Reply.Error != ErrorCode.None)
        {
            RefuseSyncs(group, decision.Reply.Error);
            PrepareRebalance(group);
            return;
        }

        group.AssignedGeneration = group.Generation;
        table.Append(group, decision.Records);
        var generation = group.Generation;
        table.AfterCommit(() => FinishSync(group, generation, assignments));
    }

    /// <summary>The assignments are committed. They take effect, unless another rebalance has begun meanwhile.</summary>
    private void FinishSync(ClassicGroup group, int generation, IReadOnlyDictionary<string, ReadOnlyMemory<byte>> assignments)
    {
        if (group.State != GroupState.CompletingRebalance || group.Generation != generation)
        {
            return;
        }

        group.TransitionTo(GroupState.Stable, Now);
        foreach (var member in group.Members)
        {
            member.Assignment = assignments.GetValueOrDefault(member.MemberId);
            if (member.SyncRequest is { } request)
            {
                member.SyncRequest = null;
                table.Answer(request, Synced(group, member));
            }

            StartSession(member);
        }
    }

    private void RefuseSyncs(ClassicGroup group, ErrorCode error)
    {
        foreach (var member in group.Members)
        {
            member.Assignment = default;
            if (member.SyncRequest is { } request)
            {
                member.SyncRequest = null;
                table.Answer(request, GroupReply.Synced.Refused(error));
                StartSession(member);
            }
        }
    }

    private static GroupReply.Synced Synced(ClassicGroup group, ClassicMember member)
        => new(ErrorCode.None, group.ProtocolType, group.ProtocolName, member.Assignment);

    private void Refuse(GroupInput.Sync sync, ErrorCode error) => table.Answer(sync.Request, GroupReply.Synced.Refused(error));
}

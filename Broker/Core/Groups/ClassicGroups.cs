using Kernel.Machines;
using Protocol.Wire;

namespace Broker.Core.Groups;

/// <summary>The classic group protocol (KIP-62, 134, 345, 389, 394, 814), for the groups that have only classic members. Part of the <see cref="GroupMachine"/>.</summary>
internal sealed partial class ClassicGroups(GroupTable table)
{
    // Members of all groups that were told their ids and have not joined with them yet, the oldest first.
    private readonly LinkedList<GroupDeadline> _pending = new();

    private Now Now => table.Now;

    /// <summary>Adds a group as it is stored, and starts its members' sessions.</summary>
    /// <param name="image">Null if it has only offsets.</param>
    public ClassicGroup Restore(string groupId, GroupImage? image)
    {
        var group = new ClassicGroup(groupId);
        if (image is not null)
        {
            group.Restore(image);
        }

        table.Replace(group);
        foreach (var member in group.Members)
        {
            table.SetDeadline(member.Session, member.SessionTimeoutMs);
        }

        return group;
    }

    /// <summary>The group changes its type. Members whose requests wait are told to join again.</summary>
    public void Dissolve(ClassicGroup group)
    {
        foreach (var member in group.Members)
        {
            AnswerWaiting(group, member, ErrorCode.RebalanceInProgress);
        }

        group.RemoveAllPending();
        group.TransitionTo(GroupState.Dead, Now);
    }

    /// <summary>Handles JoinGroup, SyncGroup, Heartbeat or LeaveGroup.</summary>
    public void Handle(GroupInput input)
    {
        switch (input)
        {
            case GroupInput.Join i:
                Join(i);
                break;
            case GroupInput.Sync i:
                Sync(i);
                break;
            case GroupInput.Heartbeat i:
                table.Answer(i.Request, new GroupReply.Plain(Heartbeat(i)));
                break;
            case GroupInput.Leave i:
                Leave(i);
                break;
        }
    }

    public void OnOver(ClassicGroup group, GroupDeadline deadline)
    {
        switch (deadline.Kind)
        {
            case DeadlineKind.Session:
                EndSession(group, deadline.MemberId!);
                break;
            case DeadlineKind.Join:
                EndJoin(group);
                break;
            case DeadlineKind.Sync:
                EndSync(group);
                break;
        }
    }

    public void Describe(GroupInput.Describe input)
    {
        if (Find(input.GroupId) is not { } group)
        {
            var dead = new GroupDescription(input.GroupId, GroupState.Dead, "", "", []);
            table.Answer(input.Request, new GroupReply.Described(ErrorCode.GroupIdNotFound, dead) { IsOfOtherType = table.Find(input.GroupId) is not null });
            return;
        }

        var isStable = group.State == GroupState.Stable;
        var members = new List<MemberDescription>(group.MemberCount);
        foreach (var m in group.Members)
        {
            members.Add(new MemberDescription(
                m.MemberId,
                m.InstanceId,
                m.ClientId,
                m.ClientHost,
                isStable ? m.MetadataFor(group.ProtocolName) : default,
                m.Assignment));
        }

        var description = new GroupDescription(
            group.GroupId, group.State, group.ProtocolType ?? "", isStable ? group.ProtocolName ?? "" : "", members);
        table.Answer(input.Request, new GroupReply.Described(ErrorCode.None, description));
    }

    /// <summary>Restarts the session of a member that sent a request. A member that waits for a response has no session timeout.</summary>
    public static void Touch(GroupTable table, ClassicMember member)
    {
        if (member.JoinRequest is null && member.SyncRequest is null)
        {
            table.RestartSession(member.Session, member.SessionTimeoutMs);
        }
    }

    private ErrorCode Heartbeat(GroupInput.Heartbeat input)
    {
        if (input.GroupId.Length == 0)
        {
            return ErrorCode.InvalidGroupId;
        }

        if (Find(input.GroupId) is not { } group)
        {
            return ErrorCode.UnknownMemberId;
        }

        var error = group.Validate(input.MemberId, input.InstanceId);
        if (error != ErrorCode.None)
        {
            return error;
        }

        if (input.Generation != group.Generation)
        {
            return ErrorCode.IllegalGeneration;
        }

        Touch(table, group.Find(input.MemberId)!);
        return group.State == GroupState.PreparingRebalance ? ErrorCode.RebalanceInProgress : ErrorCode.None;
    }

    private ClassicGroup? Find(string groupId) => table.Find(groupId) as ClassicGroup;

    private void StartSession(ClassicMember member) => table.RestartSession(member.Session, member.SessionTimeoutMs);
}

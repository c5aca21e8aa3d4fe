using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Broker.Core.Groups.Modern;

/// <summary>
/// Converts a group between the classic protocol and the consumer protocol while its members go on reading (KIP-848). The first member with the consumer protocol upgrades it,
/// and it is downgraded when the last one has gone. Part of the <see cref="GroupMachine"/>.
/// </summary>
internal sealed class GroupMigration(GroupTable table, ClassicGroups classic, ModernGroups modern)
{
    // Stands for the members that have left a downgraded group. See TryDowngrade.
    private const string FormerMembers = "former-members";

    /// <summary>Returns why the group cannot be upgraded; null if it is a consumer group now.</summary>
    public GroupReply.Denied? Upgrade(ClassicGroup group)
    {
        var (id, epoch) = (group.GroupId, group.IsEmpty ? ModernGroup.FirstEpoch : Math.Max(ModernGroup.FirstEpoch, group.Generation));
        var members = group.Members.Select(member => Convert(member, epoch)).ToList();
        var why = group.IsEmpty ? null
            : !Allows("upgrade") ? "group.consumer.migration.policy does not allow it"
            : !group.IsConsumerGroup ? "its members are not consumers"
            : members.Contains(null) ? "a member has an assignor with its own data"
            : null;
        if (why is not null)
        {
            return new(ErrorCode.GroupIdNotFound, $"Group {id} uses the classic protocol, and cannot be converted while it has members: {why}.");
        }

        classic.Dissolve(group);
        const GroupType Type = GroupType.Consumer;
        var records = members.SelectMany(member => (MembershipRecord[])
        [
            new MembershipRecord.Subscription(id, Type, member!.MemberId, member.Subscription),
            new MembershipRecord.Target(id, Type, member.MemberId, member.Target),
            new MembershipRecord.Assignment(id, Type, member.MemberId, member.Current),
        ]);
        modern.Store(id, [.. records, new MembershipRecord.TargetEpoch(id, Type, new(epoch, 0))], new(id, Type, new(epoch, 0)));
        return null;
    }

    /// <summary>Makes a consumer group classic if it has members, and all are classic. Returns whether it did.</summary>
    public bool TryDowngrade(ModernGroup group)
    {
        if (group.IsEmpty || group.Members.ClassicCount < group.Members.Subscriptions.Count || !Allows("downgrade"))
        {
            return false;
        }

        var members = ModernGroups.MembersOf(group);
        var protocol = members[0].Subscription.Classic!.Protocols.FirstOrDefault(offered => group.Members.Protocols[offered.Name] == members.Count).Name;
        if (protocol is null)
        {
            return false;
        }

        var images = members.ConvertAll(member => ImageOf(member, protocol));

        // A stored classic group is stable. It must rebalance after a crash too, so it is stored with one more member, whose session then ends.
        var former = images[0] with { MemberId = FormerMembers, InstanceId = null, Assignment = default };
        var image = new GroupImage(
            SubscribedTopics.ConsumerProtocolType, group.Target.Epoch, protocol, images[0].MemberId, table.Now.WallMs, [.. images.Where(static m => m.MemberId != FormerMembers), former]);
        if (table.Execute(group, new GroupCommand.StoreGroup(group.GroupId, image)).Reply.Error != ErrorCode.None)
        {
            return false;
        }

        table.Append(group, table.Ledger.Memberships.TombstonesOf(group.GroupId));
        var restored = classic.Restore(group.GroupId, image);
        foreach (var member in members)
        {
            restored.SetProtocols(restored.Find(member.MemberId)!, member.Subscription.Classic!.Protocols);
        }

        classic.RemoveMember(restored, restored.Find(FormerMembers)!);
        return true;
    }

    /// <summary>Makes an empty consumer group classic. It keeps its offsets.</summary>
    public void DowngradeEmpty(ModernGroup group)
    {
        var image = new GroupImage(SubscribedTopics.ConsumerProtocolType, 0, null, null, table.Now.WallMs, []);
        table.Append(group, [new GroupRecord.GroupStored(group.GroupId, image), .. table.Ledger.Memberships.TombstonesOf(group.GroupId)]);
        classic.Restore(group.GroupId, image);
    }

    private bool Allows(string direction) => table.Cluster.Broker.Find("group.consumer.migration.policy")?.ToLowerInvariant() is var policy && (policy == "bidirectional" || policy == direction);

    private MemberImage ImageOf(ModernMember member, string protocol)
    {
        var (said, membership) = (member.Subscription, member.Subscription.Classic!);
        return new(
            member.MemberId, said.InstanceId, said.ClientId, said.ClientHost, said.RebalanceTimeoutMs, membership.SessionTimeoutMs,
            membership.Protocols.First(offered => offered.Name == protocol).Metadata, ConsumerProtocol.WriteAssignment(member, table.Cluster.Image));
    }

    /// <summary>Null if its subscription or assignment cannot be read.</summary>
    private ModernMember? Convert(ClassicMember member, int epoch)
    {
        var image = table.Cluster.Image;
        if (ConsumerProtocol.Read<ConsumerProtocolSubscription>(member.Protocols[0].Metadata) is not { } subscription
            || (member.Assignment.IsEmpty ? new() : ConsumerProtocol.Read<ConsumerProtocolAssignment>(member.Assignment)) is not { UserData: null or { IsEmpty: true } } assignment)
        {
            return null;
        }

        // A cooperative member may still have partitions that its last assignment lacks. It gives them up before it joins again.
        var assigned = ConsumerProtocol.Resolve(assignment.AssignedPartitions.Select(static topic => (topic.Topic, topic.Partitions)), image);
        var revoking = table.Settings.Bug == GroupBug.UpgradeForgetsOwned ? [] : ConsumerProtocol.OwnedIn(subscription, image).Except(assigned).ToList();
        return new(
            member.MemberId,
            ConsumerProtocol.ToMember(subscription, member.InstanceId, member.ClientId, member.ClientHost, member.RebalanceTimeoutMs, new(member.SessionTimeoutMs, member.Protocols)),
            new(epoch, epoch, revoking.Count > 0 ? MemberState.Revoking : MemberState.Stable, assigned.ToDictionary(static p => p, _ => epoch), revoking.ToDictionary(static p => p, _ => epoch)),
            assigned);
    }
}

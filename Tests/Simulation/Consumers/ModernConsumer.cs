using Broker.Core.Groups;
using Broker.Core.Groups.Modern;
using Protocol.Wire;

namespace Tests.Simulation.Consumers;

/// <summary>A consumer with the protocol of KIP-848. As Java's, it sends only what has changed, and everything after a failure. It takes a while to revoke partitions.</summary>
internal sealed class ModernConsumer : SimulatedConsumer
{
    private readonly bool _usesPattern;
    private readonly string? _assignor;
    private HashSet<int>? _assigned;
    private bool _sendsAll = true;
    private bool _sendsOwned;

    public ModernConsumer(MixedGroupSimulation world, string? instance)
        : base(world, instance)
    {
        (MemberId, _usesPattern) = ($"m-{world.Random.NextGuid()}", world.Random.Chance(0.05));
        _assignor = world.Random.Chance(0.3) ? "range" : null;
    }

    public override bool IsSettled => Epoch > 0 && _assigned is null;

    public override void Disconnect()
    {
        base.Disconnect();
        _sendsAll = true;
    }

    protected override void TalkToGroup()
    {
        if (_assigned is { } assigned && World.Random.Chance(0.5))
        {
            Commit();
            Drop([.. Owned.Except(assigned)]);
            Take(assigned);
            (_assigned, _sendsOwned) = (null, true);
        }

        if (!_sendsOwned && World.NowMs < NextHeartbeatMs)
        {
            return;
        }

        var (all, owned) = (_sendsAll, _sendsAll || _sendsOwned);
        (_sendsAll, _sendsOwned) = (false, false);
        Ask(
            request => Beat(request, Math.Max(0, Epoch)) with
            {
                RebalanceTimeoutMs = all ? MixedGroupSimulation.RebalanceMs : -1,
                Topics = all && !_usesPattern ? [MixedGroupSimulation.Topic] : null,
                Pattern = all && _usesPattern ? "t.*" : null,
                Assignor = all ? _assignor : null,
                Owned = owned ? Owned.Select(static index => new PartitionId(MixedGroupSimulation.TopicId, index)).ToHashSet() : null,
            },
            OnReply);
    }

    protected override void Leave() => World.Send(request => Beat(request, Instance is null || World.Random.Chance(0.3) ? -1 : CurrentAssignment.Away), static _ => { });

    private GroupInput.ModernHeartbeat Beat(long request, int epoch)
        => new(request, MixedGroupSimulation.Group, GroupType.Consumer, MemberId, epoch, "client", "/host") { InstanceId = Instance };

    private void OnReply(GroupReply reply)
    {
        if (reply is GroupReply.Assigned assigned)
        {
            Invariant.Require("G4", assigned.MemberEpoch >= Epoch, $"the epoch of {MemberId} falls from {Epoch} to {assigned.MemberEpoch}");
            (Epoch, NextHeartbeatMs) = (assigned.MemberEpoch, World.NowMs + assigned.HeartbeatIntervalMs);
            var partitions = assigned.Partitions?.Select(static partition => partition.Index).ToHashSet();
            _assigned = partitions is null ? _assigned : partitions.SetEquals(Owned) ? null : partitions;

            // Java takes new partitions at once if it need not revoke any.
            if (_assigned is not null && _assigned.IsSupersetOf(Owned))
            {
                Take(_assigned);
                (_assigned, _sendsOwned) = (null, true);
            }

            return;
        }

        // A gateway turns GROUP_ID_NOT_FOUND into UNKNOWN_MEMBER_ID. After UNRELEASED_INSTANCE_ID, the process is started again.
        Expect(reply.Error, ErrorCode.UnknownMemberId, ErrorCode.FencedMemberEpoch, Epoch > 0 ? ErrorCode.GroupIdNotFound : ErrorCode.UnreleasedInstanceId);
        Drop([.. Owned]);
        (Epoch, _assigned, _sendsAll, NextHeartbeatMs) = (-1, null, true, World.NowMs + 500);
    }
}

using Broker.Core.Groups;
using Broker.Core.Groups.Modern;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Tests.Simulation.Consumers;

/// <summary>
/// A consumer with the classic protocol. An eager one gives up all partitions before it joins. A cooperative one keeps them, revokes those that its assignment lacks, and
/// then joins again. As a leader, it gives no member a partition that another one still has.
/// </summary>
internal sealed class ClassicConsumer(MixedGroupSimulation world, string? instance, bool isCooperative) : SimulatedConsumer(world, instance)
{
    private GroupReply.Joined? _joined;
    private List<int>? _toRevoke;
    private bool _mustJoin = true;
    private string? _storedId;

    public override bool IsSettled => !_mustJoin && _joined is null && _toRevoke is null;

    /// <summary>The partitions that a member has said it owns.</summary>
    public static List<int> ClaimsOf(JoinedMember member) =>
        [.. ConsumerProtocol.Read<ConsumerProtocolSubscription>(member.Metadata)!.OwnedPartitions.SelectMany(static topic => topic.Partitions)];

    public override void OnTopicChanged() => _mustJoin = true;

    public override void Disconnect()
    {
        base.Disconnect();
        (_mustJoin, _joined) = (_mustJoin || _joined is not null, null);
    }

    protected override void TalkToGroup()
    {
        if (_joined is { } joined)
        {
            var assignments = joined.SkipAssignment || joined.Members.Count == 0 ? [] : Assign(joined.Members);
            Ask(request => new GroupInput.Sync(request, MixedGroupSimulation.Group, MemberId, Instance, joined.Generation, "consumer", "any", assignments), reply => OnSynced((GroupReply.Synced)reply));
        }
        else if (_toRevoke is { } revoked)
        {
            if (World.Random.Chance(0.4))
            {
                Commit();
                Drop(revoked);
                (_toRevoke, _mustJoin) = (null, true);
            }
        }
        else if (_mustJoin)
        {
            Commit();
            Drop(isCooperative ? [] : [.. Owned]);
            World.NoteZombies();
            var subscription = Bytes(new ConsumerProtocolSubscription { Topics = [MixedGroupSimulation.Topic], OwnedPartitions = [new() { Topic = MixedGroupSimulation.Topic, Partitions = [.. Owned] }] });
            var uuid = World.Random.NextGuid();
            Ask(
                request => new GroupInput.Join(
                    request, MixedGroupSimulation.Group, MemberId, Instance, "c", "/host", MixedGroupSimulation.SessionMs, MixedGroupSimulation.RebalanceMs, "consumer", [new("any", subscription)],
                    NeedsKnownId: true, CanSkipAssignment: true, uuid),
                reply => OnJoined((GroupReply.Joined)reply));
        }
        else if (World.NowMs >= NextHeartbeatMs)
        {
            NextHeartbeatMs = World.NowMs + MixedGroupSimulation.HeartbeatMs;
            Ask(request => new GroupInput.Heartbeat(request, MixedGroupSimulation.Group, MemberId, Instance, Epoch), reply => OnError(reply.Error));
        }
    }

    protected override void Leave()
    {
        if (Instance is null && MemberId.Length > 0)
        {
            World.Send(request => new GroupInput.Leave(request, MixedGroupSimulation.Group, [new(MemberId, null)]), static _ => { });
        }
    }

    private static byte[] Bytes(IWireMessage message)
    {
        using var writer = new FrameWriter();
        writer.WriteInt16(1);
        message.Write(writer, 1);
        return writer.ToArray();
    }

    private List<MemberAssignment> Assign(IReadOnlyList<JoinedMember> members)
    {
        var claims = members.Select(ClaimsOf).ToList();
        var order = members.Select(static member => member.InstanceId ?? member.MemberId).Order(StringComparer.Ordinal).ToList();
        return [.. members.Select((member, i) => new MemberAssignment(member.MemberId, Bytes(new ConsumerProtocolAssignment
        {
            AssignedPartitions =
            [
                new()
                {
                    Topic = MixedGroupSimulation.Topic,
                    Partitions = [.. Enumerable.Range(0, World.Partitions)
                        .Where(p => order[p % order.Count] == (member.InstanceId ?? member.MemberId) && !claims.Where((_, other) => other != i).Any(claim => claim.Contains(p)))],
                },
            ],
        })))];
    }

    private void OnJoined(GroupReply.Joined joined)
    {
        if (joined.Error is ErrorCode.None or ErrorCode.MemberIdRequired)
        {
            MemberId = joined.MemberId;
            (_joined, _mustJoin, Epoch) = joined.Error == ErrorCode.None ? (joined, false, joined.Generation) : (null, true, Epoch);

            // A static leader that has restarted cannot know whether the topic has grown meanwhile. With the classic protocol, only the next rebalance repairs that.
            _mustJoin |= joined.SkipAssignment && World.HasTopicGrown;
            return;
        }

        OnError(joined.Error);
    }

    private void OnSynced(GroupReply.Synced synced)
    {
        _joined = null;
        if (synced.Error != ErrorCode.None)
        {
            OnError(synced.Error);
            return;
        }

        _storedId = MemberId;
        List<int> assigned = synced.Assignment.IsEmpty ? [] : [.. ConsumerProtocol.Read<ConsumerProtocolAssignment>(synced.Assignment)!.AssignedPartitions.SelectMany(static topic => topic.Partitions)];
        _toRevoke = Owned.Except(assigned).ToList() is { Count: > 0 } revoked ? revoked : null;
        Take(assigned);
    }

    private void OnError(ErrorCode error)
    {
        // The classic protocol stores a static member's new id only with the next assignment. A coordinator that has crashed before knows the old id, as in Apache Kafka.
        if (error == ErrorCode.FencedInstanceId && MemberId != _storedId)
        {
            Die();
            return;
        }

        Expect(error, ErrorCode.None, ErrorCode.RebalanceInProgress, ErrorCode.IllegalGeneration, ErrorCode.UnknownMemberId);
        _mustJoin |= error != ErrorCode.None;
        if (error is ErrorCode.IllegalGeneration or ErrorCode.UnknownMemberId)
        {
            Drop([.. Owned]);
            (Epoch, MemberId) = (-1, error == ErrorCode.UnknownMemberId ? "" : MemberId);
        }
    }
}

using Broker.Core.Groups.Modern;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Tests.Simulation.Federated.Clients;

namespace Tests.Simulation.Federated.Following;

/// <summary>A member with the classic protocol. It gives all partitions up in each rebalance.</summary>
internal sealed class ClassicMember(Followers followers) : Member(followers)
{
    private const int SessionTimeoutMs = 20_000;

    private bool _hasJoined;

    protected override async Task HeartbeatAsync()
    {
        if (!_hasJoined)
        {
            await JoinAsync();
            return;
        }

        try
        {
            var request = new HeartbeatRequest { GroupId = Group, MemberId = Id, GenerationId = Epoch };
            await Client.CallAsync(request, 4, static (HeartbeatResponse answer) => answer.ErrorCode);
            Confirm();
        }
        catch (RequestFailedException e) when (e.Error == ErrorCode.RebalanceInProgress)
        {
            _hasJoined = false;
            await AssignAsync([]);
        }
    }

    protected override void Lose(bool isUnknown)
    {
        base.Lose(isUnknown);
        (_hasJoined, Id) = (false, isUnknown ? "" : Id);
    }

    private static byte[] BytesOf<T>(T message)
        where T : IWireMessage<T>, new()
    {
        using var writer = new FrameWriter();
        writer.WriteInt16(0);
        message.Write(writer, 0);
        return writer.ToArray();
    }

    private async Task JoinAsync()
    {
        var join = new JoinGroupRequest
        {
            GroupId = Group,
            MemberId = Id,
            SessionTimeoutMs = SessionTimeoutMs,
            RebalanceTimeoutMs = RebalanceTimeoutMs,
            ProtocolType = "consumer",
            Protocols = [new() { Name = "range", Metadata = BytesOf(new ConsumerProtocolSubscription { Topics = [Plan.FollowedTopic] }) }],
        };
        var joined = await Client.CallAsync(
            join, 6, static (JoinGroupResponse one) => one.ErrorCode == (short)ErrorCode.MemberIdRequired ? default : one.ErrorCode);
        (Id, Epoch) = (joined.MemberId, joined.GenerationId);
        if (joined.ErrorCode != 0)
        {
            return;
        }

        var sync = new SyncGroupRequest { GroupId = Group, MemberId = Id, GenerationId = Epoch };
        foreach (var (index, member) in joined.Members.Index())
        {
            var share = Enumerable.Range(0, TopicPlan.Partitions).Where(partition => partition % joined.Members.Count == index);
            var assignment = new ConsumerProtocolAssignment();
            assignment.AssignedPartitions.Add(new() { Topic = Plan.FollowedTopic, Partitions = [.. share] });
            sync.Assignments.Add(new() { MemberId = member.MemberId, Assignment = BytesOf(assignment) });
        }

        var synced = await Client.CallAsync(sync, 4, static (SyncGroupResponse answer) => answer.ErrorCode);
        _hasJoined = true;
        Confirm();
        await AssignAsync(ConsumerProtocol.Read<ConsumerProtocolAssignment>(synced.Assignment)!.AssignedPartitions[0].Partitions);
    }
}

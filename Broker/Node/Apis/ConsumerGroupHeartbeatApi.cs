using System.Buffers.Text;
using Broker.Core.Groups;
using Broker.Core.Groups.Modern;
using Broker.Node.Groups;
using Protocol.Wire.Messages;

namespace Broker.Node.Apis;

/// <summary>ConsumerGroupHeartbeat (KIP-848). In version 0, the coordinator gives a new member its id. From version 1 on, the client chooses it.</summary>
internal sealed class ConsumerGroupHeartbeatApi(GroupCoordinator coordinator) : Api<ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse>
{
    protected override async ValueTask<ConsumerGroupHeartbeatResponse?> HandleAsync(RequestContext context, ConsumerGroupHeartbeatRequest request)
    {
        var memberId = context.Version == 0 && request is { MemberId: "", MemberEpoch: 0 } ? Base64Url.EncodeToString(Guid.NewGuid().ToByteArray()) : request.MemberId;
        var reply = await coordinator.SubmitAsync(GroupType.Consumer, request.GroupId, number => new GroupInput.ModernHeartbeat(
            number, request.GroupId, GroupType.Consumer, memberId, request.MemberEpoch, GroupStrings.Cut(context.ClientId), "/" + context.Connection.ClientHost)
        {
            InstanceId = request.InstanceId,
            RackId = request.RackId,
            PatternScope = request.PatternScope,
            RebalanceTimeoutMs = request.RebalanceTimeoutMs,
            Topics = request.SubscribedTopicNames,
            Pattern = request.SubscribedTopicRegex,
            Assignor = request.ServerAssignor,
            Owned = request.TopicPartitions?.SelectMany(static topic => topic.Partitions.Select(index => new PartitionId(topic.TopicId, index))).ToHashSet(),
        }).ConfigureAwait(false);
        return reply is not GroupReply.Assigned assigned ? new() { ErrorCode = (short)reply.Error, ErrorMessage = (reply as GroupReply.Denied)?.Message } : new()
        {
            MemberId = assigned.MemberId,
            MemberEpoch = assigned.MemberEpoch,
            HeartbeatIntervalMs = assigned.HeartbeatIntervalMs,
            Assignment = assigned.Partitions is null ? null : new()
            {
                TopicPartitions =
                    [.. PartitionId.ByTopic(assigned.Partitions).Select(static t => new ConsumerGroupHeartbeatResponse.AssignedTopic { TopicId = t.TopicId, Partitions = t.Indexes })],
            },
        };
    }
}

using Broker.Core.Groups;
using Broker.Core.Groups.Modern;
using Broker.Node.Groups;
using Protocol.Wire.Messages;

namespace Broker.Node.Apis;

/// <summary>ShareGroupHeartbeat (KIP-932).</summary>
internal sealed class ShareGroupHeartbeatApi(GroupCoordinator coordinator) : Api<ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse>
{
    protected override async ValueTask<ShareGroupHeartbeatResponse?> HandleAsync(RequestContext context, ShareGroupHeartbeatRequest request)
    {
        var reply = await coordinator.SubmitAsync(GroupType.Share, request.GroupId, number => new GroupInput.ModernHeartbeat(
            number, request.GroupId, GroupType.Share, request.MemberId, request.MemberEpoch, GroupStrings.Cut(context.ClientId), "/" + context.Connection.ClientHost)
        {
            RackId = request.RackId,
            Topics = request.SubscribedTopicNames,
        }).ConfigureAwait(false);
        return reply is not GroupReply.Assigned assigned ? new() { ErrorCode = (short)reply.Error, ErrorMessage = (reply as GroupReply.Denied)?.Message } : new()
        {
            MemberId = assigned.MemberId,
            MemberEpoch = assigned.MemberEpoch,
            HeartbeatIntervalMs = assigned.HeartbeatIntervalMs,
            Assignment = assigned.Partitions is null ? null : new()
            {
                TopicPartitions =
                    [.. PartitionId.ByTopic(assigned.Partitions).Select(static t => new ShareGroupHeartbeatResponse.AssignedTopic { TopicId = t.TopicId, Partitions = t.Indexes })],
            },
        };
    }
}

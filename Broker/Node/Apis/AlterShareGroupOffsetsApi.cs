using Broker.Core.Groups;
using Broker.Node.Groups;
using Protocol.Wire;
using Protocol.Wire.Messages;
using static Protocol.Wire.Messages.AlterShareGroupOffsetsResponse;

namespace Broker.Node.Apis;

/// <summary>AlterShareGroupOffsets (KIP-932): sets the start offsets of a group without members. All records from there on are delivered, also those that were done.</summary>
internal sealed class AlterShareGroupOffsetsApi(GroupCoordinator coordinator) : Api<AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse>
{
    protected override async ValueTask<AlterShareGroupOffsetsResponse?> HandleAsync(RequestContext context, AlterShareGroupOffsetsRequest request)
    {
        var (response, offsets) = (new AlterShareGroupOffsetsResponse(), new List<OffsetToCommit>());
        foreach (var asked in request.Topics)
        {
            var topic = coordinator.Metadata.Find(asked.TopicName);
            response.Responses.Add(new() { TopicName = asked.TopicName, TopicId = topic?.Id ?? Guid.Empty });
            foreach (var partition in asked.Partitions)
            {
                var (error, message) = topic?.Find(partition.PartitionIndex) is null ? (ErrorCode.UnknownTopicOrPartition, "The partition does not exist.")
                    : partition.StartOffset is < 0 or long.MaxValue ? (ErrorCode.InvalidRequest, "The start offset is out of range.")
                    : (ErrorCode.None, (string?)null);
                response.Responses[^1].Partitions.Add(new PartitionResult { PartitionIndex = partition.PartitionIndex, ErrorCode = (short)error, ErrorMessage = message });
                if (error == ErrorCode.None)
                {
                    offsets.Add(new(topic!.Name, topic.Id, partition.PartitionIndex, partition.StartOffset, -1, null));
                }
            }
        }

        var reply = request.GroupId.Length == 0 || !GroupStrings.Fits(request.GroupId) ? new GroupReply.Denied(ErrorCode.InvalidGroupId, "The group id is empty or too long.")
            : await coordinator.SubmitAsync(GroupType.Share, request.GroupId, number => new GroupInput.SetStartOffsets(number, request.GroupId, offsets)).ConfigureAwait(false);
        return reply.Error == ErrorCode.None ? response : new() { ErrorCode = (short)reply.Error, ErrorMessage = (reply as GroupReply.Denied)?.Message };
    }
}

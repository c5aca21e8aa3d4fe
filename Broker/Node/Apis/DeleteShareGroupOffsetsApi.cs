using Broker.Core.Groups;
using Broker.Node.Groups;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Broker.Node.Apis;

/// <summary>DeleteShareGroupOffsets (KIP-932): a group without members forgets topics. If it reads one again, it begins where share.auto.offset.reset says.</summary>
internal sealed class DeleteShareGroupOffsetsApi(GroupCoordinator coordinator) : Api<DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsResponse>
{
    protected override async ValueTask<DeleteShareGroupOffsetsResponse?> HandleAsync(RequestContext context, DeleteShareGroupOffsetsRequest request)
    {
        var topics = request.Topics.ConvertAll(static topic => topic.TopicName);
        var reply = request.GroupId.Length == 0 ? new GroupReply.Denied(ErrorCode.InvalidGroupId, "The group id is empty.")
            : await coordinator.SubmitAsync(GroupType.Share, request.GroupId, number => new GroupInput.DeleteStartOffsets(number, request.GroupId, topics)).ConfigureAwait(false);
        return reply is not GroupReply.Offsets deleted ? new() { ErrorCode = (short)reply.Error, ErrorMessage = (reply as GroupReply.Denied)?.Message } : new()
        {
            Responses = [.. topics.Zip(deleted.Partitions, (name, error) => new DeleteShareGroupOffsetsResponse.TopicResult
            {
                TopicName = name,
                TopicId = coordinator.Metadata.Find(name)?.Id ?? Guid.Empty,
                ErrorCode = (short)error,
                ErrorMessage = error == ErrorCode.None ? null : "The group has no start offsets in this topic.",
            })],
        };
    }
}

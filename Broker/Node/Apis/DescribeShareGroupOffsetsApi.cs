using Broker.Core.Groups;
using Broker.Node.Groups;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Messages;
using static Protocol.Wire.Messages.DescribeShareGroupOffsetsResponse;

namespace Broker.Node.Apis;

/// <summary>
/// DescribeShareGroupOffsets (KIP-932). A partition that the group has not read has the start offset -1, without an error. The lag counts the records up to the high
/// watermark that are not done. It is -1 if the partition's leader does not answer.
/// </summary>
internal sealed class DescribeShareGroupOffsetsApi(GroupCoordinator coordinator, PartitionEnds ends) : Api<DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse>
{
    private const short FirstWithLag = 1;

    protected override async ValueTask<DescribeShareGroupOffsetsResponse?> HandleAsync(RequestContext context, DescribeShareGroupOffsetsRequest request)
    {
        var (response, room) = (new DescribeShareGroupOffsetsResponse(), new GroupAnswerRoom());
        foreach (var asked in request.Groups)
        {
            var group = room.IsFull ? null : await DescribeAsync(context, asked).ConfigureAwait(false);
            response.Groups.Add(group is not null && room.TryTake(new DescribeShareGroupOffsetsResponse { Groups = [group] }.SizeOf(context.Version))
                ? group
                : new() { GroupId = asked.GroupId, ErrorCode = (short)ErrorCode.MessageTooLarge });
        }

        return response;
    }

    private async ValueTask<GroupResult> DescribeAsync(RequestContext context, DescribeShareGroupOffsetsRequest.AskedGroup asked)
    {
        var keys = asked.Topics?.SelectMany(static topic => topic.Partitions.Select(index => new OffsetKey(topic.TopicName, index))).ToList();
        var reply = await coordinator.SubmitAsync(GroupType.Share, asked.GroupId, number => new GroupInput.FetchOffsets(number, asked.GroupId, keys) { IsShare = true }).ConfigureAwait(false);
        if (reply is not GroupReply.Fetched { Error: ErrorCode.None } fetched)
        {
            return new() { GroupId = asked.GroupId, ErrorCode = (short)reply.Error, ErrorMessage = (reply as GroupReply.Denied)?.Message };
        }

        // An offset may remain from a deleted topic.
        var image = coordinator.Metadata;
        var found = fetched.Found.Select(pair => (pair.Key, Value: pair.Value?.TopicId == image.Find(pair.Key.Topic)?.Id ? pair.Value : null))
            .Where(pair => keys is not null || pair.Value is not null).ToList();
        var end = await ends.FindAsync(
            found.Where(pair => pair.Value is not null && context.Version >= FirstWithLag).Select(static pair => new TopicPartition(pair.Key.Topic, pair.Key.Partition)),
            context.Closed).ConfigureAwait(false);
        return new()
        {
            GroupId = asked.GroupId,
            Topics = [.. found.GroupBy(static pair => pair.Key.Topic).Select(topic => new TopicResult
            {
                TopicName = topic.Key,
                TopicId = image.Find(topic.Key)?.Id ?? Guid.Empty,
                Partitions = [.. topic.Select(pair => new PartitionResult
                {
                    PartitionIndex = pair.Key.Partition,
                    StartOffset = pair.Value?.Offset ?? -1,
                    Lag = pair.Value is { } start && end.TryGetValue(new(topic.Key, pair.Key.Partition), out var to) ? Math.Max(0, to - start.Offset - start.Share!.DoneCount) : -1,
                })],
            })],
        };
    }
}

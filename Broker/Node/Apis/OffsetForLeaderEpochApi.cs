using Broker.Node.Partitions;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Messages;
using AnsweredPartition = Protocol.Wire.Messages.OffsetForLeaderEpochResponse.OffsetForLeaderTopicResult.EpochEndOffset;
using AskedPartition = Protocol.Wire.Messages.OffsetForLeaderEpochRequest.OffsetForLeaderTopic.OffsetForLeaderPartition;

namespace Broker.Node.Apis;

/// <summary>
/// OffsetForLeaderEpoch (key 23): returns where a leader epoch ends. A consumer uses this to find out whether records that it has read were
/// truncated (KIP-320).
/// </summary>
internal sealed class OffsetForLeaderEpochApi(PartitionTable partitions) : Api<OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse>
{
    private const int NoEpoch = -1;

    internal OffsetForLeaderEpochResponse Answer(OffsetForLeaderEpochRequest request)
    {
        var response = new OffsetForLeaderEpochResponse();
        foreach (var topic in request.Topics)
        {
            var answers = new List<AnsweredPartition>(topic.Partitions.Count);
            foreach (var asked in topic.Partitions)
            {
                answers.Add(Find(topic.Topic, asked));
            }

            response.Topics.Add(new() { Topic = topic.Topic, Partitions = answers });
        }

        return response;
    }

    protected override ValueTask<OffsetForLeaderEpochResponse?> HandleAsync(RequestContext context, OffsetForLeaderEpochRequest request) =>
        new(Answer(request));

    private AnsweredPartition Find(string topic, AskedPartition asked)
    {
        if (!partitions.TryFind(topic, asked.Partition, asked.CurrentLeaderEpoch, out var partition, out var error))
        {
            return new() { Partition = asked.Partition, ErrorCode = (short)error };
        }

        // A gateway asks with a label if it takes the end from its ledger.
        var isTooEarly = HomeEpochs.IsLabel(asked.LeaderEpoch)
            ? HomeEpochs.IsOutdated(asked.LeaderEpoch, partition.Topic.Image.FencingEpoch)
            : partition.IsEndExpectedOf(asked.LeaderEpoch);
        if (partition.AreConsumersPaused || isTooEarly)
        {
            return new() { Partition = asked.Partition, ErrorCode = (short)ErrorCode.OffsetNotAvailable };
        }

        if (asked.LeaderEpoch == NoEpoch)
        {
            return new() { Partition = asked.Partition };
        }

        var (epoch, endOffset) = partition.EndOfEpoch(asked.LeaderEpoch);
        return new() { Partition = asked.Partition, LeaderEpoch = epoch, EndOffset = endOffset };
    }
}

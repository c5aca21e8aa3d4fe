using Broker.Node.Cluster;
using Broker.Node.Partitions;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using static Protocol.Wire.SpecialTimestamps;
using AskedPartition = Protocol.Wire.Messages.ListOffsetsRequest.ListOffsetsTopic.ListOffsetsPartition;

namespace Broker.Node.Apis;

/// <summary>Asks the leaders of partitions where their logs end.</summary>
/// <param name="cluster">Null for a single broker.</param>
internal sealed class PartitionEnds(PartitionTable partitions, ClusterMember? cluster)
{
    private const short ListOffsetsVersion = 7;

    /// <summary>
    /// The high watermarks of the partitions, as their leaders know them: the coordinator may have no replica, or one that is behind. A partition is missing if
    /// it does not exist or its leader does not answer.
    /// </summary>
    public async Task<Dictionary<TopicPartition, long>> FindAsync(IEnumerable<TopicPartition> names, CancellationToken cancel)
    {
        var ends = new Dictionary<TopicPartition, long>();
        var elsewhere = new List<(int Leader, TopicPartition Name)>();
        foreach (var name in names.Distinct())
        {
            if (partitions.TryFind(name.Topic, name.Partition, askedEpoch: -1, out var partition, out var error))
            {
                if (partition.IsCaughtUp)
                {
                    ends.Add(name, partition.HighWatermark);
                }
            }
            else if (error == ErrorCode.NotLeaderOrFollower && partition is { Leader: >= 0 and var leader })
            {
                elsewhere.Add((leader, name));
            }
        }

        var answers = await Task.WhenAll(elsewhere.GroupBy(e => e.Leader, e => e.Name).Select(led => AskAsync(led.Key, led, cancel))).ConfigureAwait(false);
        foreach (var topic in answers.SelectMany(answer => answer.Topics))
        {
            foreach (var found in topic.Partitions.Where(p => p.ErrorCode == (short)ErrorCode.None))
            {
                ends[new(topic.Name, found.PartitionIndex)] = found.Offset;
            }
        }

        return ends;
    }

    private async Task<ListOffsetsResponse> AskAsync(int leader, IEnumerable<TopicPartition> names, CancellationToken cancel)
    {
        var request = new ListOffsetsRequest
        {
            ReplicaId = -1,
            Topics = [.. names.GroupBy(n => n.Topic).Select(topic => new ListOffsetsRequest.ListOffsetsTopic
            {
                Name = topic.Key,
                Partitions = [.. topic.Select(n => new AskedPartition { PartitionIndex = n.Partition, Timestamp = Latest })],
            })],
        };
        try
        {
            return await cluster!.AskAsync<ListOffsetsRequest, ListOffsetsResponse>(leader, request, ListOffsetsVersion, cancel).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or WireFormatException or OperationCanceledException)
        {
            return new ListOffsetsResponse();
        }
    }
}

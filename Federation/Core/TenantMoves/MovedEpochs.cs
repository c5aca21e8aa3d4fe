using Federation.Core.Clients;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Federation.Core.TenantMoves;

/// <summary>
/// Translates leader epochs for a tenant that has moved. Clients ignore metadata whose epoch is lower than one that they have seen, so they see the present epochs raised by
/// <see cref="Arrival.EpochShift"/>. The epochs of records stay as they are. Pure.
/// </summary>
public static class MovedEpochs
{
    /// <summary>
    /// Translates a client's request. An epoch from before the move becomes the cluster's first. So the broker fences the client if the
    /// partition has had another epoch, and the client checks whether the log was truncated.
    /// </summary>
    public static void ToCluster(Arrival arrival, IWireMessage request)
    {
        if (arrival.EpochShift > 0)
        {
            Lower(arrival, request);
        }
    }

    /// <summary>Translates a cluster's answer.</summary>
    public static void ToTenant(Arrival arrival, IWireMessage answer)
    {
        if (arrival.EpochShift > 0)
        {
            Raise(arrival, answer);
        }
    }

    /// <summary>A consumer's last record may have had its epoch on another cluster. It must not take that for a truncation.</summary>
    internal static void KeepPosition(Arrival arrival, OffsetForLeaderEpochResponse.OffsetForLeaderTopicResult.EpochEndOffset end)
    {
        if (arrival.EpochShift > 0 && end.ErrorCode == (short)ErrorCode.None && (arrival.IsOnKafka || end.EndOffset < 0))
        {
            (end.LeaderEpoch, end.EndOffset) = (Math.Max(0, end.LeaderEpoch), EpochEnds.NotTruncated);
        }
    }

    private static void Lower(Arrival arrival, IWireMessage request)
    {
        int Own(int epoch) => epoch is < 0 or int.MaxValue ? -1 : Math.Max(0, epoch - arrival.EpochShift);
        int Stored(int epoch) => arrival.IsOnKafka || FailoverEpochs.Includes(epoch) ? -1 : epoch;

        switch (request)
        {
            case FetchRequest fetch:
                foreach (var partition in fetch.Topics.SelectMany(static topic => topic.Partitions))
                {
                    (partition.CurrentLeaderEpoch, partition.LastFetchedEpoch) = (Own(partition.CurrentLeaderEpoch), arrival.IsOnKafka ? -1 : partition.LastFetchedEpoch);
                }

                break;
            case ListOffsetsRequest list:
                list.Topics.ForEach(topic => topic.Partitions.ForEach(partition => partition.CurrentLeaderEpoch = Own(partition.CurrentLeaderEpoch)));
                break;
            case OffsetForLeaderEpochRequest ends:
                ends.Topics.ForEach(topic => topic.Partitions.ForEach(partition => partition.CurrentLeaderEpoch = Own(partition.CurrentLeaderEpoch)));
                break;

            // A consumer that later connects to Apache Kafka itself would wait for a leader with such an epoch.
            case OffsetCommitRequest commit:
                commit.Topics.ForEach(topic => topic.Partitions.ForEach(p => p.CommittedLeaderEpoch = Stored(p.CommittedLeaderEpoch)));
                break;
            case TxnOffsetCommitRequest commit:
                commit.Topics.ForEach(topic => topic.Partitions.ForEach(p => p.CommittedLeaderEpoch = Stored(p.CommittedLeaderEpoch)));
                break;
        }
    }

    private static void Raise(Arrival arrival, IWireMessage answer)
    {
        int Shown(int epoch) => epoch < 0 ? epoch : (int)Math.Min(int.MaxValue, (long)epoch + arrival.EpochShift);

        switch (answer)
        {
            case ProduceResponse produce:
                produce.Responses.ForEach(topic => topic.PartitionResponses.ForEach(partition => partition.CurrentLeader.LeaderEpoch = Shown(partition.CurrentLeader.LeaderEpoch)));
                break;
            case FetchResponse fetch:
                fetch.Responses.ForEach(topic => topic.Partitions.ForEach(partition => partition.CurrentLeader.LeaderEpoch = Shown(partition.CurrentLeader.LeaderEpoch)));
                break;
            case MetadataResponse metadata:
                metadata.Topics.ForEach(topic => topic.Partitions.ForEach(partition => partition.LeaderEpoch = Shown(partition.LeaderEpoch)));
                break;
            case DescribeTopicPartitionsResponse described:
                described.Topics.ForEach(topic => topic.Partitions.ForEach(partition => partition.LeaderEpoch = Shown(partition.LeaderEpoch)));
                break;
            case OffsetForLeaderEpochResponse ends:
                ends.Topics.ForEach(topic => topic.Partitions.ForEach(end => KeepPosition(arrival, end)));
                break;
        }
    }
}

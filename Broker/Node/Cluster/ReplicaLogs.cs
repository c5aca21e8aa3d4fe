using Broker.Core.Metadata;
using Broker.Core.Replication;
using Broker.Node.Partitions;
using Protocol.Wire.Messages;

namespace Broker.Node.Cluster;

/// <summary>This broker's logs in a <see cref="LogComparison"/>, and the messages of one. Opens the logs that it is asked about. Thread-safe.</summary>
internal sealed class ReplicaLogs(PartitionTable partitions) : IReplicaLogs
{
    public static List<ClusterPeerRequest.ComparedLog> Question(IEnumerable<(PartitionReference Partition, LogPosition End)> logs) =>
    [
        .. logs.Select(static log => new ClusterPeerRequest.ComparedLog
        {
            TopicId = log.Partition.TopicId, Partition = log.Partition.Partition, LastEpoch = log.End.Epoch, EndOffset = log.End.Offset,
        }),
    ];

    /// <summary>The reports in an answer; null if the broker is starting.</summary>
    public static IEnumerable<ReplicaReport>? Reports(ClusterPeerResponse answer) => answer.IsStarting ? null : answer.Logs.Select(static log => new ReplicaReport(
        new(log.TopicId, log.Partition), new(log.LastEpoch, log.EndOffset), new(log.CommittedEpoch, log.HighWatermark), log.HasAllOfSender, log.IsLeading));

    public LogPosition? EndOf(PartitionReference partition) => partitions.Find(partition.TopicId, partition.Partition)?.Compare(default)?.End;

    public bool Contains(PartitionReference partition, LogPosition position) => partitions.Find(partition.TopicId, partition.Partition)?.Compare(position)?.Contains == true;

    /// <summary>Answers the question of a broker that starts.</summary>
    public ClusterPeerResponse Answer(IEnumerable<ClusterPeerRequest.ComparedLog> question)
    {
        var answer = new ClusterPeerResponse { HasMetadata = true };
        foreach (var asked in question)
        {
            // This is read first, because the high watermark only rises afterwards.
            var partition = partitions.Find(asked.TopicId, asked.Partition);
            var isLeading = partition is { IsLeader: true, IsCaughtUp: true };
            if (partition?.Compare(new(asked.LastEpoch, asked.EndOffset)) is var (end, committed, contains))
            {
                answer.Logs.Add(new()
                {
                    TopicId = asked.TopicId,
                    Partition = asked.Partition,
                    LastEpoch = end.Epoch,
                    EndOffset = end.Offset,
                    CommittedEpoch = committed.Epoch,
                    HighWatermark = committed.Offset,
                    HasAllOfSender = contains,
                    IsLeading = isLeading,
                });
            }
        }

        return answer;
    }
}

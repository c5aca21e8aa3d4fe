namespace Broker.Core.Metadata;

/// <summary>What one replica has of a partition without a leader.</summary>
/// <param name="LastEpoch">The leader epoch of the last record; -1 if there is none.</param>
public sealed record LogReport(Guid TopicId, int Partition, int PartitionEpoch, long StartOffset, int LastEpoch, long EndOffset);

/// <summary>The logs that one process of a broker reports.</summary>
public sealed record BrokerLogs(int NodeId, long BrokerEpoch, IReadOnlyList<LogReport> Logs);

/// <summary>
/// Elects the leader of a partition whose complete replicas have all lost records, through old disks or crashes before a sync. Any other
/// replica may have these records. So the partition waits until all replicas have reported their logs, and the longest one leads (KIP-966).
/// </summary>
public static class LongestLogs
{
    /// <summary>Whether the replicas have to report their logs now.</summary>
    public static bool AreWanted(ClusterImage image, PartitionImage partition) =>
        partition is { InSync.IsEmpty: true, Eligible.IsEmpty: true, LastKnownEligible.IsEmpty: false }
        && partition.Replicas.All(image.IsActive);

    /// <summary>A report counts only until its broker starts again or its partition changes.</summary>
    internal static List<ClusterRecord> Elect(ClusterImage image, IEnumerable<BrokerLogs> reports, StampBug bug)
    {
        var records = new List<ClusterRecord>();
        var current = reports.Where(broker => image.Brokers.GetValueOrDefault(broker.NodeId)?.BrokerEpoch == broker.BrokerEpoch)
            .SelectMany(static broker => broker.Logs, static (broker, log) => (broker.NodeId, Log: log));
        foreach (var logs in current.GroupBy(static one => (one.Log.TopicId, one.Log.Partition, one.Log.PartitionEpoch)))
        {
            var (topicId, index, partitionEpoch) = logs.Key;
            if (image.Find(topicId)?.Find(index) is { } partition && partition.PartitionEpoch == partitionEpoch
                && AreWanted(image, partition)
                && (NodeList.Of(logs.Select(static one => one.NodeId)).HasSameNodes(partition.Replicas) || bug == StampBug.FirstReportWins))
            {
                // A log that retention has emptied may have no epoch, but all records before its start were committed.
                var start = logs.Max(static one => one.Log.StartOffset);
                var longest = logs.MaxBy(one => (one.Log.EndOffset >= start, one.Log.LastEpoch, one.Log.EndOffset)).NodeId;
                records.Add(new ClusterRecord.PartitionChanged(topicId, index, LeaderElection.Appoint(partition, longest)));
            }
        }

        return records;
    }
}

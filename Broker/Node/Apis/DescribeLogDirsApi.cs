using Broker.Node.Partitions;
using Broker.Node.Tiering;
using Protocol.Wire.Messages;
using Answered = Protocol.Wire.Messages.DescribeLogDirsResponse.DescribeLogDirsResult;

namespace Broker.Node.Apis;

/// <summary>Describes the broker's only log directory: its partitions with their sizes, and the free space on its disk (KIP-113, KIP-827).</summary>
internal sealed class DescribeLogDirsApi(PartitionTable partitions) : Api<DescribeLogDirsRequest, DescribeLogDirsResponse>
{
    protected override ValueTask<DescribeLogDirsResponse?> HandleAsync(RequestContext context, DescribeLogDirsRequest request)
    {
        var directory = partitions.Options.LogDirectory;
        var topics = request.Topics is { } asked
            ? asked.Select(t => (Topic: partitions.FindTopic(t.Topic), Indexes: (IEnumerable<int>)t.Partitions))
            : partitions.Topics.Select(t => (Topic: (Topic?)t, Indexes: Enumerable.Range(0, t.Partitions.Count)));
        var result = new Answered { LogDir = directory };
        foreach (var (topic, indexes) in topics)
        {
            var found = indexes.Select(i => topic?.FindReplica(i)).OfType<Partition>().ToList();
            if (found.Count > 0)
            {
                result.Topics.Add(new Answered.DescribeLogDirsTopic { Name = topic!.Name, Partitions = found.ConvertAll(Describe) });
            }
        }

        var disk = new DriveInfo(directory);
        (result.TotalBytes, result.UsableBytes) = (disk.TotalSize, disk.AvailableFreeSpace);
        return new(new DescribeLogDirsResponse { Results = [result] });
    }

    private static Answered.DescribeLogDirsTopic.DescribeLogDirsPartition Describe(Partition partition)
    {
        // Read first: if local segments are deleted before the size is read, their bytes count too little for a moment instead of twice.
        var remote = RemoteLogState.Of(partition);
        return new()
        {
            PartitionIndex = partition.Index,
            PartitionSize = partition.SizeBytes,
            OffsetLag = Math.Max(0, partition.HighWatermark - partition.LogEndOffset),
            RemoteBytes = remote?.RemoteBytes ?? 0,
            OnlyRemoteBytes = remote?.OnlyRemoteBytes ?? 0,
        };
    }
}

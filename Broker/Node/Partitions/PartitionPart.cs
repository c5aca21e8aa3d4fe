using Kernel.Ids;

namespace Broker.Node.Partitions;

/// <summary>
/// One job of a <see cref="Partitions.Partition"/>. All parts of a partition share two locks: <see cref="PartitionLog.Gate"/>, which is called "the lock", and
/// <see cref="PartitionLog.FlushGate"/>. They call waiters only when they hold neither.
/// </summary>
internal abstract class PartitionPart(Partition partition)
{
    protected Partition Partition { get; } = partition;

    protected PartitionLog Log => Partition.Log;

    protected PartitionCommits Commits => Partition.Commits;

    protected PartitionReplication Replication => Partition.Replication;

    protected PartitionServices Services => Partition.Services;

    protected Topic Topic => Partition.Topic;

    protected TopicPartition Name => Partition.Name;
}

using Broker.Core.Append;
using Broker.Core.Coordinators;
using Broker.Node.Partitions;
using Protocol.Wire;

namespace Broker.Node.Coordinators;

/// <summary>The log behind one shard of a coordinator: a partition of its internal topic. Only the shard appends to it.</summary>
internal interface ICoordinatorLog
{
    /// <summary>The partition's index in its topic.</summary>
    int Index { get; }

    /// <summary>The leader epoch in which the shard has the log. It is the coordinator's epoch.</summary>
    int LeaderEpoch { get; }

    /// <summary>Offset of the first record.</summary>
    long LogStartOffset { get; }

    /// <summary>Offset of the next record.</summary>
    long LogEndOffset { get; }

    /// <summary>The log accepts no more appends: it is deleted, its disk failed, or another broker leads.</summary>
    bool HasEnded { get; }

    /// <summary>All that was appended is committed, so that reading brings all of it back.</summary>
    bool IsCommitted { get; }

    /// <inheritdoc cref="Partition.AppendInternal"/>
    AppendOutcome Append(Span<byte> batch, ICommitWaiter? waiter, int tag);

    /// <inheritdoc cref="Partition.AppendMarker"/>
    AppendOutcome AppendMarker(in MarkerWrite marker, ICommitWaiter? waiter, int tag);

    /// <inheritdoc cref="PartitionTransactions.CheckVerified"/>
    ErrorCode CheckVerified(TransactionalProducer producer, in VerificationGuard guard);

    /// <inheritdoc cref="Partition.ReadCommitted"/>
    void ReadCommitted(long fromOffset, BatchVisitor visitor);
}

/// <summary>A partition used as a shard's log, while this broker leads the partition.</summary>
internal sealed class PartitionCoordinatorLog(Partition partition) : ICoordinatorLog
{
    /// <summary>The partition.</summary>
    public Partition Partition => partition;

    /// <summary>Whether this broker still leads in the same leader epoch. If not, other brokers may have appended records.</summary>
    public bool IsSameLeadership => partition.IsLeader && partition.AssignedEpoch == LeaderEpoch;

    public int Index => partition.Index;

    public int LeaderEpoch { get; } = partition.AssignedEpoch;

    public long LogStartOffset => partition.LogStartOffset;

    public long LogEndOffset => partition.LogEndOffset;

    public bool HasEnded => partition.HasFailed || partition.IsDeleted || !partition.IsLeader;

    public bool IsCommitted => partition.HighWatermark >= partition.LogEndOffset;

    /// <summary>Refused in a later leader epoch: the shard may lack records that another broker has appended meanwhile.</summary>
    public AppendOutcome Append(Span<byte> batch, ICommitWaiter? waiter, int tag) => partition.AppendInternal(batch, waiter, tag, LeaderEpoch);

    public AppendOutcome AppendMarker(in MarkerWrite marker, ICommitWaiter? waiter, int tag) => partition.AppendMarker(marker, waiter, tag, LeaderEpoch);

    public ErrorCode CheckVerified(TransactionalProducer producer, in VerificationGuard guard)
        => partition.Transactions.CheckVerified(new ProducerBatch(producer.Id, producer.Epoch, -1, 0, -1, true, false), guard).Error;

    public void ReadCommitted(long fromOffset, BatchVisitor visitor) => partition.ReadCommitted(fromOffset, visitor);
}

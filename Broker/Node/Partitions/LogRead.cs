using Protocol.Wire;

namespace Broker.Node.Partitions;

/// <summary>What a fetch reads of one partition. See <see cref="Partition.Read"/>.</summary>
internal readonly record struct LogRead(long Offset, int MaxBytes, bool MinOneBatch, bool IsFollower, bool ReadsCommitted)
{
    /// <param name="mayBlock">If false, the result may be <see cref="FetchSlice.IsCold"/>.</param>
    public FetchSlice From(Partition partition, bool mayBlock) => IsFollower
        ? partition.Reader.Read(Offset, MaxBytes, MinOneBatch, isFollower: true, readsCommitted: false, mayBlock)
        : EmptyBatches.ReadPast(partition.Reader, Offset, MaxBytes, MinOneBatch, ReadsCommitted, mayBlock);

    /// <summary>The result while the records are not in memory: only the log's offsets, or an error.</summary>
    public FetchSlice WithoutRecords(Partition partition)
    {
        var slice = partition.Reader.Read(Offset, maxBytes: 0, minOneBatch: false, IsFollower, ReadsCommitted);
        return slice with { IsCold = slice.Error == ErrorCode.None };
    }
}

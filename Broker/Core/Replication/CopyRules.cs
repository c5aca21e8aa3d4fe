using Protocol.Wire.Records;

namespace Broker.Core.Replication;

/// <summary>Where a copied batch belongs in the log of a follower or a mirror.</summary>
public enum BatchPlace
{
    /// <summary>At the log's end.</summary>
    New,

    /// <summary>Within the log, which must have the same batch there.</summary>
    Stored,

    /// <summary>Before the log's start.</summary>
    Deleted,

    /// <summary>After records that the log lacks.</summary>
    AfterMissing,
}

/// <summary>What a follower or a mirror does with batches from the log that it copies, its source.</summary>
public static class CopyRules
{
    /// <summary>Checks that the bytes are whole batches with valid checksums and rising offsets. Returns the problem; null if there is none.</summary>
    /// <param name="newestEpoch">The highest leader epoch of the batches; -1 if there are none.</param>
    public static string? Check(ReadOnlySpan<byte> batches, out int newestEpoch)
    {
        newestEpoch = -1;
        var walk = new RecordBatchReader(batches);
        var next = 0L;
        while (walk.MoveNext())
        {
            var header = walk.Header;
            if (header.Magic != RecordBatchHeader.CurrentMagic || header.LastOffsetDelta < 0 || header.BaseOffset < next ||
                !RecordBatch.HasValidCrc(walk.Current))
            {
                return $"The batch at byte {walk.PositionBytes} (offset {header.BaseOffset}) is damaged.";
            }

            next = header.NextOffset;
            newestEpoch = Math.Max(newestEpoch, header.PartitionLeaderEpoch);
        }

        return walk.PositionBytes == batches.Length ? null : $"The bytes from {walk.PositionBytes} on are no whole batch.";
    }

    /// <summary>Where a batch belongs in a log that has the offsets from <paramref name="start"/> to before <paramref name="end"/>.</summary>
    /// <param name="completeFrom">From this offset on, the batches are everything that the source has, so gaps are not missing records; -1: nowhere.</param>
    public static BatchPlace Place(RecordBatchHeader batch, long end, long start, long completeFrom) =>
        batch.BaseOffset > end && (completeFrom < 0 || completeFrom > end) ? BatchPlace.AfterMissing
        : batch.BaseOffset >= end ? BatchPlace.New
        : batch.NextOffset > start ? BatchPlace.Stored
        : BatchPlace.Deleted;

    /// <summary>
    /// The offset where the emptied mirror must begin; -1 if it need not be emptied. This is the source's log start, or the start of the
    /// batch that contains it. In a compacted log, the first batch may begin later.
    /// </summary>
    /// <param name="completeFrom">See <see cref="Place"/>.</param>
    public static long RestartOffset(ReadOnlySpan<byte> batches, long end, long sourceLogStart, long completeFrom)
    {
        if (sourceLogStart <= end)
        {
            return -1;
        }

        if (batches.IsEmpty)
        {
            return sourceLogStart;
        }

        var first = new RecordBatchHeader(batches);
        return first.BaseOffset > end && Place(first, sourceLogStart, sourceLogStart, completeFrom) != BatchPlace.AfterMissing ? Math.Min(first.BaseOffset, sourceLogStart) : -1;
    }

    /// <summary>Whether compaction explains why a log does not have the same bytes as its source. Either of them may be more compacted.</summary>
    /// <param name="stored">The log's first batch that ends after the copied one begins.</param>
    /// <param name="isCompacted">Whether the topic is compacted, so that the log may lack the whole batch.</param>
    public static bool DifferByCompaction(RecordBatchHeader copied, RecordBatchHeader stored, bool isCompacted) =>
        IsCompactionOf(copied, stored) || IsCompactionOf(stored, copied)
        || (isCompacted && stored.BaseOffset >= copied.NextOffset && stored.PartitionLeaderEpoch >= copied.PartitionLeaderEpoch);

    /// <summary>
    /// Whether log compaction turned one batch into the other: both have the same offsets, epoch and producer, and records are missing or a delete horizon is
    /// set, which producers never do.
    /// </summary>
    private static bool IsCompactionOf(RecordBatchHeader compacted, RecordBatchHeader whole) =>
        (compacted.RecordCount <= compacted.LastOffsetDelta || compacted.HasDeleteHorizon)
        && compacted.BaseOffset == whole.BaseOffset && compacted.LastOffsetDelta == whole.LastOffsetDelta
        && compacted.PartitionLeaderEpoch == whole.PartitionLeaderEpoch
        && compacted.ProducerId == whole.ProducerId && compacted.ProducerEpoch == whole.ProducerEpoch && compacted.BaseSequence == whole.BaseSequence;
}

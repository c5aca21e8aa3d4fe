using System.Buffers;
using Federation.Core.Mirroring;
using Federation.Core.RegionControl;
using Protocol.Wire.Records;

namespace Federation.Core.LogCopies;

/// <summary>
/// Finds the committed records in a range of a log, for a new home on Apache Kafka, which takes no others. The range is read twice: first
/// for its markers, and then for the copy. A transaction without a marker counts as aborted. Create one for each range. Pure.
/// </summary>
internal sealed class CommittedRange
{
    // By producer id, in the order of the log.
    private readonly Dictionary<long, Queue<(long Offset, bool IsCommit)>> _markers = [];

    /// <summary>The offset from which the range has only records of open transactions; null if it does not end with one.</summary>
    public long? OpenFrom { get; private set; }

    /// <summary>The <see cref="BatchSteps"/> of the first pass.</summary>
    public IEnumerable<RegionCall> Scan(ReadOnlyMemory<byte> batches)
    {
        var walk = new RecordBatchReader(batches.Span);
        while (walk.MoveNext())
        {
            var header = walk.Header;
            OpenFrom = header is { IsTransactional: true, IsControl: false } ? OpenFrom ?? header.BaseOffset : null;
            if (header.IsControl && TransactionMarker.TryRead(walk.Current, out var marker))
            {
                _markers.TryAdd(header.ProducerId, []);
                _markers[header.ProducerId].Enqueue((header.BaseOffset, marker.IsCommit));
            }
        }

        return [];
    }

    /// <summary>The second pass. A marker replaces each batch that is not committed, so that the copy still reaches its offsets.</summary>
    /// <param name="end">The end offset of the copy.</param>
    public ReadOnlyMemory<byte> Filter(ReadOnlyMemory<byte> batches, long end)
    {
        var kept = new ArrayBufferWriter<byte>();
        foreach (var batch in RebuiltBatches.Split([batches]))
        {
            var header = new RecordBatchHeader(batch.Span);
            if (header is not { IsTransactional: true, IsControl: false } || IsCommitted(header.ProducerId, header.BaseOffset))
            {
                kept.Write(batch.Span);
            }
            else if (header.NextOffset > end)
            {
                var marker = new TransactionMarker(IsCommit: false, 0).ToBatch(header.ProducerId, header.ProducerEpoch, timestampMs: 0);
                RecordBatch.PatchOffsets(marker, header.LastOffset, header.PartitionLeaderEpoch);
                kept.Write(marker);
            }
        }

        return kept.WrittenMemory;
    }

    private bool IsCommitted(long producerId, long offset)
    {
        var markers = _markers.GetValueOrDefault(producerId) ?? [];
        while (markers.TryPeek(out var earlier) && earlier.Offset < offset)
        {
            markers.Dequeue();
        }

        return markers.TryPeek(out var next) && next.IsCommit;
    }
}

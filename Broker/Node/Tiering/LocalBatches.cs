using Broker.Core.Replication;
using Broker.Core.Tiering;
using Broker.Node.Partitions;
using Broker.Node.Storage;
using Protocol.Wire.Records;

namespace Broker.Node.Tiering;

/// <summary>Reads what tiered storage needs of a log's local segments. Takes no lock. Every method throws <see cref="IOException"/>.</summary>
internal static class LocalBatches
{
    /// <summary>
    /// Reads the batches of one segment from the one that has an offset on, into an array of the pool, and checks them: a damaged batch must not replace the intact ones of
    /// other replicas.
    /// </summary>
    /// <param name="maxBytes">The first batch is read even if it is larger.</param>
    /// <returns>With the offset up to which the log has no other batches.</returns>
    public static (byte[] Buffer, int Length, long EndOffset) Read(Segment[] segments, long offset, int maxBytes, int indexIntervalBytes, BufferPool buffers)
    {
        var segment = PartitionReader.SegmentOf(segments, offset) is >= 0 and var at ? segments[at] : throw new IOException($"the disk does not have offset {offset} any more");
        var size = segment.SizeBytes;
        using var held = segment.File.Hold();
        var position = SegmentSearch.FindBatch(segment, held.File, offset, size, indexIntervalBytes) is >= 0 and var found ? found : size;
        var end = size - position <= maxBytes ? size : SegmentSearch.FindBoundary(segment, held.File, position, position + maxBytes, size, indexIntervalBytes);
        end = end == position && end < size ? position + SegmentSearch.BatchBytes(segment, held.File, position, size) : end;
        var buffer = buffers.Rent(end - position);
        var batches = buffer.AsSpan(0, end - position);
        if ((held.File.Read(batches, position) < batches.Length ? "It is too short." : CopyRules.Check(batches, out _)) is { } damage)
        {
            throw new IOException($"{segment.File.Path} is damaged after byte {position}. {damage}");
        }

        return (buffer, batches.Length, end == size ? segment.NextOffset : LastOf(batches).NextOffset);
    }

    /// <summary>The <see cref="RemoteIndex.FingerprintOf"/> the last batch, if it ends at an offset.</summary>
    public static uint? FingerprintBefore(ReadOnlySpan<byte> batches, long offset) =>
        !batches.IsEmpty && LastOf(batches) is var last && last.NextOffset == offset ? RemoteIndex.FingerprintOf(last) : null;

    /// <summary>The same for a log. Null if it has no batch that ends there.</summary>
    public static uint? FingerprintBefore(Segment[] segments, long offset, int indexIntervalBytes)
    {
        if (PartitionReader.SegmentOf(segments, offset - 1) is not (>= 0 and var at) || segments[at] is not { SizeBytes: > 0 and var size } segment)
        {
            return null;
        }

        using var held = segment.File.Hold();
        Span<byte> bytes = stackalloc byte[RecordBatchHeader.SizeBytes];
        var position = SegmentSearch.FindBatch(segment, held.File, offset - 1, size, indexIntervalBytes);

        // A batch that continues beyond the offset shows that the logs differ, and its checksum says so.
        return position >= 0 && held.File.Read(bytes, position) == bytes.Length && new RecordBatchHeader(bytes) is var header && header.BaseOffset < offset
            ? RemoteIndex.FingerprintOf(header)
            : null;
    }

    private static RecordBatchHeader LastOf(ReadOnlySpan<byte> batches)
    {
        var (walk, last) = (0, 0);
        for (; walk < batches.Length; walk += (int)new RecordBatchHeader(batches[walk..]).BatchLengthBytes)
        {
            last = walk;
        }

        return new(batches[last..]);
    }
}

using Broker.Node.Partitions;
using Protocol.Wire.Codec;
using Protocol.Wire.Records;

namespace Broker.Node.Fetching;

/// <summary>
/// Fetched batches without the empty ones. Compaction keeps those for replicas and mirrors, which learn leader epochs and sequences from
/// them. Consumers do not need them, and kafka-go panics at two in a row.
/// </summary>
/// <param name="ranges">The parts of <paramref name="batches"/> that the consumer gets.</param>
internal sealed class ConsumerBatches(IExternalBytes batches, List<(int Start, int End)> ranges) : IExternalBytes
{
    private const int HeaderBytes = RecordBatchHeader.SizeBytes;

    // The headers are read in blocks, because a log may have many small batches.
    private const int BlockBytes = 8192;

    public int LengthBytes { get; } = ranges.Sum(static range => range.End - range.Start);

    /// <summary>Whether a read from an offset may find empty batches. The headers of other logs are not read.</summary>
    public static bool MayBeCompacted(Partition partition, long offset) =>
        partition.Topic.Settings.IsCompacted || offset < partition.OpenOrNull()?.Cleaned.Current.FirstDirtyOffset;

    /// <summary>Takes over the records. If all batches are empty, the last one stays, so that the consumer's position advances.</summary>
    public static WireRecords Of(WireRecords records)
    {
        try
        {
            return records.External is { } all && FindRanges(all) is { } kept ? new(new ConsumerBatches(all, kept)) : records;
        }
        catch (IOException)
        {
            // Sending the records fails in the same way, and reports it.
            return records;
        }
    }

    public int CopyTo(int offset, Span<byte> destination)
    {
        var copied = 0;
        for (var i = 0; i < ranges.Count && copied < destination.Length; i++)
        {
            var (start, end) = ranges[i];
            var count = Math.Clamp(end - start - offset, 0, destination.Length - copied);
            Fill(batches, start + offset, destination.Slice(copied, count));
            (copied, offset) = (copied + count, Math.Max(0, offset - (end - start)));
        }

        return copied;
    }

    public void Dispose() => batches.Dispose();

    /// <summary>Null if the consumer gets all bytes: no batch is empty, or one is damaged.</summary>
    private static List<(int Start, int End)>? FindRanges(IExternalBytes all)
    {
        Span<byte> block = stackalloc byte[BlockBytes];
        List<(int Start, int End)>? kept = null;
        var (at, last, keptFrom, blockStart, blockEnd) = (0, 0, 0, 0, 0);
        while (at + HeaderBytes <= all.LengthBytes)
        {
            if (at + HeaderBytes > blockEnd)
            {
                (blockStart, blockEnd) = (at, at + Math.Min(BlockBytes, all.LengthBytes - at));
                Fill(all, at, block[..(blockEnd - at)]);
            }

            var header = new RecordBatchHeader(block[(at - blockStart)..]);
            if (header.BatchLengthBytes < HeaderBytes || header.BatchLengthBytes > all.LengthBytes - at)
            {
                return null;
            }

            (last, at) = (at, at + (int)header.BatchLengthBytes);
            if (header.RecordCount == 0)
            {
                (kept ??= []).Add((keptFrom, last));
                keptFrom = at;
            }
        }

        kept?.Add((keptFrom, at));
        kept?.RemoveAll(static range => range.Start == range.End);
        return kept is [] ? [(last, at)] : kept;
    }

    private static void Fill(IExternalBytes source, int offset, Span<byte> destination)
    {
        for (var read = 0; read < destination.Length;)
        {
            read += source.CopyTo(offset + read, destination[read..]);
        }
    }
}

using Broker.Core.Sharing;
using Broker.Node.Partitions;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Records;

namespace Broker.Node.Sharing;

/// <summary>Batches of a segment file, of which only the headers were read, unless compaction has removed records from them. A share fetch sends those in which it has acquired records.</summary>
internal sealed class SharedBatches(IExternalBytes bytes) : IExternalBytes
{
    // The headers are read in blocks, because a log may have many small batches.
    private const int BlockBytes = 4096;

    private readonly List<(int Start, int End)> _positions = [];
    private int _start;

    /// <summary>In the order of the log. A batch with gaps has an entry for each run of its records, so that gaps do not count as records.</summary>
    public List<LoggedBatch> Headers { get; } = [];

    public int LengthBytes { get; private set; }

    /// <summary>Takes over a slice, and reads its headers until they have so many records. Null if it is empty.</summary>
    /// <exception cref="IOException">The log cannot be read.</exception>
    public static SharedBatches? Of(in FetchSlice slice, long from, int records)
    {
        if (slice.Records.External is not { } bytes)
        {
            return slice.Error == ErrorCode.KafkaStorageError ? throw new IOException("the log cannot be read") : null;
        }

        var batches = new SharedBatches(bytes);
        try
        {
            batches.ReadHeaders(from, records, slice);
            return batches;
        }
        catch
        {
            batches.Dispose();
            throw;
        }
    }

    /// <summary>Narrows the bytes to the batches that have records of a range.</summary>
    public SharedBatches Around(long first, long last)
    {
        _start = _positions[Headers.FindIndex(batch => batch.Last >= first)].Start;
        LengthBytes = _positions[Headers.FindLastIndex(batch => batch.First <= last)].End - _start;
        return this;
    }

    public int CopyTo(int offset, Span<byte> destination) => bytes.CopyTo(_start + offset, destination[..Math.Min(destination.Length, LengthBytes - offset)]);

    public void Dispose() => bytes.Dispose();

    private void ReadHeaders(long from, long wanted, in FetchSlice slice)
    {
        Span<byte> block = stackalloc byte[BlockBytes];
        for (var (at, blockStart, blockEnd) = (0, 0, 0); at < bytes.LengthBytes && wanted > 0;)
        {
            if (at + RecordBatchHeader.SizeBytes > blockEnd)
            {
                for ((blockStart, blockEnd) = (at, at); blockEnd - blockStart < RecordBatchHeader.SizeBytes && blockEnd < bytes.LengthBytes;)
                {
                    blockEnd += bytes.CopyTo(blockEnd, block[(blockEnd - blockStart)..Math.Min(BlockBytes, bytes.LengthBytes - blockStart)]);
                }
            }

            var header = new RecordBatchHeader(block[(at - blockStart)..]);
            var (first, producerId, length) = (header.BaseOffset, header.ProducerId, header.BatchLengthBytes);
            if (length < RecordBatchHeader.SizeBytes || at + length > bytes.LengthBytes)
            {
                throw new IOException($"the batch at offset {first} has a wrong length");
            }

            var isAborted = header.IsTransactional && slice.Aborted?.Exists(aborted => aborted.ProducerId == producerId && aborted.FirstOffset <= first && first < aborted.MarkerOffset) == true;
            var whole = new LoggedBatch(first, header.LastOffset, !header.IsControl && header.RecordCount > 0 && !isAborted);
            foreach (var part in whole.IsDeliverable && header.RecordCount <= whole.Last - first ? RunsOf(whole, at, (int)length) : [whole])
            {
                Headers.Add(part);
                _positions.Add((at, at + (int)length));

                // Batches without anything to deliver count too, so that the work for one fetch is limited.
                wanted -= part.Last < from ? 0 : part.IsDeliverable ? part.Last - Math.Max(from, part.First) + 1 : 1;
            }

            at += (int)length;
        }
    }

    private List<LoggedBatch> RunsOf(LoggedBatch whole, int position, int length)
    {
        var runs = new List<LoggedBatch>();
        using var records = new RecordReader(bytes.Copy(position, length));
        while (records.MoveNext())
        {
            if (runs.Count > 0 && runs[^1].Last == records.Offset - 1)
            {
                runs[^1] = runs[^1] with { Last = records.Offset };
            }
            else
            {
                runs.Add(new(records.Offset, records.Offset));
            }
        }

        return records.IsMalformed ? [whole] : runs[^1].Last == whole.Last ? runs : [.. runs, new(runs[^1].Last + 1, whole.Last, IsDeliverable: false)];
    }
}

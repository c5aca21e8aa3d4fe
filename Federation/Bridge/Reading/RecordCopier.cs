using System.Text;
using Federation.Bridge.Sessions;
using Kernel;
using Protocol.Wire.Records;

namespace Federation.Bridge.Reading;

/// <summary>A record that was read.</summary>
/// <param name="Epoch">The leader epoch of its batch.</param>
/// <param name="SizeBytes">About the memory that it takes.</param>
internal sealed record StoredRecord(int Partition, long Offset, int Epoch, long TimestampMs, byte[]? Key, byte[]? Value, RecordHeader[] Headers, int SizeBytes);

/// <summary>Why <see cref="RecordCopier"/> has stopped in a batch.</summary>
/// <param name="Offset">The first offset that was not copied.</param>
/// <param name="Unreadable">Why the record at this offset cannot be read; null if there is only no room for it.</param>
/// <param name="Next">The first offset after what cannot be read.</param>
internal readonly record struct CopyStop(long Offset, string? Unreadable = null, long Next = 0);

/// <summary>Copies records out of batches, up to a number and a size. The first record may be larger. One owner.</summary>
/// <param name="scratch">Reserves the memory for a large batch; null if the caller has reserved memory already.</param>
internal sealed class RecordCopier(TenantShare share, int maxRecords, long maxBytes, Allowance? scratch = null)
{
    /// <summary>A batch that decompresses to more waits for its turn, because many of them at once would fill the memory.</summary>
    private const int SmallBatchBytes = 4 * 1024 * 1024;

    /// <summary>The largest record, and the buffer that doubles while it is decompressed.</summary>
    private const int ScratchBytes = 4 * Limits.MaxBridgeRecordBytes;

    private const int RecordObjectBytes = 128;
    private const int HeaderObjectBytes = 64;

    private static readonly SemaphoreSlim LargeBatchTurns = new(2, 2);

    public List<StoredRecord> Records { get; } = [];

    /// <summary>About the memory that the records take.</summary>
    public long SizeBytes { get; private set; }

    public bool IsFull => Records.Count >= maxRecords || SizeBytes >= maxBytes;

    /// <summary>The complete batches in the records of a fetch.</summary>
    public static IEnumerable<ReadOnlyMemory<byte>> BatchesOf(ReadOnlyMemory<byte> records)
    {
        while (RecordBatch.WholeLengthBytes(records.Span) is > 0 and var length)
        {
            yield return records[..length];
            records = records[length..];
        }
    }

    /// <summary>Copies the records of a batch from one offset to before another. Returns null if it has copied all of them.</summary>
    public async ValueTask<CopyStop?> CopyAsync(ReadOnlyMemory<byte> batch, int partition, long from, long before, CancellationToken cancel)
    {
        if (TryCopy(batch.Span, partition, from, before, SmallBatchBytes, out var stop))
        {
            return stop;
        }

        // A tenant has one of the turns at most, so it cannot delay the others much.
        await share.LargeBatchTurn.WaitAsync(cancel).ConfigureAwait(false);
        try
        {
            scratch?.Grow(ScratchBytes);
            await LargeBatchTurns.WaitAsync(cancel).ConfigureAwait(false);
            try
            {
                return TryCopy(batch.Span, partition, from, before, Limits.MaxDecompressedBatchBytes, out stop)
                    ? stop
                    : new(from, $"its batch decompresses to more than {Limits.MaxDecompressedBatchBytes} bytes", new RecordBatchHeader(batch.Span).NextOffset);
            }
            finally
            {
                LargeBatchTurns.Release();
            }
        }
        finally
        {
            share.LargeBatchTurn.Release();
        }
    }

    /// <summary>Returns false, and copies nothing, if the batch decompresses to more than given.</summary>
    private bool TryCopy(ReadOnlySpan<byte> batch, int partition, long from, long before, int maxDecompressedBytes, out CopyStop? stop)
    {
        var header = new RecordBatchHeader(batch);
        var damaged = new CopyStop(from, "its batch is damaged", header.NextOffset);
        if (header.Magic != RecordBatchHeader.CurrentMagic || !RecordBatch.HasValidCrc(batch))
        {
            stop = damaged;
            return true;
        }

        stop = null;
        using var reader = new RecordReader(batch, maxDecompressedBytes);
        while (stop is null && reader.MoveNext() && reader.Offset < before)
        {
            if (reader.Offset < from)
            {
                continue;
            }

            var size = RecordObjectBytes + reader.SizeBytes + ((long)HeaderObjectBytes * reader.Headers.Count);
            if (Records.Count > 0 && (IsFull || SizeBytes + size > maxBytes))
            {
                stop = new(reader.Offset);
            }
            else if (size > Limits.MaxBridgeRecordBytes)
            {
                stop = new(reader.Offset, $"it has more than {Limits.MaxBridgeRecordBytes} bytes; use a Kafka client", reader.Offset + 1);
            }
            else
            {
                Records.Add(new(partition, reader.Offset, header.PartitionLeaderEpoch, reader.Timestamp, reader.Key.ToArray(), reader.Value.ToArray(), HeadersOf(reader.Headers), (int)size));
                SizeBytes += size;
                damaged = damaged with { Offset = reader.Offset + 1 };
            }
        }

        stop ??= reader.IsMalformed ? damaged : null;
        return !reader.IsTooLarge;
    }

    private static RecordHeader[] HeadersOf(RecordHeaderReader reader)
    {
        var headers = reader.Count == 0 ? [] : new RecordHeader[reader.Count];
        for (var i = 0; reader.MoveNext(); i++)
        {
            headers[i] = new(Encoding.UTF8.GetString(reader.Key), reader.Value.ToArray());
        }

        return headers;
    }
}

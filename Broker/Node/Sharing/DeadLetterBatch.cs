using System.Text;
using Broker.Core.Sharing;
using Broker.Node.Partitions;
using Protocol.Wire;
using Protocol.Wire.Records;

namespace Broker.Node.Sharing;

/// <summary>Reads records of a partition, and makes one batch of their dead letters. Used once.</summary>
/// <param name="copiesRecords">Whether dead letters have the key, value and headers of their records.</param>
/// <param name="maxBytes">max.message.bytes of the dead-letter topic.</param>
internal sealed class DeadLetterBatch(Partition source, string groupId, ReadingTenant tenant, bool copiesRecords, int maxBytes, long nowMs)
{
    private const int ReadBytes = 256 * 1024;
    private const int MaxReads = 100;

    // More than the lengths and deltas of a record or a header need.
    private const int OverheadBytes = 32;

    private readonly List<(byte[]? Key, byte[]? Value, RecordHeader[] Headers)> _letters = [];
    private long _bytes = RecordBatchHeader.SizeBytes;

    public int Count => _letters.Count;

    /// <summary>Adds dead letters until the batch is full. Returns the records that it covers. Throws <see cref="IOException"/>.</summary>
    public List<RecordRun> Fill(IReadOnlyList<RecordRun> runs)
    {
        var covered = new List<RecordRun>();
        foreach (var run in runs.Take(MaxReads))
        {
            var next = Add(run);
            if (next > run.First)
            {
                covered.Add(run with { Last = next - 1 });
            }

            if (next <= run.Last)
            {
                break;
            }
        }

        return covered;
    }

    /// <summary>A single record that is too large is compressed, as it may have been in its own topic.</summary>
    public byte[] Build(long producerId)
    {
        var builder = new RecordBatchBuilder(_bytes > maxBytes ? CompressionType.Zstd : CompressionType.None);
        (builder.ProducerId, builder.ProducerEpoch, builder.BaseSequence) = (producerId, 0, 0);
        _letters.ForEach(letter => builder.Append(nowMs, letter.Key, letter.Value, letter.Headers));
        return _letters.Count == 0 ? [] : builder.Build();
    }

    /// <summary>Returns the offset after the last one that it has covered. Offsets that compaction has removed need no dead letter.</summary>
    private long Add(RecordRun run)
    {
        var next = run.First;
        while (next <= run.Last && (!copiesRecords || next < source.LogStartOffset))
        {
            // If retention has deleted the record meanwhile, its dead letter still says that it was not processed.
            if (!TryAdd(run, next, null, null, []))
            {
                return next;
            }

            next++;
        }

        var batches = new RecordBatchReader(next > run.Last ? [] : Read(next));
        while (next <= run.Last && batches.MoveNext())
        {
            using var records = new RecordReader(batches.Current);
            while (!batches.Header.IsControl && records.MoveNext() && records.Offset <= run.Last)
            {
                if (records.Offset >= next && !TryAdd(run, records.Offset, records.Key.ToArray(), records.Value.ToArray(), HeadersOf(records.Headers)))
                {
                    return records.Offset;
                }
            }

            next = records.IsMalformed ? throw new IOException($"the batch at offset {next} cannot be read") : Math.Min(batches.Header.NextOffset, run.Last + 1);
        }

        return next;
    }

    private static List<RecordHeader> HeadersOf(RecordHeaderReader headers)
    {
        var list = new List<RecordHeader>();
        while (headers.MoveNext())
        {
            list.Add(new(Encoding.UTF8.GetString(headers.Key), headers.Value.ToArray()));
        }

        return list;
    }

    private byte[] Read(long offset)
    {
        var slice = source.Read(offset, ReadBytes, minOneBatch: true);
        using var external = slice.Records.External ?? throw new IOException($"the record cannot be read: {(slice.Error == ErrorCode.None ? ErrorCode.OffsetNotAvailable : slice.Error)}");
        return external.Copy(0, external.LengthBytes);
    }

    private bool TryAdd(RecordRun run, long offset, byte[]? key, byte[]? value, List<RecordHeader> own)
    {
        var message = run.State == RecordState.Rejected ? "Offset rejected by client." : "Offset delivery count exceeded the threshold.";
        var topic = tenant.Alias ?? ToTenant(source.Topic.Name);
        var letter = new DeadLetter(topic, source.Index, offset, ToTenant(groupId), run.Deliveries, message);
        RecordHeader[] headers = [.. own, .. letter.Headers()];
        var bytes = OverheadBytes + (key?.Length ?? 0) + (value?.Length ?? 0) + headers.Sum(static header => (long)OverheadBytes + Encoding.UTF8.GetByteCount(header.Key) + (header.Value?.Length ?? 0));
        if (_letters.Count > 0 && _bytes + bytes > Math.Min(maxBytes, ReadBytes))
        {
            return false;
        }

        _letters.Add((key, value, headers));
        _bytes += bytes;
        return true;
    }

    private string ToTenant(string name) => name.StartsWith(tenant.Prefix, StringComparison.Ordinal) ? name[tenant.Prefix.Length..] : name;
}

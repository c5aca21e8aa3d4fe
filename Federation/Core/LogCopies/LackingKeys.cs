using Protocol.Wire.Records;

namespace Federation.Core.LogCopies;

/// <summary>
/// Finds the records of a fork that its compacted topic lacks: the last one of each key, unless the topic has a later one. Its memory
/// depends on the fork's keys. Methods throw <see cref="InvalidDataException"/> for a damaged batch. Pure; not thread-safe.
/// </summary>
/// <param name="forkStart">From this offset on, all records of the topic are later than the fork's.</param>
internal sealed class LackingKeys(long forkStart)
{
    // The offset of each key's last record in the fork.
    private readonly Dictionary<string, long> _lacking = new(StringComparer.Ordinal);

    // By producer: those of these keys that an open transaction of the topic has written.
    private readonly Dictionary<long, List<string>> _open = [];

    /// <summary>How many keys the topic lacks. It only falls once all batches of the fork are added.</summary>
    public int Count => _lacking.Count;

    /// <summary>Whether it depends on an open transaction if the topic lacks a key.</summary>
    public bool IsUndecided => _open.Values.Any(keys => keys.Exists(_lacking.ContainsKey));

    /// <summary>Add all committed batches of the fork first, in their order.</summary>
    public void AddOfFork(ReadOnlySpan<byte> batch) => KeysOf(batch).ForEach(record => _lacking[record.Key] = record.Offset);

    /// <summary>Adds the topic's next batch.</summary>
    public void AddOfTopic(ReadOnlySpan<byte> batch)
    {
        var header = new RecordBatchHeader(batch);
        List<string> written = header.IsControl ? [] : [.. KeysOf(batch).Where(IsLater).Select(static record => record.Key)];
        if (header.IsControl)
        {
            var hasEnded = _open.Remove(header.ProducerId, out var keys);
            written = hasEnded && TransactionMarker.TryRead(batch, out var marker) && marker.IsCommit ? keys! : [];
        }
        else if (header.IsTransactional)
        {
            _open.TryAdd(header.ProducerId, []);
            _open[header.ProducerId].AddRange(written);
            return;
        }

        written.ForEach(key => _lacking.Remove(key));
    }

    /// <summary>The lacking records of some of the fork's batches, as batches without a producer and with offsets from 0 on.</summary>
    public Queue<ReadOnlyMemory<byte>> Choose(IEnumerable<ReadOnlyMemory<byte>> batches)
    {
        var (chosen, offset) = (new Queue<ReadOnlyMemory<byte>>(), 0L);
        foreach (var batch in batches)
        {
            var positions = KeysOf(batch.Span).Where(record => _lacking.GetValueOrDefault(record.Key, -1) == record.Offset)
                .Select(static record => record.Position).ToHashSet();
            if (positions.Count > 0)
            {
                var part = ConsecutiveRecords.Choose(batch.Span, positions);
                RecordBatch.PatchOffsets(part, offset, -1);
                chosen.Enqueue(part);
                offset += positions.Count;
            }
        }

        return chosen;
    }

    /// <summary>Compaction removes records without a key.</summary>
    private static List<(string Key, long Offset, int Position)> KeysOf(ReadOnlySpan<byte> batch)
    {
        var keys = new List<(string, long, int)>();
        using var record = new RecordReader(batch);
        for (var position = 0; record.MoveNext(); position++)
        {
            if (!record.Key.IsNull)
            {
                keys.Add((Convert.ToBase64String(record.Key.Span), record.Offset, position));
            }
        }

        return record.IsMalformed
            ? throw new InvalidDataException($"the batch at offset {new RecordBatchHeader(batch).BaseOffset} is damaged")
            : keys;
    }

    /// <summary>A transaction of the fork can begin before it, among records that the topic has too.</summary>
    private bool IsLater((string Key, long Offset, int Position) record) =>
        _lacking.TryGetValue(record.Key, out var own) && record.Offset >= Math.Min(forkStart, own + 1);
}

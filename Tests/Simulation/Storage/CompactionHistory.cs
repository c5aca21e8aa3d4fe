using Broker.Core.Cleaning;
using Broker.Node.Cleaning;
using Broker.Node.Partitions;
using Broker.Node.Storage;
using Kernel.Machines;
using Protocol.Wire.Records;
using Tests.Simulation.Cluster;

namespace Tests.Simulation.Storage;

/// <summary>
/// Runs the production cleaner in a simulation with several replicas, and remembers the batches that it may change. So it can tell what any replica would have without
/// compaction, also after truncations, and check that the replica has the same latest values (K1).
/// </summary>
internal sealed class CompactionHistory(Prng random)
{
    // Each batch as it was written, and the one before it.
    private readonly Dictionary<BatchId, (byte[] Bytes, BatchId? Before)> _batches = [];

    /// <summary>Settings with which the cleaner has work every second.</summary>
    public static IReadOnlyDictionary<string, string> Configs { get; } = new Dictionary<string, string>
    {
        ["cleanup.policy"] = "compact",
        ["max.compaction.lag.ms"] = "1000",
        ["min.cleanable.dirty.ratio"] = "0.1",
        ["delete.retention.ms"] = "500",
    };

    public long RemovedRecords { get; private set; }

    /// <summary>
    /// Adds a record to a batch. The first one has the batch's number as its value, and others may be tombstones. Each key is used only for a short time, so that later records
    /// do not hide a loss.
    /// </summary>
    public void AddRecord(RecordBatchBuilder batch, long timestampMs, long number, bool isFirst) => batch.Append(
        timestampMs, BitConverter.GetBytes((number + random.Next(12)) / 4), !isFirst && random.Chance(0.4) ? null : BitConverter.GetBytes(number));

    /// <summary>Runs a pass, if one is due. Its memory may be too small for all keys. Throws <see cref="IOException"/>.</summary>
    public void Clean(Partition log, long limit, CleaningBug bug = CleaningBug.None)
    {
        if (log.Cleaning.Plan(limit) is { } plan && (plan.IsDue || bug != CleaningBug.None))
        {
            Remember(log);
            RemovedRecords += log.Cleaning.Clean(limit, new CleanerBudget(OffsetMap.EntryBytes * (8 + random.Next(100)), 0.9, 4096, static _ => { }) { Bug = bug })?.RemovedRecords ?? 0;
        }
    }

    /// <summary>A batch as it was written.</summary>
    public byte[] Original(int partition, byte[] batch, bool isInternal = false)
    {
        var header = new RecordBatchHeader(batch);
        return header.RecordCount > header.LastOffsetDelta && !header.HasDeleteHorizon ? batch : Find(BatchId.Of(partition, isInternal, batch)).Bytes;
    }

    /// <summary>Takes the batches of a log from its start on, and returns what it would have without compaction.</summary>
    public byte[] Restore(Partition log, byte[] stored)
    {
        var (batches, restored) = (Split(stored), new List<byte[]>());
        for (var i = batches.Count - 1; i >= 0; i--)
        {
            restored.Add(Original(log.Index, batches[i], log.Topic.IsInternal));
            var gapFrom = i > 0 ? new RecordBatchHeader(batches[i - 1]).NextOffset : log.LogStartOffset;
            for (var id = BatchId.Of(log, batches[i]); id.Offset > gapFrom;)
            {
                var before = Find(id).Before;
                Invariant.Require("K3", before is not null, $"{log.Name} lacks the records before offset {id.Offset}, and no cleaner has removed them");
                id = before!.Value;
                restored.Add(Find(id).Bytes);
            }
        }

        restored.Reverse();
        var all = new List<byte>();
        restored.ForEach(all.AddRange);
        return [.. all];
    }

    /// <summary>Checks that a replica has the latest value of each key, and no value of a deleted key.</summary>
    /// <param name="mayMissTombstones">Whether a replica has come back for which the cleaners have not waited.</param>
    public void CheckLatest(Partition log, string replica, bool mayMissTombstones)
    {
        var stored = ClusterChecks.ReadCommitted(log);
        var whole = Split(Restore(log, stored));
        var found = Latest(Split(stored));
        foreach (var (key, wanted) in Latest(whole))
        {
            var has = found.TryGetValue(key, out var record) ? record : (Record?)null;
            Invariant.Require(
                "K1",
                has == wanted || (wanted.Value is null && (has?.Value is null || mayMissTombstones)),
                $"for key {key} of {log.Name}, {replica} has {has?.ToString() ?? "nothing"} instead of {wanted}");
        }
    }

    private static List<byte[]> Split(ReadOnlySpan<byte> bytes)
    {
        var batches = new List<byte[]>();
        for (var walk = new RecordBatchReader(bytes); walk.MoveNext();)
        {
            batches.Add(walk.Current.ToArray());
        }

        return batches;
    }

    /// <summary>Also those below the log start, which a power failure can lower again.</summary>
    private static List<byte[]> BatchesOf(Segment segment)
    {
        using var held = segment.File.Hold();
        var bytes = new byte[segment.SizeBytes];
        return Split(bytes.AsSpan(0, held.File.Read(bytes, 0)));
    }

    private static Dictionary<string, Record> Latest(IEnumerable<byte[]> batches)
    {
        var latest = new Dictionary<string, Record>(StringComparer.Ordinal);
        foreach (var batch in batches)
        {
            using var records = new RecordReader(batch);
            while (records.MoveNext())
            {
                latest[Convert.ToHexString(records.Key.Span)] = new(records.Offset, records.Value.IsNull ? null : Convert.ToHexString(records.Value.Span));
            }
        }

        return latest;
    }

    private void Remember(Partition log)
    {
        BatchId? before = null;
        foreach (var batch in log.Log.Current!.Segments.Where(static segment => segment.SizeBytes > 0).SelectMany(BatchesOf))
        {
            var id = BatchId.Of(log, batch);
            var follows = before?.Offset + before?.LastOffsetDelta + 1 == id.Offset;
            _batches[id] = (Original(log.Index, batch, log.Topic.IsInternal), follows ? before : _batches.GetValueOrDefault(id).Before);
            before = id;
        }
    }

    private (byte[] Bytes, BatchId? Before) Find(BatchId id)
    {
        Invariant.Require("K3", _batches.TryGetValue(id, out var known), $"partition {id.Partition} is compacted at offset {id.Offset}, and no cleaner has seen the batch there");
        return known;
    }

    /// <summary>What stays the same when a batch is compacted, or copied to a fork.</summary>
    private readonly record struct BatchId(bool IsInternal, int Partition, long Offset, int LastOffsetDelta, int LeaderEpoch, long ProducerId, int Sequence)
    {
        public static BatchId Of(Partition log, byte[] batch) => Of(log.Index, log.Topic.IsInternal, batch);

        public static BatchId Of(int partition, bool isInternal, byte[] batch)
        {
            var header = new RecordBatchHeader(batch);
            return new(isInternal, partition, header.BaseOffset, header.LastOffsetDelta, header.PartitionLeaderEpoch, header.ProducerId, header.BaseSequence);
        }
    }

    /// <param name="Value">Null for a tombstone.</param>
    private readonly record struct Record(long Offset, string? Value);
}

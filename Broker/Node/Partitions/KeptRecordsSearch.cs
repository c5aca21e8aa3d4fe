using Broker.Node.Storage;
using Protocol.Wire.Records;

namespace Broker.Node.Partitions;

/// <summary>
/// Looks for the batches of a folder of <see cref="KeptRecords"/> among the committed ones of their partition. A producer may have sent
/// them again, or a mirror may have brought them back. Owned by <see cref="PartitionUpkeep"/>.
/// </summary>
internal sealed class KeptRecordsSearch(string folder, IStorage storage)
{
    /// <summary>About the most that one call reads, because checkpoints wait meanwhile. A larger folder is left to the operator.</summary>
    private const int MaxBytes = 64 * 1024 * 1024;

    private Dictionary<(uint Crc, long Bytes, long Timestamp), int> _missing = [];
    private (Partition, int Truncations)? _log;
    private long _next;

    /// <summary>Continues the search, and returns whether the partition has all batches. Throws <see cref="IOException"/>.</summary>
    public bool HasFoundAll(PartitionTable table)
    {
        // The name is PARTITION.UNIQUE-ID.OFFSETS-kept.
        var name = string.Join('.', Path.GetFileName(folder).Split('.').SkipLast(2));
        if (!LogNames.TryParseFolder(name, out var topic, out var index) || table.Find(topic, index) is not { } partition)
        {
            return false;
        }

        var mayRemoveThem = partition.Assignment?.InSync.Contains(table.Options.NodeId) == false || partition.History.AwaitsTruncation;
        if (mayRemoveThem || partition.OpenOrNull() is not { } log)
        {
            return false;
        }

        if (_log != (partition, partition.Log.Truncations))
        {
            var begun = (partition, partition.Log.Truncations);
            (_missing, _log) = (ReadFolder(), begun);
        }

        var (end, bytes) = (partition.HighWatermark, 0L);
        foreach (var segment in log.Segments.Where(segment => _missing.Count > 0 && _next < Math.Min(end, segment.NextOffset)))
        {
            using var held = segment.File.Hold();
            var size = segment.SizeBytes;
            var first = SegmentSearch.FindBatch(segment, held.File, _next, size, partition.Topic.Settings.IndexIntervalBytes);
            using var walk = new BatchWalk(held.File, first < 0 ? size : first, size, 0, BatchWalk.LookupBufferBytes);
            for (; bytes < MaxBytes && walk.MoveNext() && walk.Header.NextOffset <= end; bytes += walk.SizeBytes)
            {
                (var key, _next) = (KeyOf(walk.Header), walk.Header.NextOffset);
                if (_missing.ContainsKey(key) && --_missing[key] == 0 && _missing.Remove(key) && _missing.Count == 0)
                {
                    return _log == (partition, partition.Log.Truncations);
                }
            }
        }

        return false;
    }

    /// <summary>The checksum covers neither the offset nor the leader epoch.</summary>
    private static (uint, long, long) KeyOf(RecordBatchHeader batch) => (batch.Crc, batch.BatchLengthBytes, batch.MaxTimestamp);

    /// <summary>Counts the folder's batches, and begins the search at the first offset. Returns none unless all can be read.</summary>
    private Dictionary<(uint, long, long), int> ReadFolder()
    {
        var (files, batches) = (storage.ListFiles(folder), new Dictionary<(uint, long, long), int>());
        _next = long.MaxValue;
        foreach (var (name, length, _) in files.Sum(static file => file.LengthBytes) <= MaxBytes ? files : [])
        {
            using var file = storage.Open(Path.Combine(folder, name), create: false);
            using var walk = new BatchWalk(file, 0, length, 0, BatchWalk.LookupBufferBytes);
            while (walk.MoveNext())
            {
                batches[KeyOf(walk.Header)] = batches.GetValueOrDefault(KeyOf(walk.Header)) + 1;
                _next = Math.Min(_next, walk.Header.BaseOffset);
            }

            if (walk.IsBroken)
            {
                return [];
            }
        }

        return batches;
    }
}

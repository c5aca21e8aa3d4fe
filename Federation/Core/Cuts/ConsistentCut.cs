using Protocol.Wire.Messages;
using Protocol.Wire.Records;

namespace Federation.Core.Cuts;

/// <summary>
/// The longest prefix of a bundle's commit log for which a region has all records, and all that they were computed from. No consumer reads a transaction before it is in the
/// commit log, so the prefix has each transaction that one of its transactions depends on. Pure.
/// </summary>
internal sealed class ConsistentCut
{
    /// <summary>How far the clocks of a cluster's brokers may differ.</summary>
    private const long ClockSkewMs = 10_000;

    private readonly CommitLogValue _checkpoint;
    private readonly CommittedRanges _committed;
    private readonly Dictionary<(Guid TopicId, int Index), CommitLogValue.PartitionRange> _sampled;
    private readonly Dictionary<(Guid TopicId, int Index), long> _needed = [];

    private ConsistentCut(CommitLogValue checkpoint, List<LoggedRecord> prefix)
    {
        (_checkpoint, _committed, LogEnd) = (checkpoint, new(prefix), prefix[^1].Offset + 1);
        _sampled = checkpoint.Ranges.ToDictionary(static range => (range.TopicId, range.Index));
        foreach (var range in prefix.SelectMany(static record => record.Value.Ranges))
        {
            _needed[(range.TopicId, range.Index)] = Math.Max(range.End, _needed.GetValueOrDefault((range.TopicId, range.Index)));
        }
    }

    /// <summary>The offset of the commit log at which the prefix ends.</summary>
    public long LogEnd { get; }

    /// <summary>Finds the prefix, from the last checkpoint in it on. Returns null if the records that were read have no such checkpoint.</summary>
    /// <param name="tail">The last records of the commit log, without a gap.</param>
    public static ConsistentCut? Find(IReadOnlyList<LoggedRecord> tail, BundleReplica replica)
    {
        foreach (var (offset, checkpoint) in tail.Reverse().Where(record => record.IsCheckpoint && record.Value.ReplayFrom >= tail[0].Offset && replica.Has(record.Value, record.Value)))
        {
            var prefix = tail.Skip((int)(checkpoint.ReplayFrom - tail[0].Offset)).TakeWhile(record => replica.Has(record.Value, checkpoint)).ToList();
            if (prefix.Count > 0 && prefix[^1].Offset >= offset)
            {
                return new(checkpoint, prefix);
            }
        }

        return null;
    }

    /// <summary>Begins the search for the offset at which a partition is truncated.</summary>
    public MarkerSearch Search(Guid topicId, int index)
    {
        // A marker is written after its transaction is in the commit log, and so after all records of the transactions before it. Therefore no marker that counts is below these.
        var needed = _needed.GetValueOrDefault((topicId, index));
        return _sampled.TryGetValue((topicId, index), out var range)
            ? new(_committed, (topicId, index), range.First, needed, long.MinValue)

            // A topic that has joined the bundle after the checkpoint may have older transactions, which are in no commit log.
            : new(_committed, (topicId, index), 0, needed, _checkpoint.SampledMs - ClockSkewMs);
    }
}

/// <summary>Where the transactions of a part of a commit log have their records. Pure.</summary>
internal sealed class CommittedRanges
{
    private readonly HashSet<(Guid TopicId, int Index, long ProducerId, long Offset)> _edges = [];

    public CommittedRanges(IEnumerable<LoggedRecord> records)
    {
        foreach (var (_, value) in records.Where(static record => !record.IsCheckpoint))
        {
            foreach (var range in value.Ranges.Where(static range => range.First >= 0))
            {
                _edges.Add((range.TopicId, range.Index, value.ProducerId, range.First));
                _edges.Add((range.TopicId, range.Index, value.ProducerId, range.End - 1));
            }
        }
    }

    /// <summary>Whether a transaction's records in a partition are those of a committed one. Either end identifies them: the first ones may have been deleted.</summary>
    public bool Contains((Guid TopicId, int Index) partition, long producerId, long first, long end) =>
        _edges.Contains((partition.TopicId, partition.Index, producerId, first)) || _edges.Contains((partition.TopicId, partition.Index, producerId, end - 1));
}

/// <summary>
/// Finds a partition's first marker that contradicts a <see cref="ConsistentCut"/>: it commits a transaction beyond the cut. Or it aborts one before the cut, because the commit
/// log is from an old disk, and a later home has decided otherwise. Pure.
/// </summary>
/// <param name="from">No transaction whose marker counts has records before this offset.</param>
/// <param name="floor">Markers before this offset do not count.</param>
/// <param name="sinceMs">Older markers do not count.</param>
internal sealed class MarkerSearch(CommittedRanges committed, (Guid TopicId, int Index) partition, long from, long floor, long sinceMs)
{
    private readonly Dictionary<long, (long First, long End)> _open = [];

    /// <summary>The offset of the next batch to take.</summary>
    public long Next { get; private set; } = from;

    /// <summary>A partition that ends here has no such marker.</summary>
    public long Floor => floor;

    /// <summary>The marker's offset; null if none was found yet.</summary>
    public long? Found { get; private set; }

    /// <summary>Takes whole batches from <see cref="Next"/> on.</summary>
    /// <param name="start">The records before this offset were deleted.</param>
    public void Take(byte[] batches, long start)
    {
        Next = Math.Max(Next, start);
        var walk = new RecordBatchReader(batches);
        while (Found is null && walk.MoveNext())
        {
            var header = walk.Header;
            Next = Math.Max(Next, header.NextOffset);
            if (header is { IsTransactional: true, IsControl: false })
            {
                _open[header.ProducerId] = (_open.TryGetValue(header.ProducerId, out var earlier) ? earlier.First : header.BaseOffset, header.NextOffset);
            }
            else if (header.IsControl && _open.Remove(header.ProducerId, out var records) && header.BaseOffset >= floor && header.MaxTimestamp >= sinceMs
                && TransactionMarker.TryRead(walk.Current, out var marker) && marker.IsCommit != committed.Contains(partition, header.ProducerId, records.First, records.End))
            {
                Found = header.BaseOffset;
            }
        }
    }
}

using Federation.Core.ApacheKafka;
using Federation.Core.Mirroring;
using Protocol.Wire.Records;

namespace Federation.Core.Homes;

/// <summary>
/// Finds the batches of a fork whose records the home has, where the link has rebuilt one of the two copies for Apache Kafka. No
/// <see cref="BatchIdentity"/> shows that. A client's write to a mirror puts them into a fork, because it shifts their offsets. Or the
/// home has got them from another region's fork. Pure; not thread-safe.
/// </summary>
internal sealed class CopiedRecords
{
    private readonly List<Batch> _ofFork = [];

    // How often the home has each record of these batches from each origin, and the home's batches that wait for their markers.
    private readonly Dictionary<Guid, int[]> _inHome = [];
    private readonly Dictionary<long, Batch> _uncommitted = [];
    private readonly CommittedBatches _committed;

    public CopiedRecords() => _committed = new((offset, _) =>
    {
        _uncommitted.Remove(offset, out var batch);
        batch?.Records.ForEach(record => _inHome[record][(int)batch.Origin]++);
    });

    /// <summary>Whether a batch has a client's producer id, none, or the link's. <see cref="FirstMatchOf"/> uses this order.</summary>
    private enum Origin
    {
        Producer,

        /// <summary>It has no producer id, like the batches that Apache Kafka gets from a fork.</summary>
        Unknown,
        Link,
    }

    /// <summary>Whether the home's log may have batches of the link.</summary>
    public bool IsHomeRebuilt { get; init; }

    /// <summary>Whether the home's log need not be read.</summary>
    public bool IsEmpty => _ofFork.Count == 0;

    /// <summary>Add all batches of the fork first.</summary>
    public void AddOfFork(ReadOnlySpan<byte> batch)
    {
        if (new RecordBatchHeader(batch) is { IsControl: false } header && (IsHomeRebuilt || GapMarkers.IsOfLink(header.ProducerId)))
        {
            _ofFork.Add(new(header.BaseOffset, OriginOf(header), DigestsOf(batch)));
            _ofFork[^1].Records.ForEach(record => _inHome[record] = new int[(int)Origin.Link + 1]);
        }
    }

    public void AddOfHome(ReadOnlySpan<byte> batch)
    {
        var header = new RecordBatchHeader(batch);
        if (!header.IsControl && RecordsOfForkIn(batch) is { Count: > 0 } records)
        {
            _uncommitted[header.BaseOffset] = new(header.BaseOffset, OriginOf(header), records);
        }

        _committed.Add(batch);
    }

    /// <summary>
    /// Returns the fork's batches that need not be appended, because the topic already has all their records. A record that the fork has
    /// twice must be in the topic twice. Equal records in two batches of clients are two records.
    /// </summary>
    public IEnumerable<(long Offset, int Records)> TakePresent()
    {
        foreach (var (offset, origin, records) in _ofFork)
        {
            int Left(Guid record) => _inHome[record].Skip(FirstMatchOf(origin)).Sum();
            if (records.Count > 0 && records.CountBy(static record => record).All(same => Left(same.Key) >= same.Value))
            {
                records.ForEach(record => Take(record, origin));
                yield return (offset, records.Count);
            }
        }
    }

    /// <summary>
    /// After <see cref="TakePresent"/>: the link's batches of which the topic has a part, each with the positions of its other records.
    /// A tenant's move joins a client's records with the mirrored ones.
    /// </summary>
    public Dictionary<long, HashSet<int>> TakePartlyPresent(Func<long, bool> isLacking)
    {
        var parts = new Dictionary<long, HashSet<int>>();
        foreach (var (offset, _, records) in _ofFork.Where(batch => batch.Origin == Origin.Link && isLacking(batch.Offset)))
        {
            var missing = Enumerable.Range(0, records.Count).ToHashSet();
            foreach (var (position, record) in records.Index().Where(one => _inHome[one.Item].Sum() > 0))
            {
                Take(record, Origin.Link);
                missing.Remove(position);
                parts[offset] = missing;
            }
        }

        return parts;
    }

    private static Origin OriginOf(RecordBatchHeader header) =>
        GapMarkers.IsOfLink(header.ProducerId) ? Origin.Link : header.HasProducerId ? Origin.Producer : Origin.Unknown;

    /// <summary>From this origin on, an equal record in the home is the same one as that in the fork.</summary>
    private static int FirstMatchOf(Origin inFork) => (int)(inFork switch
    {
        Origin.Link => Origin.Producer,
        Origin.Producer => Origin.Unknown,
        _ => Origin.Link,
    });

    /// <summary>Empty for a damaged batch.</summary>
    private static List<Guid> DigestsOf(ReadOnlySpan<byte> batch)
    {
        var digests = new List<Guid>();
        using var record = new RecordReader(batch);
        while (record.MoveNext())
        {
            digests.Add(RecordComparison.DigestOf(record));
        }

        return record.IsMalformed ? [] : digests;
    }

    /// <summary>With LogAppendTime, Apache Kafka has given the records of an earlier fork another timestamp.</summary>
    private List<Guid> RecordsOfForkIn(ReadOnlySpan<byte> batch)
    {
        var found = DigestsOf(batch).FindAll(_inHome.ContainsKey);
        return found is [] && new RecordBatchHeader(batch) is { HasProducerId: false, TimestampType: TimestampType.LogAppendTime }
            ? DigestsOf(ConsecutiveRecords.WithoutAppendTime(batch)).FindAll(_inHome.ContainsKey)
            : found;
    }

    private void Take(Guid record, Origin inFork) =>
        _inHome[record][Array.FindIndex(_inHome[record], FirstMatchOf(inFork), static count => count > 0)]--;

    private sealed record Batch(long Offset, Origin Origin, List<Guid> Records);
}

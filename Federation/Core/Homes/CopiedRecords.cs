using System.Security.Cryptography;
using Federation.Core.ApacheKafka;
using Federation.Core.Mirroring;
using Protocol.Wire.Records;

namespace Federation.Core.Homes;

/// <summary>
/// Finds the batches of a fork on Apache Kafka whose records the home has. The link has rebuilt them, so no <see cref="BatchIdentity"/>
/// shows that. A client's write to a mirror puts them into the fork, because it shifts their offsets. Pure; not thread-safe.
/// </summary>
internal sealed class CopiedRecords
{
    private readonly List<(long Offset, List<Guid> Records)> _copies = [];

    // How often the home has each record of these batches, and the home's batches that wait for their markers.
    private readonly Dictionary<Guid, int> _inHome = [];
    private readonly Dictionary<long, List<Guid>> _uncommitted = [];
    private readonly CommittedBatches _committed;

    public CopiedRecords() => _committed = new((offset, _) =>
    {
        _uncommitted.Remove(offset, out var records);
        records?.ForEach(record => _inHome[record]++);
    });

    /// <summary>Whether the home's log need not be read.</summary>
    public bool IsEmpty => _copies.Count == 0;

    /// <summary>Add all batches of the fork first.</summary>
    public void AddOfFork(ReadOnlySpan<byte> batch)
    {
        if (new RecordBatchHeader(batch) is { IsControl: false } header && GapMarkers.IsOfLink(header.ProducerId))
        {
            _copies.Add((header.BaseOffset, DigestsOf(batch)));
            _copies[^1].Records.ForEach(record => _inHome[record] = 0);
        }
    }

    public void AddOfHome(ReadOnlySpan<byte> batch)
    {
        var header = new RecordBatchHeader(batch);
        if (!header.IsControl && DigestsOf(batch).FindAll(_inHome.ContainsKey) is { Count: > 0 } records)
        {
            _uncommitted[header.BaseOffset] = records;
        }

        _committed.Add(batch);
    }

    /// <summary>
    /// Returns the fork's batches that need not be appended, because the topic already has all their records. A record that the fork has
    /// twice must be in the topic twice.
    /// </summary>
    public IEnumerable<(long Offset, int Records)> TakePresent()
    {
        foreach (var (offset, records) in _copies)
        {
            if (records.Count > 0 && records.CountBy(static record => record).All(same => _inHome[same.Key] >= same.Value))
            {
                records.ForEach(record => _inHome[record]--);
                yield return (offset, records.Count);
            }
        }
    }

    /// <summary>Empty for a damaged batch.</summary>
    private static List<Guid> DigestsOf(ReadOnlySpan<byte> batch)
    {
        var digests = new List<Guid>();
        using var record = new RecordReader(batch);
        while (record.MoveNext())
        {
            digests.Add(new(SHA256.HashData(RecordComparison.ContentOf(record)).AsSpan(0, 16)));
        }

        return record.IsMalformed ? [] : digests;
    }
}

using Kernel;
using Protocol.Wire.Records;

namespace Broker.Core.Cleaning;

/// <summary>
/// Finds out how the transactions in the dirty part of a log have ended. Only markers within that part count. A later one may be lost in a failover or a power
/// failure, and the transaction may then be aborted: so its records must not replace older ones yet.
/// </summary>
public sealed class TransactionScan
{
    private readonly Dictionary<long, long> _open = [];

    // The first offset and the marker's offset of each aborted transaction, by producer and in the order of the log.
    private readonly Dictionary<long, List<(long First, long Marker)>> _aborted = [];
    private int _abortedCount;
    private long _scannedTo;

    /// <summary>Whether the scan has reached its memory limit. Then it must not get more batches.</summary>
    public bool IsFull => _abortedCount + _open.Count >= Limits.MaxTransactionsPerCleaning;

    /// <summary>All transactions with records below this offset have ended.</summary>
    public long StableEnd => _open.Count == 0 ? _scannedTo : _open.Values.Min();

    /// <summary>Adds the next batch that is not a control batch.</summary>
    public void AddRecords(RecordBatchHeader header)
    {
        _scannedTo = header.NextOffset;
        if (header.IsTransactional)
        {
            _open.TryAdd(header.ProducerId, header.BaseOffset);
        }
    }

    /// <summary>Adds the next control batch.</summary>
    public void AddControl(ReadOnlySpan<byte> batch)
    {
        var header = new RecordBatchHeader(batch);
        _scannedTo = header.NextOffset;
        var isMarker = TransactionMarker.TryRead(batch, out var marker);
        if ((isMarker || header.RecordCount == 0) && _open.Remove(header.ProducerId, out var first) && isMarker && !marker.IsCommit)
        {
            if (!_aborted.TryGetValue(header.ProducerId, out var ranges))
            {
                _aborted.Add(header.ProducerId, ranges = []);
            }

            ranges.Add((first, header.BaseOffset));
            _abortedCount++;
        }
    }

    /// <summary>Whether a batch of records belongs to an aborted transaction.</summary>
    public bool IsAborted(RecordBatchHeader header)
    {
        if (!header.IsTransactional || !_aborted.TryGetValue(header.ProducerId, out var ranges))
        {
            return false;
        }

        var before = ~ranges.BinarySearch((header.BaseOffset, long.MaxValue)) - 1;
        return before >= 0 && header.BaseOffset < ranges[before].Marker;
    }
}

using System.Buffers;
using System.Runtime.InteropServices;
using Broker.Core.Append;
using Broker.Core.Metadata;
using Protocol.Wire.Records;

namespace Broker.Core.Cleaning;

/// <summary>What a pass of the cleaner must know about a partition when it begins.</summary>
/// <param name="FirstDirtyOffset">See <see cref="CleanerCheckpoint"/>.</param>
/// <param name="NowMs">The time by which records expire, ms since the epoch.</param>
public sealed record CompactionInput(LogSettings Settings, long FirstDirtyOffset, long NowMs)
{
    /// <summary>
    /// The time from which delete.retention.ms counts for new tombstones. <see cref="NowMs"/> may be behind it, and catch up at once.
    /// </summary>
    public long WallMs { get; init; } = NowMs;

    /// <summary>Whether tombstones and markers may be removed. False while a replica may not have them yet.</summary>
    public bool MayExpire { get; init; } = true;

    /// <summary>Consumers are not told of aborted transactions below this offset any more, so they need no abort markers there.</summary>
    public long AbortedForgottenTo { get; init; }

    /// <summary>The producers that the partition knows.</summary>
    public IReadOnlyList<ActiveProducer> Producers { get; init; } = [];

    /// <summary>Only simulations set this.</summary>
    public CleaningBug Bug { get; init; }
}

/// <summary>
/// The decisions of one pass of the cleaner. The host passes the dirty batches to <see cref="Map"/> until that returns false. Then it passes all batches from the log's
/// start on to <see cref="Filter"/>, up to the end of the segment that has <see cref="MappedTo"/>. Each prefix of the result may replace the same part of the log,
/// so a pass can stop after any segment. Both methods throw <see cref="InvalidDataException"/> for a damaged batch.
/// </summary>
/// <param name="transactions">Has seen the dirty batches.</param>
/// <param name="lastBatches">Has seen them too.</param>
public sealed class Compaction(CompactionInput input, TransactionScan transactions, LastBatches lastBatches, OffsetMap map)
{
    private readonly long _stableEnd = input.Bug == CleaningBug.OpenTransactionsReplace ? long.MaxValue : transactions.StableEnd;
    private readonly long _newHorizonMs = Math.Max(input.NowMs, input.WallMs) + (long)input.Settings.DeleteRetention.TotalMilliseconds;
    private readonly List<int> _kept = [];

    // The producers whose present transaction still has a batch in the result.
    private readonly HashSet<long> _inTransaction = [];
    private readonly byte[] _lastRemoved = new byte[RecordBatchHeader.SizeBytes];
    private bool _isLastRemoved;
    private int? _lastEpoch;
    private long _nextExpiryMs = long.MaxValue;

    /// <summary>The map has the keys of the dirty records below this offset. Later records stay as they are.</summary>
    public long MappedTo { get; private set; } = input.FirstDirtyOffset;

    /// <summary>Whether the map had no room for a key, so that another pass must continue at <see cref="MappedTo"/>.</summary>
    public bool IsMapFull { get; private set; }

    /// <summary>How many records <see cref="Filter"/> has removed.</summary>
    public long RemovedRecords { get; private set; }

    /// <summary>The log's checkpoint once the whole result has replaced its segments.</summary>
    public CleanerCheckpoint Checkpoint => new(MappedTo, _nextExpiryMs);

    /// <summary>Adds the keys of the next dirty batch to the map. Returns false if this pass takes no more.</summary>
    public bool Map(ReadOnlySpan<byte> batch)
    {
        var header = new RecordBatchHeader(batch);
        if (header.NextOffset <= MappedTo)
        {
            return true;
        }

        if (header.NextOffset > _stableEnd)
        {
            return false;
        }

        ThrowIfDamaged(batch);
        if (!header.IsControl && (!transactions.IsAborted(header) || input.Bug == CleaningBug.AbortedRecordsReplace))
        {
            using var records = new RecordReader(batch);
            while (records.MoveNext())
            {
                if (records.Offset >= MappedTo && !records.Key.IsNull && !map.TryPut(records.Key.Span, records.Offset))
                {
                    (MappedTo, IsMapFull) = (records.Offset, true);
                    return false;
                }
            }

            ThrowIfMalformed(records, header);
        }

        MappedTo = header.NextOffset;
        return true;
    }

    /// <summary>Writes what is left of the next batch.</summary>
    public void Filter(ReadOnlySpan<byte> batch, IBufferWriter<byte> to)
    {
        ThrowIfDamaged(batch);
        var header = new RecordBatchHeader(batch);

        // Replicas learn from the batches where each leader epoch begins. And if a failover removes the marker of the transaction that begins at the stable end, the last
        // stable offset returns there: consumers can only advance to it if a batch ends at it.
        var mustStay = header.PartitionLeaderEpoch != _lastEpoch || IsOfProducerState(header) || header.NextOffset == _stableEnd;
        _lastEpoch = header.PartitionLeaderEpoch;
        var isWritten = header.BaseOffset >= MappedTo && input.Bug != CleaningBug.UnmappedTombstonesExpire ? Copy(batch, to)
            : header.IsControl ? FilterControl(batch, to)
            : FilterRecords(batch, to);
        _isLastRemoved = !isWritten && !mustStay;
        if (_isLastRemoved)
        {
            batch[..RecordBatchHeader.SizeBytes].CopyTo(_lastRemoved);
            return;
        }

        if (!isWritten)
        {
            BatchCompaction.WriteEmpty(batch, to);
        }

        NoteWritten(header);
    }

    /// <summary>Ends a new segment. It keeps its last batch, if necessary without records, so that it still ends where the next segment begins.</summary>
    public void EndSegment(IBufferWriter<byte> to)
    {
        if (_isLastRemoved && input.Bug != CleaningBug.LastBatchOfSegmentRemoved)
        {
            _isLastRemoved = false;
            BatchCompaction.WriteEmpty(_lastRemoved, to);
            NoteWritten(new(_lastRemoved));
        }
    }

    private static bool Copy(ReadOnlySpan<byte> batch, IBufferWriter<byte> to)
    {
        to.Write(batch);
        return true;
    }

    // A rewritten batch gets a new checksum, which would hide the damage.
    private static void ThrowIfDamaged(ReadOnlySpan<byte> batch)
    {
        if (!RecordBatch.HasValidCrc(batch))
        {
            throw new InvalidDataException($"the batch at offset {new RecordBatchHeader(batch).BaseOffset} does not have its checksum");
        }
    }

    private static void ThrowIfMalformed(in RecordReader records, RecordBatchHeader header)
    {
        if (records.IsMalformed)
        {
            throw new InvalidDataException($"the records of the batch at offset {header.BaseOffset} cannot be read");
        }
    }

    private bool IsOfProducerState(RecordBatchHeader header) =>
        header.HasProducerId && lastBatches.MayContain(header) && input.Bug != CleaningBug.LastBatchOfProducerRemoved;

    // Even an empty batch begins a transaction in a replica that copies it, so its marker must follow.
    private void NoteWritten(RecordBatchHeader header)
    {
        if (header is { IsTransactional: true, IsControl: false } && input.Bug != CleaningBug.MarkerRemovedEarly)
        {
            _inTransaction.Add(header.ProducerId);
        }
    }

    /// <summary>A marker is treated as a tombstone once its transaction has no batch left. Returns false if nothing was written.</summary>
    private bool FilterControl(ReadOnlySpan<byte> batch, IBufferWriter<byte> to)
    {
        var header = new RecordBatchHeader(batch);
        var isMarker = TransactionMarker.TryRead(batch, out var marker);
        if ((!isMarker && header.RecordCount > 0) || _inTransaction.Remove(header.ProducerId) || IsOfProducerState(header))
        {
            return Copy(batch, to);
        }

        if (!isMarker || (HasExpired(header) && (marker.IsCommit || header.NextOffset <= input.AbortedForgottenTo)))
        {
            RemovedRecords += header.RecordCount;
            return false;
        }

        if (NewHorizon(header) is not { } horizonMs)
        {
            return Copy(batch, to);
        }

        using var records = new RecordReader(batch);
        BatchCompaction.Write(batch, records, [0], horizonMs, to);
        return true;
    }

    /// <summary>Returns false if no record is left; then nothing was written.</summary>
    private bool FilterRecords(ReadOnlySpan<byte> batch, IBufferWriter<byte> to)
    {
        var header = new RecordBatchHeader(batch);
        if (transactions.IsAborted(header))
        {
            RemovedRecords += header.RecordCount;
            return false;
        }

        var (hasExpired, hasTombstones) = (HasExpired(header), false);
        using var unread = new RecordReader(batch);
        var records = unread;
        _kept.Clear();
        while (records.MoveNext())
        {
            // A record without a key was written before the topic was compacted. Nothing replaces it.
            var isTombstone = !records.Key.IsNull && records.Value.IsNull;
            if (records.Key.IsNull || (!(isTombstone && hasExpired) && map.LatestOf(records.Key.Span) <= records.Offset))
            {
                _kept.Add(records.Index);
                hasTombstones |= isTombstone;
            }
        }

        ThrowIfMalformed(records, header);
        RemovedRecords += header.RecordCount - _kept.Count;
        if (_kept.Count == 0)
        {
            return false;
        }

        var horizonMs = hasTombstones && IsBelow(header, MappedTo) ? NewHorizon(header) : null;
        if (_kept.Count == header.RecordCount && horizonMs is null)
        {
            return Copy(batch, to);
        }

        BatchCompaction.Write(batch, unread, CollectionsMarshal.AsSpan(_kept), horizonMs, to);
        return true;
    }

    /// <summary>
    /// A replica may have copied a batch together with its delete horizon, and still have the older records. So only batches that an earlier pass over this log has
    /// cleaned can expire.
    /// </summary>
    private bool HasExpired(RecordBatchHeader header) =>
        input.MayExpire && header.HasDeleteHorizon && input.NowMs >= header.BaseTimestamp && IsBelow(header, input.FirstDirtyOffset);

    private bool IsBelow(RecordBatchHeader header, long offset) => header.NextOffset <= offset || input.Bug == CleaningBug.UnmappedTombstonesExpire;

    /// <summary>Notes when a batch that stays can expire. Returns the delete horizon that it must get; null if it has one.</summary>
    private long? NewHorizon(RecordBatchHeader header)
    {
        // If the horizon has passed, something else has kept the batch. That lasts at most as long as readers may still use replaced segments.
        var expiryMs = !header.HasDeleteHorizon ? _newHorizonMs
            : header.BaseTimestamp > input.NowMs ? header.BaseTimestamp
            : input.NowMs + (long)input.Settings.FileDeleteDelay.TotalMilliseconds;
        _nextExpiryMs = Math.Min(_nextExpiryMs, expiryMs);
        return header.HasDeleteHorizon ? null : _newHorizonMs;
    }
}

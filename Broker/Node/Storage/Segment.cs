using Broker.Core.Metadata;
using Protocol.Transport.Files;
using Protocol.Wire.Records;

namespace Broker.Node.Storage;

/// <summary>
/// A segment of a log: a file with batches, and its two indexes. Only the last segment of a log gets appends, under the partition's lock.
/// Any thread may read it, but only up to a <see cref="LogEnd"/> of the log, because the file may be longer.
/// </summary>
internal sealed class Segment
{
    private readonly IStorage _storage;
    private readonly string _folder;
    private volatile SegmentIndex _index;
    private volatile TailPositions? _tail;
    private OpenFile? _writing;
    private int _sizeBytes;
    private int _sinceIndexed;
    private bool _timesKnown = true;
    private long _modifiedMs;

    /// <param name="offsetCount">Entries in the offset index's file.</param>
    /// <param name="timeCount">Entries in the time index's file.</param>
    public Segment(
        IStorage storage, OpenFiles openFiles, string folder, long baseOffset, int sizeBytes = 0, int offsetCount = 0, int timeCount = 0, long createdMs = 0)
    {
        _storage = storage;
        _folder = folder;
        BaseOffset = baseOffset;
        NextOffset = baseOffset;
        CreatedMs = _modifiedMs = createdMs;
        _sizeBytes = sizeBytes;
        SyncedBytes = sizeBytes;
        File = new LazyFile(storage, openFiles, LogNames.File(folder, baseOffset, LogNames.LogSuffix));
        _index = NewIndex(offsetCount, timeCount);
    }

    /// <summary>Offset of the first record, and the file's name.</summary>
    public long BaseOffset { get; }

    public LazyFile File { get; }

    /// <summary>Bytes of whole batches.</summary>
    public int SizeBytes => Volatile.Read(ref _sizeBytes);

    /// <summary>The offset after the last record. Of the last segment, only threads with the partition's lock may read this.</summary>
    public long NextOffset { get; set; }

    /// <summary>How many bytes are known to be on disk. Guarded by the partition's lock.</summary>
    public int SyncedBytes { get; set; }

    /// <summary>The journal has the bytes from <see cref="SyncedBytes"/> up to here. A change needs both locks of the partition.</summary>
    public int JournaledBytes { get; set; }

    /// <summary>How many bytes survive a power cut.</summary>
    public int DurableBytes => Math.Max(SyncedBytes, JournaledBytes);

    /// <summary>How often bytes after the last batch were removed from the file. Guarded by the partition's lock.</summary>
    public int Trims { get; private set; }

    /// <summary>How many of the <see cref="Trims"/> are known to be on disk. Guarded by the partition's lock.</summary>
    public int SyncedTrims { get; set; }

    /// <summary>Whether all appends and trims of the file are known to be on disk. Guarded by the partition's lock.</summary>
    public bool IsSynced => SyncedBytes == _sizeBytes && SyncedTrims == Trims;

    /// <summary>Largest timestamp so far, -1 for none.</summary>
    public long MaxTimestamp { get; private set; } = -1;

    /// <summary>The last offset of the batch with the largest timestamp.</summary>
    public long OffsetOfMaxTimestamp { get; private set; } = -1;

    /// <summary>The largest timestamp of the first batch; -1 if it has none. The segment's age counts from this time.</summary>
    public long FirstTimestamp { get; private set; } = -1;

    /// <summary>When the segment was created, ms since the epoch. If the first batch has no timestamps, the segment's age counts from this time.</summary>
    public long CreatedMs { get; }

    /// <summary>When the last batch was written, ms since the epoch. Retention uses this if the records have no timestamps.</summary>
    public long ModifiedMs
    {
        get => Volatile.Read(ref _modifiedMs);
        set => Volatile.Write(ref _modifiedMs, value);
    }

    /// <summary>Whether the cleaner has put this segment in place of others. A <see cref="LogEnd"/> may still name one of those.</summary>
    public bool IsCleaned { get; init; }

    /// <summary>The positions of the last batches; null if there were no appends recently.</summary>
    public TailPositions? Tail => _tail;

    /// <summary>Whether the index has reached its largest size.</summary>
    public bool IsIndexFull(int maxIndexBytes) => _index.IsFull(maxIndexBytes);

    /// <summary>Whether an append of so many bytes would first read the index from the disk.</summary>
    public bool NeedsIndexFor(int bytes, int indexIntervalBytes) => !_index.IsLoaded && _sinceIndexed + bytes > indexIntervalBytes;

    /// <summary>Whether the offset index has entries.</summary>
    public bool HasIndexEntries => _index.OffsetCount > 0;

    /// <summary>The offset relative to <see cref="BaseOffset"/>, as the indexes store it.</summary>
    public int Relative(long offset) => (int)Math.Clamp(offset - BaseOffset, -1, int.MaxValue);

    /// <summary>
    /// Appends whole batches. If it throws <see cref="IOException"/>, it has appended none, but the file may have some of their bytes after
    /// <see cref="SizeBytes"/>. Then call <see cref="DropUnwritten"/>.
    /// </summary>
    public void Append(ReadOnlySpan<byte> batches, LogSettings settings)
    {
        _writing ??= File.Hold(create: true);
        if (_sinceIndexed + batches.Length > settings.IndexIntervalBytes)
        {
            // Load the index before any field changes, because this can fail.
            LoadIndex(settings.IndexIntervalBytes);
        }

        _writing.File.Write(batches, _sizeBytes);
        var tail = _tail ??= new TailPositions();
        var walk = new RecordBatchReader(batches);
        lock (this)
        {
            while (walk.MoveNext())
            {
                // If compaction removed the records before this batch, a search for their offsets finds this batch.
                var firstSought = NextOffset;
                Note(walk.Header, _sizeBytes + walk.PositionBytes, walk.Current.Length, settings.IndexIntervalBytes);
                tail.Add(firstSought, _sizeBytes + walk.PositionBytes);
            }

            Volatile.Write(ref _sizeBytes, _sizeBytes + batches.Length);
        }
    }

    /// <summary>Removes the bytes that a failed write left in the file.</summary>
    public void DropUnwritten()
    {
        using var held = File.Hold(create: true);
        if (held.File.LengthBytes > _sizeBytes)
        {
            held.File.SetLength(_sizeBytes);
            Trims++;
        }
    }

    /// <summary>Updates the timestamps, the index and the next offset for a batch that is in the file.</summary>
    public void Note(RecordBatchHeader header, int position, int batchBytes, int indexIntervalBytes)
    {
        var lastOffset = header.LastOffset;
        if (position == 0)
        {
            FirstTimestamp = header.MaxTimestamp;
        }

        if (header.MaxTimestamp > MaxTimestamp)
        {
            (MaxTimestamp, OffsetOfMaxTimestamp) = (header.MaxTimestamp, lastOffset);
        }

        if (_sinceIndexed > indexIntervalBytes)
        {
            AddToIndex(lastOffset, position, indexIntervalBytes);
            _sinceIndexed = 0;
        }

        _sinceIndexed += batchBytes;
        NextOffset = lastOffset + 1;
    }

    /// <summary>Sets the next offset and the timestamps while the log is being opened. Other threads must not use the segment yet.</summary>
    public void Adopt(long nextOffset, long firstTimestamp, long maxTimestamp, long offsetOfMax)
    {
        (NextOffset, FirstTimestamp, MaxTimestamp, OffsetOfMaxTimestamp) = (nextOffset, firstTimestamp, maxTimestamp, offsetOfMax);
        _sinceIndexed = 0;
        _timesKnown = true;
    }

    /// <summary>
    /// Sets the size while the log is being opened: the file has valid batches up to here, and they are on disk. Other threads must not use
    /// the segment yet.
    /// </summary>
    public void CutTo(int sizeBytes) => (_sizeBytes, SyncedBytes) = (sizeBytes, sizeBytes);

    /// <summary>Call this for a closed segment whose batches need not be read. <see cref="LearnTimes"/> then reads its timestamps from the index.</summary>
    public void TrustIndex(long nextOffset)
    {
        NextOffset = nextOffset;
        _timesKnown = false;
    }

    /// <summary>Reads the largest timestamp from the index if it is not known yet. Throws <see cref="IOException"/>.</summary>
    public void LearnTimes(int indexIntervalBytes)
    {
        if (Volatile.Read(ref _timesKnown))
        {
            return;
        }

        lock (this)
        {
            if (_timesKnown)
            {
                return;
            }

            try
            {
                if (_index.LastTime() is { } last && IndexReachesEnd(last.Timestamp, indexIntervalBytes))
                {
                    (MaxTimestamp, OffsetOfMaxTimestamp) = (last.Timestamp, BaseOffset + last.RelativeOffset);
                    Volatile.Write(ref _timesKnown, true);
                    return;
                }
            }
            catch (IndexDamagedException)
            {
                // The index is created again below, as if it were incomplete.
            }

            RebuildIndex(indexIntervalBytes);
        }
    }

    /// <summary>The index, for searches. If one throws <see cref="IndexDamagedException"/>, call <see cref="RepairIndex"/> and search again.</summary>
    public SegmentIndex Index => _index;

    /// <summary>Creates the indexes again from the log, unless another thread has just done so.</summary>
    public void RepairIndex(SegmentIndex damaged, int indexIntervalBytes)
    {
        DiskReads.ThrowIfForbidden();
        lock (this)
        {
            if (_index == damaged)
            {
                RebuildIndex(indexIntervalBytes);
            }
        }
    }

    /// <summary>Closes the segment for appends. Adds its largest timestamp to the time index, and releases the memory for the last batches.</summary>
    public void Seal(int indexIntervalBytes)
    {
        lock (this)
        {
            try
            {
                _index.AddLastTime(MaxTimestamp, Relative(OffsetOfMaxTimestamp));
            }
            catch (IndexDamagedException)
            {
                RebuildIndex(indexIntervalBytes);
            }
        }

        _tail = null;
    }

    /// <summary>
    /// Removes the index entries from a position and offset on, because the batches there will be noted again. If the index is damaged,
    /// removes all entries. Other threads must not use the segment yet.
    /// </summary>
    public void TruncateIndex(int position, long offset)
    {
        try
        {
            _index.TruncateTo(position, Relative(offset));
        }
        catch (IndexDamagedException)
        {
            _storage.DeleteFile(LogNames.File(_folder, BaseOffset, LogNames.OffsetIndexSuffix));
            _storage.DeleteFile(LogNames.File(_folder, BaseOffset, LogNames.TimeIndexSuffix));
            _index = NewIndex(0, 0);
        }
    }

    /// <summary>Returns the open file for a sync. The caller holds the partition's lock.</summary>
    public OpenFile HoldForSync() => File.Hold(create: true);

    /// <summary>The file need not stay open for appends any more. It is opened again for the next one. The caller holds the partition's lock.</summary>
    public void ReleaseWriter()
    {
        _writing?.Dispose();
        _writing = null;
    }

    /// <summary>Releases memory that an idle segment does not need: the index entries that are on disk, and the positions of the last batches.</summary>
    public void Unload()
    {
        _index.Unload();
        _tail = null;
    }

    /// <summary>Deletes the indexes, renames the file for its later deletion, and closes it once no other thread reads it.</summary>
    public void Retire() => Retire(LogNames.DeletedSuffix);

    /// <summary>
    /// As <see cref="Retire()"/>, for a segment whose file names go to a compacted one. Readers that have begun continue without an index, so that they neither read nor
    /// repair that of the new segment. The segment's times must be known.
    /// </summary>
    public void RetireReplaced(int number)
    {
        lock (this)
        {
            _index = NewIndex(0, 0);
            Retire($".{number}{LogNames.DeletedSuffix}");
        }
    }

    private void Retire(string fileSuffix)
    {
        foreach (var suffix in (string[])[LogNames.OffsetIndexSuffix, LogNames.TimeIndexSuffix])
        {
            _storage.DeleteFile(LogNames.File(_folder, BaseOffset, suffix));
        }

        File.Rename(File.Path + fileSuffix);
        File.Close();
    }

    /// <summary>
    /// Whether the index is complete. It is not if a batch after the last entry should have an entry, or has a larger timestamp than the index.
    /// Retention would otherwise use a wrong timestamp.
    /// </summary>
    private bool IndexReachesEnd(long lastTimestamp, int indexIntervalBytes)
    {
        using var held = File.Hold();
        var from = _index.FloorOfPosition(int.MaxValue)?.Position ?? 0;
        using var walk = new BatchWalk(held.File, from, _sizeBytes, BaseOffset, RecordBatchHeader.SizeBytes);
        while (walk.MoveNext())
        {
            if (walk.Position - from > indexIntervalBytes || walk.Header.MaxTimestamp > lastTimestamp)
            {
                return false;
            }
        }

        return true;
    }

    private void LoadIndex(int indexIntervalBytes)
    {
        lock (this)
        {
            try
            {
                _index.EnsureLoaded();
            }
            catch (IndexDamagedException)
            {
                RebuildIndex(indexIntervalBytes);
            }
        }
    }

    private void AddToIndex(long lastOffset, int position, int indexIntervalBytes)
    {
        try
        {
            _index.Add(Relative(lastOffset), position, MaxTimestamp, Relative(OffsetOfMaxTimestamp));
        }
        catch (IndexDamagedException)
        {
            RebuildIndex(indexIntervalBytes);
            _index.Add(Relative(lastOffset), position, MaxTimestamp, Relative(OffsetOfMaxTimestamp));
        }
    }

    /// <summary>Creates the indexes again from the log. The caller holds the segment's lock.</summary>
    private void RebuildIndex(int indexIntervalBytes)
    {
        _storage.DeleteFile(LogNames.File(_folder, BaseOffset, LogNames.OffsetIndexSuffix));
        _storage.DeleteFile(LogNames.File(_folder, BaseOffset, LogNames.TimeIndexSuffix));
        var index = NewIndex(0, 0);
        using var held = File.Hold();
        var (max, offsetOfMax) = IndexRebuild.Fill(index, held.File, BaseOffset, _sizeBytes, indexIntervalBytes, File.Path);
        if (!_timesKnown)
        {
            (MaxTimestamp, OffsetOfMaxTimestamp) = (max, offsetOfMax);
            Volatile.Write(ref _timesKnown, true);
        }

        index.Store();
        _index = index;
    }

    private SegmentIndex NewIndex(int offsetCount, int timeCount) => new(
        _storage,
        LogNames.File(_folder, BaseOffset, LogNames.OffsetIndexSuffix),
        LogNames.File(_folder, BaseOffset, LogNames.TimeIndexSuffix),
        offsetCount,
        timeCount);
}

using System.Buffers.Binary;
using System.Text;
using Broker.Core.Metadata;
using Broker.Core.Replication;
using Broker.Core.Tiering;
using Protocol.Wire.Records;

namespace Broker.Node.Storage;

/// <summary>
/// A partition's log on disk. It consists of segments, and the last one gets the appends. All changes need the partition's lock; reads do
/// not. A log without any append has no folder.
/// </summary>
internal sealed class SegmentedLog
{
    private readonly IStorage _storage;
    private readonly OpenFiles _openFiles;
    private readonly string _parent;
    private readonly Guid _topicId;
    private volatile Segment[] _segments;
    private volatile RemoteHistory? _history;
    private long _sizeBytes;
    private bool _folderExists;
    private bool _folderUnsynced;
    private bool _parentUnsynced;
    private bool _isUntrimmed;
    private List<Segment> _sealed = [];

    /// <summary>A new log: nothing is on disk before the first append.</summary>
    public SegmentedLog(IStorage storage, OpenFiles openFiles, string folder, Guid topicId, long nowMs)
        : this(storage, openFiles, folder, topicId, [new Segment(storage, openFiles, folder, 0, createdMs: nowMs)], isNew: true)
    {
    }

    /// <summary>An existing log, with at least one segment.</summary>
    public SegmentedLog(IStorage storage, OpenFiles openFiles, string folder, Guid topicId, Segment[] segments)
        : this(storage, openFiles, folder, topicId, segments, isNew: false)
    {
    }

    private SegmentedLog(IStorage storage, OpenFiles openFiles, string folder, Guid topicId, Segment[] segments, bool isNew)
    {
        _storage = storage;
        _openFiles = openFiles;
        _parent = Path.GetDirectoryName(folder)!;
        _topicId = topicId;
        Folder = folder;
        Cleaned = new(storage, folder);
        _folderExists = !isNew;
        _segments = segments;
        foreach (var segment in _segments)
        {
            _sizeBytes += segment.SizeBytes;
        }
    }

    public string Folder { get; }

    /// <summary>Called before the folder is created. May throw <see cref="IOException"/>.</summary>
    public Action? BeforeCreation { get; init; }

    /// <summary>All segments, oldest first; never empty.</summary>
    public Segment[] Segments => _segments;

    /// <summary>The segment that takes appends.</summary>
    public Segment Active => _segments[^1];

    /// <summary>Offset of the next record.</summary>
    public long NextOffset => Active.NextOffset;

    /// <summary>Bytes of all segments.</summary>
    public long SizeBytes => Volatile.Read(ref _sizeBytes);

    public LeaderEpochs Epochs { get; } = new();

    /// <summary>The first offset on the disk. The log starts before it if it has a <see cref="History"/>.</summary>
    public long LocalStart => _segments[0].BaseOffset;

    /// <summary>Null unless the log may have records that are only in the object store. Set it before the segments with these records are removed.</summary>
    public RemoteHistory? History { get => _history; set => _history = value; }

    /// <summary>What truncations have removed while the log was tiered.</summary>
    public RemovedRecords Removed { get; set; } = RemovedRecords.None;

    /// <summary>How far the log is compacted.</summary>
    public CleanerCheckpointFile Cleaned { get; }

    /// <summary>Whether the log has a folder, which the first append creates.</summary>
    public bool HasFolder => _folderExists;

    /// <summary>Whether files were created, renamed or deleted since the folder was last synced.</summary>
    public bool HasUnsyncedNames => _folderUnsynced | _parentUnsynced;

    /// <summary>The end as of now.</summary>
    public LogEnd End()
    {
        var active = Active;
        return new LogEnd(active.NextOffset, active, active.SizeBytes, active.MaxTimestamp, active.OffsetOfMaxTimestamp);
    }

    /// <summary>
    /// The end of the last batch that ends at or below an offset. Used to find the committed end again when only its offset was stored. Its largest timestamp
    /// is unknown (-1), unless it is the log's end. Throws <see cref="IOException"/>.
    /// </summary>
    public LogEnd EndAt(long offset, int indexIntervalBytes)
    {
        if (offset >= NextOffset)
        {
            return End();
        }

        var segments = _segments;
        var at = segments.Length - 1;
        while (at > 0 && segments[at].BaseOffset > offset)
        {
            at--;
        }

        var segment = segments[at];
        if (segment.SizeBytes == 0 || offset <= segment.BaseOffset)
        {
            return new LogEnd(segment.BaseOffset, segment, 0, -1, -1);
        }

        using var held = segment.File.Hold();
        var position = SegmentSearch.FindBatch(segment, held.File, offset, segment.SizeBytes, indexIntervalBytes);
        using var walk = new BatchWalk(held.File, Math.Max(0, position), segment.SizeBytes, segment.BaseOffset, RecordBatchHeader.SizeBytes);
        return position < 0 || !walk.MoveNext()
            ? new LogEnd(segment.NextOffset, segment, segment.SizeBytes, -1, -1)
            : new LogEnd(walk.Header.BaseOffset, segment, position, -1, -1);
    }

    /// <summary>
    /// Whether a batch must go to a new segment: the active one is too large or too old, its index is full, or the offset is too far from
    /// its first one.
    /// </summary>
    /// <param name="pendingBytes">Bytes that are to be written before the batch.</param>
    /// <param name="maxTimestamp">The batch's largest timestamp: age is counted in the records' time, as in Kafka.</param>
    public bool NeedsRoll(int pendingBytes, int batchBytes, long lastOffset, long maxTimestamp, LogSettings settings, long nowMs)
    {
        var active = Active;
        var sizeBytes = (long)active.SizeBytes + pendingBytes;
        if (sizeBytes == 0)
        {
            return false;
        }

        // If only this batch has no timestamps, it does not count as old, and stays in the active segment.
        var waitedMs = active.FirstTimestamp >= 0 ? maxTimestamp - active.FirstTimestamp : nowMs - active.CreatedMs;
        return sizeBytes > (long)settings.SegmentBytes - batchBytes || active.IsIndexFull(settings.SegmentIndexBytes) ||
            lastOffset - active.BaseOffset > int.MaxValue || waitedMs > settings.SegmentAge.TotalMilliseconds;
    }

    /// <summary>Creates the log's folder if there is none. Throws <see cref="IOException"/>; then the next call tries again.</summary>
    public void EnsureFolder()
    {
        if (_folderExists)
        {
            return;
        }

        // If the folder has records of another log, do not use it: after a restart, they would appear in this log.
        if (_storage.ListFiles(Folder).Any(static file => file.LengthBytes > 0 && file.Name.EndsWith(LogNames.LogSuffix, StringComparison.Ordinal)))
        {
            throw new IOException($"{Folder} holds records of another log");
        }

        BeforeCreation?.Invoke();
        _storage.CreateDirectory(Folder);
        using (var metadata = _storage.Open(Path.Combine(Folder, LogNames.PartitionMetadata), create: true))
        {
            metadata.Write(PartitionMetadata(_topicId), 0);
        }

        _folderExists = true;
        _folderUnsynced = true;
        _parentUnsynced = true;
    }

    /// <summary>
    /// Appends whole batches to the active segment. Their offsets must continue those of the log. If it throws <see cref="IOException"/>,
    /// it has appended none.
    /// </summary>
    public void Append(ReadOnlySpan<byte> batches, LogSettings settings, long nowMs)
    {
        EnsureFolder();
        var active = Active;
        Trim(active);
        if (active.SizeBytes == 0)
        {
            _folderUnsynced = true;
        }

        try
        {
            active.Append(batches, settings);
            active.ModifiedMs = nowMs;
        }
        catch (IOException)
        {
            _isUntrimmed = true;
            Trim(active);
            throw;
        }

        Volatile.Write(ref _sizeBytes, _sizeBytes + batches.Length);
    }

    /// <summary>
    /// Closes the active segment, and begins a new one at the log's end. Creates its file at once, because the name stores the log's end. Throws
    /// <see cref="IOException"/>, also if the disk may still have a part of a refused batch after the segment's end: then try again after the next sync.
    /// </summary>
    public void Roll(LogSettings settings, long nowMs)
    {
        var active = Active;
        Trim(active);
        if (active.SyncedTrims != active.Trims)
        {
            // An opening takes the length of a closed segment from its file. After a power failure, the file could have these bytes again.
            throw new IOException($"{active.File.Path} must be synced before the next segment begins");
        }

        active.Seal(settings.IndexIntervalBytes);
        var next = NewSegment(active.NextOffset, nowMs);
        _segments = [.. _segments, next];
        _sealed.Add(active);
    }

    /// <summary>Returns the segments that were closed since the last call and still exist. The last entries of their indexes are not on disk yet.</summary>
    public Segment[] TakeSealed()
    {
        if (_sealed.Count == 0)
        {
            return [];
        }

        var taken = _sealed.Where(_segments.Contains).ToArray();
        _sealed = [];
        return taken;
    }

    /// <summary>The indexes of these segments could not be stored: the next call of <see cref="TakeSealed"/> returns them again.</summary>
    public void ReturnSealed(Segment[] segments) => _sealed.InsertRange(0, segments);

    /// <summary>Removes the oldest segments. The caller must then call <see cref="RetireAll"/> for them. Running reads can finish.</summary>
    public Segment[] TakeOldest(int count)
    {
        var segments = _segments;
        var taken = segments[..count];
        _segments = segments[count..];
        foreach (var segment in taken)
        {
            _sizeBytes -= segment.SizeBytes;
        }

        _folderUnsynced = true;
        return taken;
    }

    /// <summary>Puts a compacted segment in place of successive closed ones. Readers that have started continue in the old segments.</summary>
    public void Replace(IReadOnlyList<Segment> old, Segment cleaned)
    {
        var at = Array.IndexOf(_segments, old[0]);
        _segments = [.. _segments[..at], cleaned, .. _segments[(at + old.Count)..]];
        Volatile.Write(ref _sizeBytes, _sizeBytes + cleaned.SizeBytes - old.Sum(static segment => (long)segment.SizeBytes));
    }

    /// <summary>Deletes the segments after one that was truncated. Call this only while the log is being opened.</summary>
    public void DropAfter(int index)
    {
        foreach (var segment in _segments[(index + 1)..])
        {
            _sizeBytes -= segment.SizeBytes;
            segment.Retire();
            _storage.DeleteFile(segment.File.Path);
        }

        _segments = _segments[..(index + 1)];
        _storage.SyncDirectory(Folder);
    }

    /// <summary>
    /// Puts a truncated segment in place of the old one, and removes the segments after it; the caller must retire their files. Readers that have started
    /// continue in the old segments.
    /// </summary>
    public Segment[] ReplaceFrom(int index, Segment cut)
    {
        var dropped = _segments[(index + 1)..];
        foreach (var segment in _segments[index..])
        {
            _sizeBytes -= segment.SizeBytes;
            segment.ReleaseWriter();
        }

        _sizeBytes += cut.SizeBytes;
        _segments = [.. _segments[..index], cut];
        _isUntrimmed = false;
        return dropped;
    }

    /// <summary>Call this if a segment's size changes while the log is being opened.</summary>
    public void Resized(int byBytes) => _sizeBytes += byBytes;

    /// <summary>
    /// Removes all segments, and lets the log begin at another offset. The name of a new empty file stores this offset. Returns the removed
    /// segments.
    /// </summary>
    public Segment[] RestartAt(long offset, long nowMs)
    {
        EnsureFolder();
        Cleaned.TruncateTo(0);
        var dropped = _segments;
        foreach (var segment in dropped)
        {
            segment.ReleaseWriter();
        }

        // Rename the old files first. If the broker crashes in between, it then finds an empty log, which is filled again, and not a log with a gap.
        RetireAll(dropped);
        _storage.SyncDirectory(Folder);
        _segments = [NewSegment(offset, nowMs)];
        _sizeBytes = 0;
        Epochs.Clear();

        // Delete the file instead of writing an empty one, because a full disk refuses new files.
        _storage.DeleteFile(Path.Combine(Folder, LogNames.LeaderEpochs));
        SyncNames();
        return dropped;
    }

    /// <summary>
    /// Removes all segments, and lets the log continue at an offset before or after them. Returns the removed segments. The new file is created first. An opening ends the
    /// log at a gap above the recovery point, so after a crash it finds either the old log or the new one. The recovery point must not be above the offset.
    /// </summary>
    public Segment[] ContinueAt(long offset, long nowMs)
    {
        var (dropped, next) = (_segments, NewSegment(offset, nowMs));
        SyncNames();
        Array.ForEach(dropped, static segment => segment.ReleaseWriter());
        (_segments, _sizeBytes) = ([next], 0);
        RetireAll(dropped);
        _storage.SyncDirectory(Folder);
        return dropped;
    }

    /// <summary>Renames the files of removed segments. The caller must then sync the folder. Throws <see cref="IOException"/>.</summary>
    public void RetireAll(Segment[] segments)
    {
        foreach (var segment in segments)
        {
            if (segment.SizeBytes > 0 || segment.BaseOffset > 0)
            {
                segment.Retire();
            }
            else
            {
                // The file is empty, or does not exist. After a failed first append, there is an empty one, which must not stay: a restart would take it for the
                // log's end.
                _storage.DeleteFile(segment.File.Path);
            }
        }
    }

    /// <summary>
    /// Removes the leader epochs that begin at or after an offset. Returns whether there were any. The removal is durable on return: the next records may have lower
    /// epochs than the removed ones, and after a crash, the broker would ignore these lower epochs if the file still had the higher ones. Throws
    /// <see cref="IOException"/>, and then removes none.
    /// </summary>
    public bool TruncateEpochs(long endOffset)
    {
        var kept = Epochs.Copy();
        if (!kept.TruncateTo(endOffset))
        {
            return false;
        }

        _storage.ReplaceAll(Path.Combine(Folder, LogNames.LeaderEpochs), kept.ToFile(), durable: true);
        return Epochs.TruncateTo(endOffset);
    }

    /// <summary>Syncs the folder, so that the names of the folder and its files are durable. Throws <see cref="IOException"/>.</summary>
    public void SyncNames()
    {
        if (_parentUnsynced)
        {
            using (var metadata = _storage.Open(Path.Combine(Folder, LogNames.PartitionMetadata), create: false))
            {
                metadata.Sync();
            }

            _storage.SyncDirectory(_parent);
            _parentUnsynced = false;
        }

        if (_folderUnsynced)
        {
            _folderUnsynced = false;
            _storage.SyncDirectory(Folder);
        }
    }

    /// <summary>
    /// Syncs the folder also if it was not changed since the start, because the last process may not have synced it. Throws
    /// <see cref="IOException"/>.
    /// </summary>
    public void SyncFoundNames()
    {
        _parentUnsynced = _folderUnsynced = true;
        SyncNames();
    }

    /// <summary>The content of partition.metadata for a topic.</summary>
    public static byte[] PartitionMetadata(Guid topicId) => Encoding.ASCII.GetBytes($"version: 0\ntopic_id: {ToText(topicId)}");

    /// <summary>
    /// Whether a partition.metadata file names the topic. A <see cref="FailureNote"/> may follow the content. After a power failure, the file can have zeros in place
    /// of the note, because file systems such as ext4 may store the new length before the bytes.
    /// </summary>
    public static bool IsOf(byte[]? metadata, Guid topicId) => metadata.AsSpan().StartsWith(PartitionMetadata(topicId));

    /// <summary>A topic id as Kafka writes it: base64 for URLs, without padding.</summary>
    private static string ToText(Guid id)
    {
        Span<byte> bytes = stackalloc byte[16];
        id.TryWriteBytes(bytes, bigEndian: true, out _);
        return System.Buffers.Text.Base64Url.EncodeToString(bytes);
    }

    /// <summary>
    /// Removes the bytes that a failed append left in the file. Must succeed before the next append; otherwise, the segment would have invalid bytes
    /// between its batches or at its end.
    /// </summary>
    private void Trim(Segment active)
    {
        if (_isUntrimmed)
        {
            active.DropUnwritten();
            _isUntrimmed = false;
        }
    }

    private Segment NewSegment(long baseOffset, long nowMs)
    {
        var segment = new Segment(_storage, _openFiles, Folder, baseOffset, createdMs: nowMs);
        segment.File.Hold(create: true).Dispose();
        _folderUnsynced = true;
        return segment;
    }
}

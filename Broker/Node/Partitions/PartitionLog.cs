using Broker.Core.Append;
using Broker.Core.Metadata;
using Broker.Node.Journaling;
using Broker.Node.Storage;
using Kernel.Ids;
using Microsoft.Extensions.Logging;
using Protocol.Wire;
using Protocol.Wire.Records;

namespace Broker.Node.Partitions;

/// <summary>
/// A partition's log on disk, with the state that follows from its batches: producers and leader epochs. It knows nothing of replicas, commits or waiters. The
/// caller holds <see cref="Gate"/> for every method, unless the method says otherwise. Properties can be read without a lock.
/// </summary>
internal sealed class PartitionLog(Topic topic, TopicPartition name, int index, PartitionServices services)
{
    public static readonly AppendOutcome Deleted = AppendOutcome.Refused(ErrorCode.UnknownTopicOrPartition);

    /// <summary>
    /// After this many bytes, a snapshot of the producers is written even if they have not changed, because an opening reads all batch
    /// headers since the last snapshot.
    /// </summary>
    private const long SnapshotBytes = 16 * 1024 * 1024;

    private volatile SegmentedLog? _log;
    private volatile bool _isDeleted;
    private volatile Exception? _failure;
    private ProducerSnapshots? _snapshots;
    private string? _folderName;
    private long _logStartOffset;
    private long _logEndOffset;

    private bool _epochsChanged;
    private bool _producersChanged;
    private long _sinceSnapshotBytes;
    private long _checkpointedEnd;
    private long _checkpointedBytes;

    /// <summary>When the first bytes since the last checkpoint were appended, ms since the epoch; 0 if there are none, or if the time is unknown.</summary>
    private long _uncheckpointedSinceMs;

    /// <summary>The partition's lock. Appends take it; reads do not.</summary>
    public Lock Gate { get; } = new();

    /// <summary>The flush lock: only one thread at a time syncs, truncates or deletes the log. A thread that also needs <see cref="Gate"/> must take this one first.</summary>
    public object FlushGate { get; } = new();

    /// <summary>The segments; null until the log is open. Set it last: threads without the lock that see it then also see the rest of the partition's state.</summary>
    public SegmentedLog? Current { get => _log; set => _log = value; }

    public LogKey JournalKey => new(topic.Id, _folderName ??= LogNames.Folder(name.Topic, index));

    public bool IsDeleted { get => _isDeleted; set => _isDeleted = value; }

    /// <summary>Why the log takes no more records; null if it does.</summary>
    public Exception? Failure { get => _failure; set => _failure = value; }

    /// <summary>Whether the log is neither deleted nor has failed.</summary>
    public bool IsUsable => !_isDeleted && _failure is null;

    /// <summary>Whether the disk refused the last write. Guarded by the lock.</summary>
    public bool IsRefused { get; set; }

    /// <summary>Whether this broker has stopped leading while the disk refused records, and the disk has accepted none since.</summary>
    public bool HasHandedOver { get; set; }

    public long StartOffset => Volatile.Read(ref _logStartOffset);

    /// <summary>The offset of the next record, as readers see it. See <see cref="PublishEnd"/>.</summary>
    public long EndOffset => Volatile.Read(ref _logEndOffset);

    /// <summary>Where the log ended when it was opened, or when it last continued after records in the object store.</summary>
    public long OpenedEnd { get; private set; }

    /// <summary>How often records were removed from the log's end. Guarded by the lock.</summary>
    public int Truncations { get; private set; }

    /// <summary>The idempotent producers and their transactions; null if there are none. Guarded by the lock.</summary>
    public ProducerStates? Producers { get; private set; }

    private bool IsCheckpointed =>
        Volatile.Read(ref _logEndOffset) == _checkpointedEnd && !_epochsChanged && _sinceSnapshotBytes < SnapshotBytes;

    /// <summary>The error for requests after the log has failed. Needs no lock.</summary>
    public AppendOutcome Failed() => AppendOutcome.Refused(ErrorCode.KafkaStorageError, $"The log of {name} failed: {_failure?.Message}");

    /// <summary>Reads the log from the disk. The caller then sets <see cref="Current"/>. Throws if the disk fails.</summary>
    public SegmentedLog Open()
    {
        var opened = OpenLog();
        var log = opened.Log;
        Adopt(opened);
        (_logStartOffset, OpenedEnd) = (opened.LogStartOffset, log.NextOffset);
        _sinceSnapshotBytes = opened.SnapshotOffset < log.NextOffset ? log.SizeBytes : 0;
        _checkpointedEnd = services.Directory.RecoveryPoint(name);
        return log;
    }

    /// <summary>
    /// Writes whole batches, which have their offsets and leader epochs, to the active segment. Every batch comes into the log this way. Throws
    /// <see cref="IOException"/> if the disk refuses them; then nothing has changed.
    /// </summary>
    public void Append(SegmentedLog log, ReadOnlySpan<byte> batches, LogSettings settings, long nowMs)
    {
        log.Append(batches, settings, nowMs);
        var (records, count) = (0, 0);
        var walk = new RecordBatchReader(batches);
        while (walk.MoveNext())
        {
            var header = walk.Header;
            _epochsChanged |= log.Epochs.Assign(header.PartitionLeaderEpoch, header.BaseOffset);
            Remember(ProducerBatch.Of(walk.Current), header.BaseOffset, settings, nowMs);
            records += header.RecordCount;
            count++;
        }

        _sinceSnapshotBytes += batches.Length;
        _uncheckpointedSinceMs = _uncheckpointedSinceMs == 0 ? nowMs : _uncheckpointedSinceMs;
        services.Debt.Add(batches.Length);
        services.Metrics.CountAppend(batches.Length, records, count);
        NoteAccepted();
    }

    /// <summary>Lets readers see where the log ends now.</summary>
    public void PublishEnd(SegmentedLog log) => Volatile.Write(ref _logEndOffset, log.NextOffset);

    /// <summary>Whether a producer's batch is its next one, a duplicate, or out of order.</summary>
    public ProducerVerdict CheckProducer(in ProducerBatch producer, LogSettings settings)
    {
        if (Producers is null && settings.FailoverEpoch == 0)
        {
            return ProducerVerdict.Append;
        }

        return EnsureProducers(settings).Check(producer, settings.FailoverEpoch);
    }

    /// <summary>Returns <see cref="Producers"/>, and creates the object if there is none.</summary>
    public ProducerStates EnsureProducers(LogSettings settings) => Producers ??= new ProducerStates(settings.ProducerExpiration);

    /// <summary>Begins a new segment, and writes a snapshot of the producers at its start.</summary>
    public void Roll(SegmentedLog log, LogSettings settings, long nowMs)
    {
        log.Roll(settings, nowMs);
        Snapshots(log).Write(log.NextOffset, ProducerSnapshots.Take(Producers), staysWithSegment: true);
        _producersChanged = false;
        _sinceSnapshotBytes = 0;
    }

    /// <summary>Raises the log start, unless it is higher already, and returns it. The directory writes it to disk later.</summary>
    public long RaiseStart(long offset)
    {
        if (offset > _logStartOffset)
        {
            Volatile.Write(ref _logStartOffset, offset);
            _epochsChanged |= _log!.Epochs.RaiseStart(offset);
            services.Directory.SetLogStart(name, offset);
        }

        return _logStartOffset;
    }

    /// <summary>Removes the oldest segments from the log, and renames their files, which are deleted later.</summary>
    /// <param name="areUploaded">Whether the object store keeps their records in the log.</param>
    public void DeleteOldest(SegmentedLog log, int count, LogSettings settings, long nowMs, bool areUploaded = false)
    {
        // Raise the log start before the segments are removed. So a reader that finds no segment sees that its offset is out of range.
        var taken = log.Segments[..count];
        var firstOffset = log.Segments[count].BaseOffset;
        if (!areUploaded)
        {
            RemoteHistory.Delete(services.Storage, log);
        }

        if (!areUploaded && firstOffset > _logStartOffset)
        {
            Volatile.Write(ref _logStartOffset, firstOffset);
            _epochsChanged |= log.Epochs.RaiseStart(firstOffset);
        }

        log.TakeOldest(count);
        Retire(log, taken, nowMs, settings);
    }

    /// <summary>Puts a compacted segment in place of the old ones, whose files are deleted later. The caller holds both locks.</summary>
    public void ReplaceCleaned(SegmentedLog log, IReadOnlyList<Segment> old, Segment cleaned)
    {
        log.Replace(old, cleaned);
        var snapshots = Snapshots(log);
        foreach (var segment in old)
        {
            segment.ReleaseWriter();
            services.Directory.Deletions.Add(segment.File.Path, isFolder: false, services.WallMs + (long)topic.Settings.FileDeleteDelay.TotalMilliseconds);

            // The batches after such a snapshot no longer lead to the present state: they may lack the marker of a transaction that is open in it.
            if (segment.BaseOffset < snapshots.NewestOffset)
            {
                snapshots.DeleteAt(segment.BaseOffset);
            }
        }
    }

    /// <summary>
    /// Writes everything for <see cref="Truncate"/> that needs space on the disk. Throws <see cref="IOException"/> if the disk refuses it; then the log still has all
    /// records. The caller holds both locks.
    /// </summary>
    public void PrepareTruncation(SegmentedLog log, long offset)
    {
        // If the truncation comes later or never, the next checkpoint writes the recovery point and the epochs again.
        (_checkpointedEnd, _epochsChanged) = (Math.Min(_checkpointedEnd, offset), true);
        Truncations++;
        services.Directory.LowerCheckpoints(name, offset);
        LogOpening.PrepareTruncation(log, offset);
    }

    /// <summary>Removes the batches from an offset on. Durable on return. The caller holds both locks. Throws if the disk fails.</summary>
    public void Truncate(SegmentedLog log, long offset)
    {
        var opened = services.Opening.Truncate(log, offset, _logStartOffset, topic.Settings, services.WallMs);

        // If compaction had removed the records before the offset, the log ends before it.
        services.Directory.LowerCheckpoints(name, log.NextOffset);
        LowerStart(log.NextOffset);
        Adopt(opened);
        _checkpointedEnd = Math.Min(_checkpointedEnd, log.NextOffset);
    }

    /// <summary>
    /// Lowers the log start offset to the new log end if the truncation reaches below it. Otherwise the next records would be appended below the log start, where
    /// consumers cannot read them. The caller holds both locks.
    /// </summary>
    public void LowerStart(long logEnd) => Volatile.Write(ref _logStartOffset, Math.Min(_logStartOffset, logEnd));

    /// <summary>Replaces all segments by an empty one at an offset. The caller holds both locks, and then raises the start. Throws if the disk fails.</summary>
    public void Restart(SegmentedLog log, long offset)
    {
        // If the log begins at a lower offset now, the broker would load the old producers at its next start.
        ProducerSnapshots.DeleteAll(services.Storage, log.Folder, except: -1);

        // After a crash, the old log needs its history. A new one that begins later must not seem to have one.
        if (offset > log.LocalStart)
        {
            RemoteHistory.Delete(services.Storage, log);
        }

        var dropped = log.RestartAt(offset, services.WallMs);
        RemoteHistory.Delete(services.Storage, log);
        Emptied(log, dropped, producers: null, snapshots: null);
    }

    /// <summary>
    /// Replaces all segments by an empty one, before which the object store has the log's records. The disk has the producers' snapshot at the offset already. The caller
    /// holds both locks, and sets the leader epochs. Throws if the disk fails.
    /// </summary>
    public void ContinueAt(SegmentedLog log, long offset, ProducerStates producers)
    {
        var dropped = log.ContinueAt(offset, services.WallMs);
        ProducerSnapshots.DeleteAll(services.Storage, log.Folder, except: offset);
        OpenedEnd = _logEndOffset == OpenedEnd && offset > OpenedEnd ? offset : -1;
        Emptied(log, dropped, producers.IsEmpty ? null : producers, new(services.Storage, log.Folder, offset, offset));
    }

    /// <summary>Notes that the disk accepts writes.</summary>
    public void NoteAccepted()
    {
        (IsRefused, HasHandedOver) = (false, false);
        services.Refusals.OnTaken();
    }

    /// <summary>Forgets the producers that have written nothing for producer.id.expiration.ms. Takes the lock.</summary>
    public void ExpireProducers(long expiryMs)
    {
        if (Producers is null)
        {
            return;
        }

        lock (Gate)
        {
            if (Producers is { } producers && producers.Expire(expiryMs) > 0)
            {
                _producersChanged = true;
                Producers = producers.IsEmpty ? null : producers;
            }
        }
    }

    /// <summary>Releases the memory of a log that has no new records since its last checkpoint. Takes the lock.</summary>
    public void UnloadIdle()
    {
        if (_log is { } log && _logEndOffset == _checkpointedEnd)
        {
            lock (Gate)
            {
                foreach (var segment in log.Segments)
                {
                    segment.Unload();
                }
            }
        }
    }

    /// <summary>
    /// Whether to write a checkpoint: many bytes were appended since the last one, or the first of them is old enough. The required age is
    /// between half of the interval and one and a half times the interval, and differs between logs. So if thousands of logs were written at
    /// the same time, their checkpoints are spread over time. Needs no lock.
    /// </summary>
    public bool WantsCheckpoint(long nowMs, long manyBytes, TimeSpan interval)
    {
        if (_log is not { } log || _failure is not null || _isDeleted || IsCheckpointed)
        {
            return false;
        }

        return Math.Abs(log.SizeBytes - _checkpointedBytes) >= manyBytes
            || Math.Abs(nowMs - Volatile.Read(ref _uncheckpointedSinceMs)) >= interval.TotalMilliseconds * (0.5 + Share);
    }

    /// <summary>Whether the next checkpoint writes the leader epochs. Without the lock, this is only a hint.</summary>
    public bool HasNewEpochs => _epochsChanged;

    /// <summary>What the next checkpoint must write; null if there is nothing. Takes the lock.</summary>
    public TakenCheckpoint? TakeCheckpoint(bool isClosing)
    {
        lock (Gate)
        {
            if (_log is not { HasFolder: true } log || _failure is not null || _isDeleted || IsCheckpointed)
            {
                return null;
            }

            var end = log.NextOffset;
            if (isClosing && log.Active.HasIndexEntries)
            {
                SealForClosing(log.Active);
            }

            var snapshots = Snapshots(log);
            var wantsSnapshot = snapshots.NewestOffset < end && (_producersChanged || _sinceSnapshotBytes >= SnapshotBytes);
            var taken = new TakenCheckpoint(
                log,
                log.Active,
                end,
                log.SizeBytes,
                snapshots,
                wantsSnapshot ? ProducerSnapshots.Take(Producers) : null,
                _epochsChanged ? log.Epochs.ToFile() : null);
            _producersChanged &= !wantsSnapshot;
            _sinceSnapshotBytes = wantsSnapshot ? 0 : _sinceSnapshotBytes;
            _epochsChanged = false;
            _uncheckpointedSinceMs = 0;
            return taken;
        }
    }

    /// <summary>
    /// Whether the files would still be right. If the log was truncated, its active segment was replaced or removed. If a full disk refused the truncation, the leader
    /// epochs on disk may already be those of the shorter log. Takes the lock.
    /// </summary>
    public bool IsCurrent(TakenCheckpoint taken)
    {
        lock (Gate)
        {
            return !_isDeleted && _failure is null && taken.Log.Segments.Contains(taken.Active) && (taken.Epochs is not null || !_epochsChanged);
        }
    }

    /// <summary>A checkpoint was not written: makes the next one write its content again. Takes the lock.</summary>
    public void Repeat(TakenCheckpoint taken)
    {
        lock (Gate)
        {
            _epochsChanged |= taken.Epochs is not null;
            _producersChanged |= taken.Snapshot is not null;
        }
    }

    /// <summary>A checkpoint's files are written. Takes the lock.</summary>
    public void NoteWritten(TakenCheckpoint taken)
    {
        lock (Gate)
        {
            (_checkpointedEnd, _checkpointedBytes) = (taken.EndOffset, taken.SizeBytes);
        }
    }

    /// <summary>
    /// Everything that the last checkpoint wrote is on disk. Notes the new recovery point, which the directory writes together with those
    /// of the other partitions. Takes the lock.
    /// </summary>
    public void NoteRecoveryPoint()
    {
        lock (Gate)
        {
            if (_log is not null && !_isDeleted && _checkpointedEnd >= 0)
            {
                services.Directory.SetRecoveryPoint(name, _checkpointedEnd);
            }
        }
    }

    /// <summary>What the last checkpoint wrote may not be durable: the next one writes it again. Takes the lock.</summary>
    public void RepeatCheckpoint()
    {
        lock (Gate)
        {
            _epochsChanged = true;
            _uncheckpointedSinceMs = services.WallMs;
        }
    }

    public void CloseFiles()
    {
        foreach (var segment in _log?.Segments ?? [])
        {
            segment.ReleaseWriter();
            segment.File.Close();
        }
    }

    /// <summary>A number from 0 to 1 that differs between logs. With the golden ratio, the numbers of a topic's partitions are far apart.</summary>
    private double Share
    {
        get
        {
            var turns = ((uint)topic.Id.GetHashCode() * 0.7548776662466927) + (index * 0.6180339887498949);
            return turns - Math.Floor(turns);
        }
    }

    private OpenedLog OpenLog()
    {
        var directory = services.Directory;
        var folder = directory.FolderOf(name);
        try
        {
            if (!directory.Claim(name, topic.Id))
            {
                var empty = new SegmentedLog(services.Storage, services.OpenFiles, folder, topic.Id, services.WallMs)
                {
                    // If the replica was moved away and back, the journal may have entries of the deleted log.
                    BeforeCreation = () => services.Journal.Cancel(JournalKey),
                };
                return new OpenedLog(empty, 0, null, -1, EpochsChanged: false);
            }

            var opened = services.Opening.Open(
                folder, topic.Id, topic.Settings, directory.RecoveryPoint(name), directory.LogStart(name), services.WallMs, directory.WasCleanlyShutDown);

            // After damage or a power failure, the log may end below the stored checkpoints.
            directory.LowerCheckpoints(name, opened.Log.NextOffset);
            return opened;
        }
        catch
        {
            directory.GiveBack(name);
            throw;
        }
    }

    private void Emptied(SegmentedLog log, Segment[] dropped, ProducerStates? producers, ProducerSnapshots? snapshots)
    {
        // An empty first segment has been deleted already, and the new segment may have its name.
        foreach (var segment in dropped.Where(static segment => segment.File.Path.EndsWith(LogNames.DeletedSuffix, StringComparison.Ordinal)))
        {
            services.Directory.Deletions.Add(segment.File.Path, isFolder: false, services.WallMs + (long)topic.Settings.FileDeleteDelay.TotalMilliseconds);
        }

        (Producers, _snapshots, _epochsChanged, _checkpointedEnd) = (producers, snapshots, true, -1);
        PublishEnd(log);
    }

    /// <summary>Takes over the state that was read from the disk.</summary>
    private void Adopt(OpenedLog opened)
    {
        Producers = opened.Producers;
        _snapshots = opened.SnapshotOffset >= 0 ? new ProducerSnapshots(services.Storage, opened.Log.Folder, opened.SnapshotOffset, opened.Log.Active.BaseOffset) : null;
        _epochsChanged |= opened.EpochsChanged;
        PublishEnd(opened.Log);
    }

    private void Remember(in ProducerBatch producer, long baseOffset, LogSettings settings, long nowMs)
    {
        if (producer.HasProducerId)
        {
            var producers = EnsureProducers(settings);
            producers.Expiration = settings.ProducerExpiration;
            producers.Apply(producer, baseOffset, nowMs);
            _producersChanged = true;
        }
    }

    private ProducerSnapshots Snapshots(SegmentedLog log) => _snapshots ??= new ProducerSnapshots(services.Storage, log.Folder, -1, log.Active.BaseOffset);

    private void Retire(SegmentedLog log, Segment[] segments, long nowMs, LogSettings settings)
    {
        foreach (var segment in segments)
        {
            segment.ReleaseWriter();
        }

        log.RetireAll(segments);
        foreach (var segment in segments)
        {
            services.Directory.Deletions.Add(segment.File.Path, isFolder: false, nowMs + (long)settings.FileDeleteDelay.TotalMilliseconds);
            Snapshots(log).DeleteAt(segment.BaseOffset);
        }
    }

    private void SealForClosing(Segment active)
    {
        try
        {
            active.Seal(topic.Settings.IndexIntervalBytes);
        }
        catch (Exception refused) when (refused is IOException or UnauthorizedAccessException)
        {
            // The next start reads the batches after the last index entry in any case, or creates the index again.
            services.Options.Logger.LogWarning(refused, "The index of {Partition} could not be completed", name);
        }
    }
}

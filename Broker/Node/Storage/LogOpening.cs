using Broker.Core.Append;
using Broker.Core.Metadata;
using Broker.Core.Tiering;
using Microsoft.Extensions.Logging;

namespace Broker.Node.Storage;

/// <summary>The result of opening a log's folder.</summary>
/// <param name="Log">Ready for appends; all of it is on disk.</param>
/// <param name="LogStartOffset">The first offset that may be read.</param>
/// <param name="Producers">The idempotent producers; null when there are none.</param>
/// <param name="SnapshotOffset">The newest producer snapshot's offset; -1 without one.</param>
/// <param name="EpochsChanged">The leader epochs differ from their file.</param>
internal sealed record OpenedLog(SegmentedLog Log, long LogStartOffset, ProducerStates? Producers, long SnapshotOffset, bool EpochsChanged);

/// <summary>
/// Opens the folder of a log. Everything below the recovery point is known to be on disk. Above it, the checksum of each batch is checked,
/// and the log is truncated at the first invalid one. So after a crash, only the records since the last checkpoint must be read; after a
/// clean shutdown, almost none.
/// </summary>
internal sealed class LogOpening(IStorage storage, OpenFiles openFiles, ILogger logger)
{
    private readonly SegmentRecovery _recovery = new(storage, logger);
    private readonly FailureNote _failure = new(storage, logger);

    private static readonly string[] Leftovers =
        [LogNames.DeletedSuffix, LogNames.TemporarySuffix, LogNames.SwapSuffix, LogNames.CleanedSuffix];

    /// <inheritdoc cref="FailureNote.Write"/>
    public void NoteFailure(string folder) => _failure.Write(folder);

    /// <summary>Opens the folder. Throws <see cref="IOException"/>.</summary>
    /// <param name="recoveryPoint">All records below this offset are known to be on disk; 0 if none are.</param>
    /// <param name="checkpointedStart">The stored log start; 0 if there is none.</param>
    /// <param name="wasCleanlyShutDown">See <see cref="LogDirectory.WasCleanlyShutDown"/>.</param>
    public OpenedLog Open(string folder, Guid topicId, LogSettings settings, long recoveryPoint, long checkpointedStart, long nowMs, bool wasCleanlyShutDown)
    {
        var files = ListFiles(folder);
        var segments = FindSegments(folder, files, settings, Math.Max(recoveryPoint, checkpointedStart), nowMs);
        var log = new SegmentedLog(storage, openFiles, folder, topicId, segments);
        var epochs = log.Epochs;
        var epochsLoaded = storage.TryReadAll(Path.Combine(folder, LogNames.LeaderEpochs)) is { } file && epochs.TryLoad(file);
        var hasFailed = FailureNote.IsAmong(files, topicId);
        var epochsChanged = Recover(log, settings, recoveryPoint, hasFailed, mayLackTimes: !wasCleanlyShutDown);
        if (files.Any(static stored => stored.Name == LogNames.CleanerCheckpoint))
        {
            log.Cleaned.Load(log.NextOffset);
        }

        if (recoveryPoint == 0 || log.Segments is [{ SizeBytes: 0 }])
        {
            // If the last process crashed, it may have created the folder or this segment without a sync. Without the names of the files, a
            // power failure would remove the records, or the offset where the log begins.
            log.SyncFoundNames();
        }

        if (!epochsLoaded && log.NextOffset > log.Segments[0].BaseOffset)
        {
            epochs.Clear();
            WalkFrom(log, log.Segments[0].BaseOffset, settings, (ref BatchWalk walk) => epochs.Assign(walk.Header.PartitionLeaderEpoch, walk.Header.BaseOffset));
            epochsChanged = true;
        }

        if (files.Any(static stored => stored.Name == LogNames.RemovedRecords))
        {
            log.Removed = RemovedRecords.Read(storage.TryReadAll(Path.Combine(folder, LogNames.RemovedRecords)));
        }

        log.History = RemoteHistory.Load(storage, folder, settings);
        var start = Math.Max(checkpointedStart, log.History?.StartOf(log) ?? log.LocalStart);
        epochsChanged |= start < log.LocalStart && log.History!.RestoreEpochs(log, start);

        // If all records were deleted, the log keeps its last leader epoch. Clients know this epoch, and the next record has the same or a higher one.
        epochsChanged |= log.TruncateEpochs(start == log.NextOffset ? log.NextOffset + 1 : log.NextOffset);
        if (start > log.NextOffset)
        {
            logger.LogWarning(
                "{Folder} ends at {End}, before its log start {Start}: it starts again there", folder, log.NextOffset, start);
            log.RestartAt(start, nowMs);
        }

        // The file may lack the epochs of segments that were deleted after it was written. With such a gap, a follower would seem to have diverged.
        epochsChanged |= epochs.RaiseStart(start);
        var (producers, snapshot) = RestoreProducers(log, files, start, settings, nowMs);
        if (hasFailed)
        {
            _failure.Remove(folder, topicId);
        }

        return new OpenedLog(log, start, producers, snapshot, epochsChanged);
    }

    /// <summary>
    /// Writes what <see cref="Truncate"/> needs on disk: the index, and the leader epochs without those of the batches that it removes. Throws
    /// <see cref="IOException"/> if the disk refuses it. Then the log is unchanged, and the caller may try again.
    /// </summary>
    /// <param name="end">
    /// The base offset of the first batch to remove. The recovery point on disk must not be higher: after a crash, the broker reads the epochs again from there.
    /// </param>
    public static void PrepareTruncation(SegmentedLog log, long end)
    {
        log.Cleaned.TruncateTo(end);
        log.Segments[FindCut(log.Segments, end)].Index.Store();
        log.TruncateEpochs(end);
    }

    /// <summary>
    /// Truncates a log that is in use, after <see cref="PrepareTruncation"/>. On return, every batch that has or follows the offset is removed durably, together
    /// with its leader epochs and producer state. The caller prevents appends and syncs meanwhile, and publishes the result. Needs no space on the disk. Throws
    /// <see cref="IOException"/>; then the log's end is unknown until the log is opened again.
    /// </summary>
    public OpenedLog Truncate(SegmentedLog log, long offset, long logStart, LogSettings settings, long nowMs)
    {
        var at = FindCut(log.Segments, offset);
        var old = log.Segments[at];
        var length = CutPosition(old, offset, settings);
        var cut = new Segment(storage, openFiles, log.Folder, old.BaseOffset, length, old.Index.OffsetCount, old.Index.TimeCount, old.CreatedMs);
        var dropped = log.ReplaceFrom(at, cut);
        old.File.NoteTruncation(length, cut.File);
        if (old.SizeBytes > 0)
        {
            using var held = cut.File.Hold();
            held.File.SetLength(length);
            held.File.Sync();
        }

        log.RetireAll(dropped);
        old.File.Close();
        _recovery.Recover(log, cut, settings, offset);
        storage.SyncDirectory(log.Folder);
        log.Cleaned.TruncateTo(log.NextOffset);
        var epochsChanged = log.TruncateEpochs(log.NextOffset);
        var (producers, snapshot) = RestoreProducers(log, ListFiles(log.Folder), logStart, settings, nowMs);
        return new OpenedLog(log, logStart, producers, snapshot, epochsChanged);
    }

    /// <summary>
    /// The state of the producers before the batch that has an offset, from a snapshot and the batches after it. Changes nothing. Throws <see cref="IOException"/>.
    /// </summary>
    /// <param name="isStored">Whether the disk has a valid snapshot at exactly this offset.</param>
    public ProducerStates ProducersAt(SegmentedLog log, long offset, LogSettings settings, long nowMs, out bool isStored)
    {
        var states = new ProducerStates(settings.ProducerExpiration);
        var from = storage.ListFiles(log.Folder).Select(static file => LogNames.TryParse(file.Name, LogNames.SnapshotSuffix, out var at) ? at : -1)
            .Where(at => at >= log.LocalStart && at <= offset).OrderDescending()
            .FirstOrDefault(at => storage.TryReadAll(LogNames.File(log.Folder, at, LogNames.SnapshotSuffix)) is { } bytes && states.TryLoad(bytes, at, nowMs), -1);
        isStored = from == offset;
        WalkFrom(log, Math.Max(from, log.LocalStart), settings, (ref BatchWalk walk) => Replay(states, ref walk, nowMs), offset);
        return states;
    }

    private static void Replay(ProducerStates states, ref BatchWalk walk, long nowMs) =>
        states.Apply(walk.Header.IsControl ? ProducerBatch.Of(walk.ReadBatch()) : ProducerBatch.Of(walk.Header), walk.Header.BaseOffset, nowMs);

    /// <summary>The index of the last segment that keeps batches, or of the first segment.</summary>
    private static int FindCut(Segment[] segments, long offset)
    {
        var at = segments.Length - 1;
        while (at > 0 && segments[at].BaseOffset >= offset)
        {
            at--;
        }

        return at;
    }

    /// <summary>The position of the batch that has the offset, or of the first batch after it.</summary>
    private static int CutPosition(Segment segment, long offset, LogSettings settings)
    {
        if (offset <= segment.BaseOffset || segment.SizeBytes == 0)
        {
            return 0;
        }

        if (offset >= segment.NextOffset)
        {
            return segment.SizeBytes;
        }

        using var held = segment.File.Hold();
        var position = SegmentSearch.FindBatch(segment, held.File, offset, segment.SizeBytes, settings.IndexIntervalBytes);
        return position < 0 ? throw new IOException($"{segment.File.Path} has no batch with offset {offset}") : position;
    }

    /// <summary>Calls the delegate for each batch from an offset on that ends at or before <paramref name="end"/>.</summary>
    private static void WalkFrom(SegmentedLog log, long offset, LogSettings settings, BatchSeen seen, long end = long.MaxValue)
    {
        foreach (var segment in log.Segments)
        {
            if (segment.NextOffset <= offset || segment.SizeBytes == 0 || Math.Max(offset, segment.BaseOffset) >= end)
            {
                continue;
            }

            using var held = segment.File.Hold();
            var position = SegmentSearch.FindBatch(segment, held.File, offset, segment.SizeBytes, settings.IndexIntervalBytes);
            if (position < 0)
            {
                continue;
            }

            var walk = new BatchWalk(held.File, position, segment.SizeBytes, segment.BaseOffset, BatchWalk.ScanBufferBytes);
            try
            {
                while (walk.MoveNext() && walk.Header.NextOffset <= end)
                {
                    seen(ref walk);
                }
            }
            finally
            {
                walk.Dispose();
            }
        }
    }

    private delegate void BatchSeen(ref BatchWalk walk);

    private IReadOnlyList<StoredFile> ListFiles(string folder)
    {
        var (files, found) = (new List<StoredFile>(), storage.ListFiles(folder));
        foreach (var file in SegmentSwap.Recover(storage, folder, found) ? storage.ListFiles(folder) : found)
        {
            if (Leftovers.Any(suffix => file.Name.EndsWith(suffix, StringComparison.Ordinal)))
            {
                storage.DeleteFile(Path.Combine(folder, file.Name));
            }
            else
            {
                files.Add(file);
            }
        }

        return files;
    }

    /// <param name="believedTo">The records below this offset are known to be on disk, or are no longer needed.</param>
    private Segment[] FindSegments(string folder, IReadOnlyList<StoredFile> files, LogSettings settings, long believedTo, long nowMs)
    {
        var logs = new List<(long BaseOffset, StoredFile File)>();
        var lengths = new Dictionary<string, long>();
        foreach (var file in files)
        {
            lengths[file.Name] = file.LengthBytes;
            if (LogNames.TryParse(file.Name, LogNames.LogSuffix, out var baseOffset))
            {
                if (file.LengthBytes > int.MaxValue)
                {
                    throw new IOException($"{folder}/{file.Name} has {file.LengthBytes} bytes; no segment is larger than {int.MaxValue}");
                }

                logs.Add((baseOffset, file));
            }
        }

        logs.Sort(static (a, b) => a.BaseOffset.CompareTo(b.BaseOffset));
        var segments = new List<Segment>();
        for (var i = 0; i < logs.Count; i++)
        {
            var (baseOffset, file) = logs[i];
            if (file.LengthBytes == 0 && i < logs.Count - 1 && logs[i + 1].BaseOffset <= believedTo)
            {
                // The next segment begins below this offset, so no records of this empty one were lost. Above it, an empty segment has lost its records in a power
                // failure, and the log ends there.
                storage.DeleteFile(Path.Combine(folder, file.Name));
                continue;
            }

            var stem = file.Name[..^LogNames.LogSuffix.Length];
            segments.Add(new Segment(
                storage,
                openFiles,
                folder,
                baseOffset,
                (int)file.LengthBytes,
                EntryCount(
                    lengths.GetValueOrDefault(stem + LogNames.OffsetIndexSuffix),
                    SegmentIndex.OffsetEntryBytes,
                    mustExist: file.LengthBytes > settings.IndexIntervalBytes),
                EntryCount(lengths.GetValueOrDefault(stem + LogNames.TimeIndexSuffix), SegmentIndex.TimeEntryBytes, mustExist: false),
                file.ModifiedMs));
        }

        if (segments.Count == 0)
        {
            segments.Add(new Segment(storage, openFiles, folder, 0, createdMs: nowMs));
        }

        for (var i = 0; i < segments.Count - 1; i++)
        {
            segments[i].TrustIndex(segments[i + 1].BaseOffset);
        }

        return [.. segments];
    }

    /// <summary>
    /// The number of entries in an index file. If the file's length is wrong, returns one entry more, so that the first search finds that the
    /// index is damaged.
    /// </summary>
    private static int EntryCount(long lengthBytes, int entryBytes, bool mustExist) =>
        (int)(lengthBytes / entryBytes) + (lengthBytes % entryBytes != 0 || (lengthBytes == 0 && mustExist) ? 1 : 0);

    /// <summary>
    /// Checks all batches from the recovery point on, and truncates the log at the first invalid one. Returns whether there were leader epochs that the epoch
    /// file lacks.
    /// </summary>
    private bool Recover(SegmentedLog log, LogSettings settings, long recoveryPoint, bool hasFailed, bool mayLackTimes)
    {
        var segments = log.Segments;
        var epochsChanged = false;
        for (var i = 0; i < segments.Length; i++)
        {
            var segment = segments[i];
            var isLast = i == segments.Length - 1;
            if (!isLast && segment.NextOffset <= recoveryPoint)
            {
                continue;
            }

            // If the log ends below its recovery point, the recovery point is wrong, or records below it are damaged. Then check the whole segment.
            var (whole, changed) = _recovery.Recover(log, segment, settings, recoveryPoint, hasFailed, mayLackTimes);
            if (segment.NextOffset < recoveryPoint)
            {
                (whole, changed) = _recovery.Recover(log, segment, settings, recoveryPoint: 0, hasFailed);
            }

            epochsChanged |= changed;
            if (!isLast && (!whole || segment.NextOffset != segments[i + 1].BaseOffset))
            {
                logger.LogWarning(
                    "{Folder} is cut at offset {Offset}; {Count} later segments are dropped", log.Folder, segment.NextOffset, segments.Length - 1 - i);
                log.DropAfter(i);
                break;
            }

            if (!isLast)
            {
                // Later syncs skip closed segments, and the next recovery point will be above this one. So its index must be on disk now.
                segment.Seal(settings.IndexIntervalBytes);
                segment.Index.StoreAndSync();
            }
        }

        return epochsChanged;
    }

    /// <summary>Restores producers and transactions from the newest valid snapshot that is not above the log's end, and from the batches after it.</summary>
    private (ProducerStates? Producers, long SnapshotOffset) RestoreProducers(
        SegmentedLog log, IReadOnlyList<StoredFile> files, long logStart, LogSettings settings, long nowMs)
    {
        var end = log.NextOffset;
        var snapshots = new List<long>();
        var isCut = false;
        foreach (var file in files)
        {
            if (LogNames.TryParse(file.Name, LogNames.SnapshotSuffix, out var offset))
            {
                if (offset > end)
                {
                    storage.DeleteFile(Path.Combine(log.Folder, file.Name));
                    isCut = true;
                }
                else
                {
                    snapshots.Add(offset);
                }
            }
        }

        if (isCut)
        {
            // A power failure must not bring these snapshots back. Once the log is long enough again, they would be loaded, although they describe other records.
            storage.SyncDirectory(log.Folder);
        }

        snapshots.Sort(static (a, b) => b.CompareTo(a));
        var aborted = new AbortedFiles(storage, log.Folder);
        var abortedStart = Math.Max(aborted.RestoreStart(files, end), log.Segments[0].BaseOffset);
        var (states, from, newest) = ((ProducerStates?)null, logStart, -1L);
        foreach (var offset in snapshots)
        {
            var loaded = new ProducerStates(settings.ProducerExpiration);
            var path = LogNames.File(log.Folder, offset, LogNames.SnapshotSuffix);
            if (storage.TryReadAll(path) is { } bytes && loaded.TryLoad(bytes, offset, nowMs) && AbortedFiles.AreAmong(files, loaded.Aborted, abortedStart))
            {
                (states, from, newest) = (loaded, Math.Max(offset, log.Segments[0].BaseOffset), offset);
                DropOlder(log, snapshots, offset);
                break;
            }

            logger.LogWarning("{Path} is no whole producer snapshot and is dropped", path);
            storage.DeleteFile(path);
        }

        if (from < end)
        {
            WalkFrom(log, from, settings, (ref BatchWalk walk) =>
            {
                // The log may start within a batch. If that is aborted, consumers must learn it.
                if (walk.Header.HasProducerId && (walk.Header.BaseOffset >= from || walk.Header.IsTransactional))
                {
                    Replay(states ??= new ProducerStates(settings.ProducerExpiration), ref walk, nowMs);
                }
            });
        }

        states?.Aborted.ForgetBefore(abortedStart);
        aborted.DeleteOthers(files, states?.Aborted);
        return (states is { IsEmpty: true } ? null : states, newest);
    }

    /// <summary>Deletes the older snapshots, except those at the start of a segment.</summary>
    private void DropOlder(SegmentedLog log, List<long> snapshots, long newest)
    {
        foreach (var offset in snapshots)
        {
            if (offset < newest && !log.Segments.Any(segment => segment.BaseOffset == offset))
            {
                storage.DeleteFile(LogNames.File(log.Folder, offset, LogNames.SnapshotSuffix));
            }
        }
    }
}

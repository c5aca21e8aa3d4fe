using Broker.Core.Replication;
using Broker.Core.Tiering;
using Broker.Node.Storage;
using Broker.Node.Tiering;
using Microsoft.Extensions.Logging;
using Protocol.Wire;

namespace Broker.Node.Partitions;

/// <summary>
/// The part of a tiered log that is only in the object store. This class moves the border between that part and the disk; <see cref="PartitionTier"/> decides when, and
/// talks to the store. No method waits for the store: one that needs something from there asks for it, and the caller tries again.
/// </summary>
internal sealed class PartitionHistory(Partition partition) : PartitionPart(partition)
{
    private volatile PartitionTier? _tier;

    // The log's truncations and end offset at the last CopyLocalRecords. Guarded by the lock.
    private (int Truncations, long End)? _copied;

    /// <summary>Null unless the topic is tiered, this broker has a replica, and it has a store.</summary>
    public PartitionTier? Tier => _tier;

    /// <summary>Whether clients must wait, because the store may have records after the log's end.</summary>
    public bool IsEndUnknown => _tier is { } tier && tier.IsEndUnknown;

    /// <summary>Follows the topic's settings and the partition's role. One thread at a time calls this. Does not use the disk.</summary>
    public void Refresh()
    {
        var generation = Log.IsDeleted || Replication.Role == ReplicaRole.None ? null : Topic.Settings.Remote?.Generation;
        if (Log.Current is { History: { } history } log && history.Generation != generation)
        {
            lock (Log.Gate)
            {
                Log.RaiseStart(Log.IsDeleted ? 0 : log.LocalStart);
                log.History = null;
            }
        }

        var old = _tier;
        if (old?.Id.Generation != generation && Services.Options.Tiering is { } tiering)
        {
            _tier = generation is { } current ? new(Partition, new(Topic.Id, current, Partition.Index), tiering) : null;
            if (_tier is { } tier)
            {
                tiering.Start(tier);
            }
        }

        old?.Wake();
    }

    /// <summary>Whether the log has records before an offset, and the disk has none of them.</summary>
    public bool Contains(long offset) => Log.Current is { } log && offset > Log.StartOffset && offset < log.LocalStart;

    /// <summary>Whether a read at an offset has to wait for a download. Begins that download. Does no I/O.</summary>
    public bool AwaitsDownload(long offset, bool readsCommitted) => Log.Current is { } log && log.LocalStart is var localStart && offset < localStart && offset >= Log.StartOffset
        && (_tier is not { } tier || log.History?.Manifest is not { } manifest || !new RemoteRead(tier, manifest, localStart, readsCommitted).IsReady(offset));

    /// <summary>
    /// Adds the records at an offset before the local start to a slice, if they are downloaded. Null if there is no record from there to the local start. Throws
    /// <see cref="IOException"/>.
    /// </summary>
    public FetchSlice? Read(FetchSlice slice, long offset, long localStart, int maxBytes, bool minOneBatch, bool readsCommitted) =>
        _tier is { } tier && Log.Current?.History?.Manifest is { } manifest
            ? new RemoteRead(tier, manifest, localStart, readsCommitted).Read(slice, offset, maxBytes, minOneBatch)
            : slice;

    /// <summary>Where the first remote segment begins that has a record at or after a time; null if none before the local start has.</summary>
    public long? FirstSegmentAfter(long timestampMs) => Log.Current is { History.Manifest: { } manifest } log
        && manifest.Segments.FirstOrDefault(segment => segment.EndOffset > Log.StartOffset && segment.MaxTimestamp >= timestampMs) is { } found
        && Math.Max(found.BaseOffset, Log.StartOffset) is var offset && offset < log.LocalStart ? offset : null;

    /// <summary>Whether the log can be truncated at an offset now. If not, it begins to read what that needs from the store.</summary>
    public bool CanTruncateAt(long offset) => !Contains(offset) || _tier?.FindBase(TruncationAt(offset), takes: false) is not null;

    /// <summary>The state for a truncation at an offset that this <see cref="Contains"/>; null if it is not read yet. The caller holds the lock.</summary>
    public RemoteBase? BaseForTruncation(long offset) => _tier?.FindBase(TruncationAt(offset), takes: true);

    /// <summary>
    /// Stores which records a truncation is about to remove. Throws <see cref="IOException"/> if the disk refuses that. The caller holds
    /// both locks.
    /// </summary>
    public void PrepareTruncation(SegmentedLog log, long offset)
    {
        if (Topic.Settings.Remote is not null && log.HasFolder)
        {
            var removed = log.Removed.With(log.Epochs.Entries, offset, log.NextOffset);
            Services.Storage.ReplaceAll(Path.Combine(log.Folder, LogNames.RemovedRecords), removed.ToFile(), durable: true);
            log.Removed = removed;
        }
    }

    /// <summary>
    /// A follower lacks records that its leader has only in the store: empties the disk, and continues where the leader's disk begins. Returns an error until it has.
    /// </summary>
    public ErrorCode SkipTo(BaseRequest request) => _tier?.FindBase(request, takes: true) is { } remote
        ? SkipTo(remote, () => Replication.State?.Machine.Follows(request.LeaderEpoch) == true)
        : ErrorCode.OffsetMovedToTieredStorage;

    /// <summary>Empties the disk, and continues at a later offset. Does nothing if the condition, which is checked under the lock, does not hold.</summary>
    public ErrorCode SkipTo(RemoteBase remote, Func<bool> condition)
    {
        FailedLog? failed = null;
        CommitWait[]? waits;
        lock (Log.FlushGate)
        {
            lock (Log.Gate)
            {
                if (!Log.IsUsable || Log.Current is not { } log || remote.Offset <= log.NextOffset || !IsCurrent(remote.Manifest) || !condition())
                {
                    return ErrorCode.None;
                }

                try
                {
                    log.EnsureFolder();
                    Use(log, Store(log, remote.Manifest.Before(remote.Offset)));
                    PrepareToContinue(log, remote);
                }
                catch (IOException refused)
                {
                    return Partition.Flusher.RefusedByDisk(refused).Error;
                }

                try
                {
                    Partition.Copier.Restart(log, remote.Offset, remote);
                }
                catch (Exception failure)
                {
                    failed = Commits.Fail(failure);
                }

                waits = failed is null ? Commits.TakeAllWaits() : null;
            }
        }

        Commits.Report(failed);
        CommitWaiters.Complete(waits, ErrorCode.NotLeaderOrFollower, Services.Options.Logger);
        Commits.ReadWaiters.CallAll();
        Replication.State?.FollowerWaiters.CallAll();
        Services.Options.Logger.LogInformation("{Partition} continues at offset {Offset}: the object store has the records before it", Name, remote.Offset);
        return failed is null ? ErrorCode.None : ErrorCode.KafkaStorageError;
    }

    /// <summary>
    /// Writes what <see cref="Continue"/> needs on the disk. Throws <see cref="IOException"/> if the disk refuses it; then the log still has all records. The caller holds
    /// both locks.
    /// </summary>
    public void PrepareToContinue(SegmentedLog log, RemoteBase remote) =>
        Services.Storage.ReplaceAll(LogNames.File(log.Folder, remote.Offset, LogNames.SnapshotSuffix), remote.Producers.ToSnapshot(), durable: true);

    /// <summary>Replaces all segments by an empty one. The caller holds both locks. Throws if the disk fails.</summary>
    public void Continue(SegmentedLog log, RemoteBase remote)
    {
        // Without this file, an opening takes the epochs from the manifest and the batches, whichever of the two logs it finds.
        Services.Storage.DeleteFile(Path.Combine(log.Folder, LogNames.LeaderEpochs));
        log.Cleaned.TruncateTo(0);
        var isTruncation = remote.Offset < log.NextOffset;
        log.Epochs.Load(remote.Manifest.Epochs.Where(entry => entry.StartOffset < remote.Offset));
        log.Epochs.RaiseStart(Log.StartOffset);
        Log.ContinueAt(log, remote.Offset, remote.Producers);

        // Until here, the old segments needed the old manifest.
        if (isTruncation)
        {
            Use(log, Store(log, remote.Manifest.Before(remote.Offset)));
        }
    }

    /// <summary>
    /// Stores a manifest that agrees with the log, and then deletes the local segments before an offset. Does nothing if the log has changed in another way than by appends
    /// since the view. Throws <see cref="IOException"/>.
    /// </summary>
    public void Keep(ReplicaView view, RemoteManifest manifest, long localStart)
    {
        // Truncations and other deletions need the flush lock too. Appends continue while the files are written.
        lock (Log.FlushGate)
        {
            if (Log.Current is not { } log || !Log.IsUsable || Log.Truncations != view.Truncations || log.LocalStart != view.LocalStart)
            {
                return;
            }

            lock (Log.Gate)
            {
                log.EnsureFolder();
            }

            var history = Store(log, manifest.Before(localStart));
            var count = Array.FindIndex(log.Segments, segment => segment.BaseOffset == localStart);
            if (count > 0)
            {
                Partition.Journaling.SyncJournaled(log.Segments.AsSpan(0, count));
                StoreProducersAt(log, localStart);
            }

            lock (Log.Gate)
            {
                if (!IsCurrent(manifest))
                {
                    return;
                }

                Use(log, history);
                if (count <= 0)
                {
                    return;
                }

                Log.DeleteOldest(log, count, Topic.Settings, Services.WallMs, areUploaded: true);
            }

            Services.Storage.SyncDirectory(log.Folder);
            Partition.Transactions.StoreAborted();
        }
    }

    /// <summary>Whether the log still has the records that <see cref="CopyLocalRecords"/> has copied.</summary>
    public bool AwaitsTruncation
    {
        get
        {
            lock (Log.Gate)
            {
                return _copied?.Truncations == Log.Truncations;
            }
        }
    }

    /// <summary>
    /// Before a truncation that no fork precedes: copies the local records to a folder, once. Returns false if the log has changed since
    /// the view. Throws <see cref="IOException"/>.
    /// </summary>
    public bool CopyLocalRecords(ReplicaView view)
    {
        lock (Log.FlushGate)
        {
            lock (Log.Gate)
            {
                var state = (view.Truncations, view.End);
                if (Log.Current is not { } log || !Log.IsUsable || (Log.Truncations, log.NextOffset) != state)
                {
                    return false;
                }

                if (log.NextOffset > log.LocalStart && _copied != state)
                {
                    var folder = Services.Kept.Keep(log, log.LocalStart, Topic.Settings.IndexIntervalBytes);
                    Services.Options.Logger.LogWarning(
                        "{Partition}: the disk is from before a truncation. Its local records are kept in {Folder}", Name, folder);
                    _copied = state;
                }

                return true;
            }
        }
    }

    /// <summary>Closes the active segment unless it is empty. Throws <see cref="IOException"/>.</summary>
    public void Roll()
    {
        lock (Log.Gate)
        {
            if (Log.IsUsable && Log.Current is { Active.SizeBytes: > 0 } log)
            {
                Log.Roll(log, Topic.Settings, Services.WallMs);
            }
        }
    }

    private BaseRequest TruncationAt(long offset) => new(Replication.AssignedEpoch, offset, EpochBefore: null);

    private bool IsCurrent(RemoteManifest manifest) => manifest.Log.Generation == Topic.Settings.Remote?.Generation;

    private RemoteHistory Store(SegmentedLog log, RemoteManifest manifest)
    {
        var history = RemoteHistory.Write(Services.Storage, log, manifest);
        if (log.History is null)
        {
            // The folder may be new. If a power failure removed it, the broker would take the log for one that it has never had.
            Services.Storage.SyncDirectory(Services.Directory.Path);
        }

        return history;
    }

    /// <summary>The caller holds the lock.</summary>
    private void Use(SegmentedLog log, RemoteHistory history)
    {
        // The broker has started with a file that was damaged or too old.
        if (Log.StartOffset < log.LocalStart && !(log.History?.Manifest?.EndOffset >= log.LocalStart))
        {
            history.RestoreEpochs(log, Log.StartOffset);
        }

        log.History = history;
    }

    /// <summary>Snapshots are not synced otherwise, because the batches before them can replace them. This one will have none before it.</summary>
    private void StoreProducersAt(SegmentedLog log, long offset)
    {
        var path = LogNames.File(log.Folder, offset, LogNames.SnapshotSuffix);
        var producers = Services.Opening.ProducersAt(log, offset, Topic.Settings, Services.WallMs, out var isStored);
        if (!isStored)
        {
            Services.Storage.ReplaceAll(path, producers.ToSnapshot(), durable: true);
            return;
        }

        using var file = Services.Storage.Open(path, create: false);
        file.Sync();
    }
}

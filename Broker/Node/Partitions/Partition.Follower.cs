using Broker.Core.Replication;
using Broker.Node.Storage;
using Microsoft.Extensions.Logging;
using Protocol.Wire;
using Protocol.Wire.Records;

namespace Broker.Node.Partitions;

/// <summary>The follower's part: copies the leader's log. The fetcher for that leader calls this, one call at a time for each partition.</summary>
public sealed partial class Partition
{
    // The leader epoch in which this replica has refused to remove committed records; -1 if it has followed since.
    private volatile int _divergedInEpoch = -1;

    /// <summary>Whether this replica does not follow, because the leader lacks some of its committed records. It may have their only copy.</summary>
    internal bool HasDiverged => _role == ReplicaRole.Follower && _divergedInEpoch == _leaderEpoch;

    /// <summary>The next offset to fetch; null if this broker does not follow, or if its log failed.</summary>
    internal FetchPosition? NextFetch()
    {
        if (OpenOrNull() is not { } log || _role != ReplicaRole.Follower)
        {
            return null;
        }

        // The fetch tells the leader that every record before its offset is on disk. If this broker led until now, its last records may not be.
        if (HasUnsyncedEnd)
        {
            ((IFlushable)this).Flush();
        }

        lock (_gate)
        {
            if (_replica is not { Machine: { Role: ReplicaRole.Follower, Leader: >= 0 } machine } || _failure is not null || _isDeleted)
            {
                return null;
            }

            if (machine.DurableEnd < log.NextOffset)
            {
                // This broker led again for a short time, and the sync did not cover its newest records. The fetcher gets the partition again in its new leader epoch.
                return null;
            }

            var highWatermark = HasReadWaiters ? machine.HighWatermark : long.MaxValue;
            return new FetchPosition(machine.Leader, machine.LeaderEpoch, log.NextOffset, log.Epochs.Latest, _logStartOffset, highWatermark);
        }
    }

    private bool HasUnsyncedEnd
    {
        get
        {
            lock (_gate)
            {
                return _replica is { Machine.DurableEnd: var durableEnd } && durableEnd < _logEndOffset;
            }
        }
    }

    /// <summary>Appends the records that the leader of this epoch sent, at the leader's offsets. Does nothing if this broker follows another leader now.</summary>
    /// <param name="batches">Whole batches from the leader's log; the last one may be incomplete.</param>
    /// <param name="fetchOffset">The offset in the fetch request. The leader has no records between it and the first batch.</param>
    /// <param name="waiter">Called once all records are on disk, unless the outcome is an error.</param>
    internal AppendOutcome AppendFetched(
        ReadOnlyMemory<byte> batches, int leaderEpoch, long fetchOffset, long leaderHighWatermark, long leaderLogStart, ICommitWaiter? waiter = null, int tag = 0)
    {
        if (CheckMirrored(batches.Span, out var newestEpoch) is { } damage)
        {
            return AppendOutcome.Refused(ErrorCode.CorruptMessage, damage);
        }

        if (OpenOrNull() is not { } log)
        {
            return Unavailable();
        }

        AppendOutcome outcome;
        AfterAppend after;
        lock (_gate)
        {
            if (_isDeleted || _failure is not null)
            {
                return Unavailable();
            }

            if (_replica is not { } replica || !replica.Machine.Follows(leaderEpoch))
            {
                return AppendOutcome.Refused(ErrorCode.FencedLeaderEpoch);
            }

            // After the broker that sent these batches had checked the fetch offset, it began to follow a newer leader. Its log may now have other records
            // below the fetch offset, which this log would never get. A mirror's batches have the leader epochs of its source, so they cannot be compared with
            // this cluster's.
            if (newestEpoch > leaderEpoch && Topic.Mirror is null)
            {
                return AppendOutcome.Refused(ErrorCode.FencedLeaderEpoch);
            }

            var refusal = StoreMirrored(log, batches.Span, fetchOffset, out var stored);
            replica.Machine.Heard(leaderEpoch, leaderHighWatermark);
            _divergedInEpoch = -1;
            var waiting = refusal is null ? waiter : null;
            after = stored ? Appended(log, waiting, tag, acksAll: false) : Await(log.NextOffset, waiting, tag, acksAll: false) with { Settled = Settle() };
            RaiseLogStart(Math.Min(leaderLogStart, _committed!.Offset));
            outcome = refusal ?? new AppendOutcome(ErrorCode.None, log.NextOffset, LogStartOffset: _logStartOffset);
        }

        Complete(after);
        return outcome;
    }

    /// <summary>
    /// The log has diverged from the leader's (KIP-595): truncates it to the part that both have. The truncation is durable on return. Returns OFFSET_OUT_OF_RANGE
    /// if committed records would be lost, and KAFKA_STORAGE_ERROR if the disk is full or fails. If it is full, the caller may try again.
    /// </summary>
    internal ErrorCode CutTo(int leaderEpoch, int divergingEpoch, long divergingEnd)
    {
        FailedLog failed;
        lock (_flushing)
        {
            lock (_gate)
            {
                if (_isDeleted || _failure is not null || _log is not { } log || _replica is not { } replica || !replica.Machine.Follows(leaderEpoch))
                {
                    return ErrorCode.None;
                }

                var cut = replica.Machine.CutFor(divergingEpoch, divergingEnd, log.Epochs);
                if (cut < 0)
                {
                    // The fetcher tries again and again.
                    if (_divergedInEpoch != leaderEpoch)
                    {
                        _divergedInEpoch = leaderEpoch;
                        _services.Options.Logger.LogError(
                            "{Partition}: the leader of epoch {Epoch} lacks records that were committed up to offset {HighWatermark}; its log agrees with this one up to " +
                            "{EndOffset}. This replica keeps them and does not follow: {Folder} may be their only copy. To take the leader's log, stop this broker, " +
                            "move that folder out of its data directory, and start it again",
                            Name,
                            leaderEpoch,
                            replica.Machine.HighWatermark,
                            divergingEnd,
                            log.Folder);
                    }

                    return ErrorCode.OffsetOutOfRange;
                }

                try
                {
                    return TruncateTo(log, replica, cut)?.Error ?? ErrorCode.None;
                }
                catch (Exception failure)
                {
                    failed = Fail(failure);
                }
            }
        }

        Report(failed);
        return ErrorCode.KafkaStorageError;
    }

    /// <summary>
    /// The leader has deleted the records that this log needs next: empties this log, which then begins at the leader's log start. Returns KAFKA_STORAGE_ERROR if
    /// the disk is full or fails. If it is full, the caller may try again.
    /// </summary>
    internal ErrorCode RestartAtLeaderStart(int leaderEpoch, long leaderLogStart)
    {
        FailedLog failed;
        lock (_flushing)
        {
            lock (_gate)
            {
                if (_isDeleted || _failure is not null || _log is not { } log || _replica is not { } replica || !replica.Machine.Follows(leaderEpoch) ||
                    leaderLogStart <= log.NextOffset)
                {
                    return ErrorCode.None;
                }

                if (RefuseFolder(log) is { } refused)
                {
                    return refused.Error;
                }

                try
                {
                    Restart(log, leaderLogStart);
                    return ErrorCode.None;
                }
                catch (Exception failure)
                {
                    failed = Fail(failure);
                }
            }
        }

        Report(failed);
        return ErrorCode.KafkaStorageError;
    }

    /// <summary>
    /// Removes the batch that has an offset, and all batches after it. Durable on return. First writes everything that needs space on the disk. If the disk refuses
    /// that, returns the refusal: the log still has all records, and the caller may try again. Throws if the disk fails later. The caller holds both locks.
    /// </summary>
    /// <param name="replica">Null if this broker has the only replica.</param>
    private AppendOutcome? TruncateTo(SegmentedLog log, ReplicaState? replica, long offset)
    {
        try
        {
            offset = Math.Min(offset, log.EndAt(offset, Topic.Settings.IndexIntervalBytes).Offset);
            if (Topic.Mirror is not null)
            {
                NoteRemovedEpochs(log, offset);
            }

            // If the truncation comes later or never, the next checkpoint writes the recovery point and the epochs again.
            (_checkpointedEnd, _epochsChanged) = (Math.Min(_checkpointedEnd, offset), true);
            _services.Directory.LowerCheckpoints(Name, offset);
            LogOpening.PrepareTruncation(log, offset);
        }
        catch (IOException refused)
        {
            // The next try writes new files. It never repeats a sync that has failed.
            return RefusedByDisk(refused);
        }

        LowerLogStart(offset);
        var before = log.NextOffset;
        if (offset < log.Segments[0].BaseOffset)
        {
            replica?.Machine.Truncated(offset);
            Restart(log, offset);
        }
        else
        {
            var opened = _services.Opening.Truncate(log, offset, _logStartOffset, Topic.Settings, _services.WallMs);

            // If compaction had removed the records before the offset, the log ends before it.
            _services.Directory.LowerCheckpoints(Name, log.NextOffset);
            LowerLogStart(log.NextOffset);
            _producers = opened.Producers;
            _snapshots = opened.SnapshotOffset >= 0 ? new ProducerSnapshots(_services.Storage, log.Folder, opened.SnapshotOffset) : null;
            _epochsChanged |= opened.EpochsChanged;
            Volatile.Write(ref _logEndOffset, log.NextOffset);
            _checkpointedEnd = Math.Min(_checkpointedEnd, log.NextOffset);
            replica?.Machine.Truncated(log.NextOffset);
            _committed = replica is null ? log.End() : log.EndAt(replica.Machine.HighWatermark, Topic.Settings.IndexIntervalBytes);
            replica?.Replace(log.End());
        }

        _services.Options.Logger.LogInformation("{Partition} was truncated from {Before} to {Offset}: the log that it follows differs there", Name, before, log.NextOffset);

        // The disk accepts writes again.
        _isRefused = false;
        _services.Refusals.OnTaken();
        return null;
    }

    /// <summary>
    /// Lowers the log start offset to the new log end if the truncation reaches below it. Otherwise the next records would be appended below the log start, where
    /// consumers cannot read them. The caller holds both locks.
    /// </summary>
    private void LowerLogStart(long logEnd) => Volatile.Write(ref _logStartOffset, Math.Min(_logStartOffset, logEnd));

    /// <summary>Creates the log's folder if there is none. Returns the refusal if the disk is full. The caller holds the lock.</summary>
    private AppendOutcome? RefuseFolder(SegmentedLog log)
    {
        try
        {
            log.EnsureFolder();
            return null;
        }
        catch (IOException refused)
        {
            return RefusedByDisk(refused);
        }
    }

    /// <summary>Removes all records, and lets the log begin at another offset. The caller holds both locks. Throws if the disk fails.</summary>
    private void Restart(SegmentedLog log, long offset)
    {
        // Deletes the producer snapshots too. If the log begins at a lower offset now, the broker would load them at its next start.
        foreach (var file in _services.Storage.ListFiles(log.Folder).Where(static file => LogNames.TryParse(file.Name, LogNames.SnapshotSuffix, out _)))
        {
            _services.Storage.DeleteFile(Path.Combine(log.Folder, file.Name));
        }

        // An empty first segment has been deleted already, and the new segment may have its name.
        var nowMs = _services.WallMs;
        foreach (var segment in log.RestartAt(offset, nowMs).Where(static segment => segment.File.Path.EndsWith(LogNames.DeletedSuffix, StringComparison.Ordinal)))
        {
            _services.Directory.Deletions.Add(segment.File.Path, isFolder: false, nowMs + (long)Topic.Settings.FileDeleteDelay.TotalMilliseconds);
        }

        (_producers, _snapshots) = (null, null);
        Volatile.Write(ref _logEndOffset, offset);
        _committed = log.End();
        RaiseLogStart(offset);
        _epochsChanged = true;
        _checkpointedEnd = -1;
        if (_replica is { } replica)
        {
            replica.Machine.Restarted(offset);
            replica.Replace(_committed);
        }
    }
}

/// <summary>A follower's next fetch from its leader.</summary>
/// <param name="Offset">The follower's log end.</param>
/// <param name="LastEpoch">The epoch of the follower's last record; -1 for an empty log.</param>
/// <param name="HighWatermark">
/// The follower's high watermark if consumers wait here: then the leader responds as soon as it has a higher one (KIP-1166). long.MaxValue if no consumer waits.
/// </param>
internal readonly record struct FetchPosition(int Leader, int LeaderEpoch, long Offset, int LastEpoch, long LogStartOffset, long HighWatermark);

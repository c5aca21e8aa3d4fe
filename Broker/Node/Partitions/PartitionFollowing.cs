using Broker.Core.Replication;
using Broker.Node.Storage;
using Microsoft.Extensions.Logging;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;

namespace Broker.Node.Partitions;

/// <summary>The follower's part: copies the leader's log. The fetcher for that leader calls this, one call at a time for each partition.</summary>
internal sealed class PartitionFollowing(Partition partition) : PartitionPart(partition)
{
    // The leader epoch in which this replica has refused to remove committed records; -1 if it has followed since.
    private volatile int _divergedInEpoch = -1;

    // What was copied last. A truncation that is refused and repeated needs no second copy.
    private (int Epoch, long From, long To) _kept;

    // While the replica has diverged: the offset from which the leader lacks its records.
    private long _divergedFrom;

    /// <summary>Whether this replica does not follow, because the leader lacks some of its committed records. It may have their only copy.</summary>
    public bool HasDiverged => Replication.Role == ReplicaRole.Follower && _divergedInEpoch == Replication.AssignedEpoch;

    private bool HasUnsyncedEnd
    {
        get
        {
            lock (Log.Gate)
            {
                return Replication.State is { Machine.DurableEnd: var durableEnd } && durableEnd < Log.EndOffset;
            }
        }
    }

    /// <summary>The next offset to fetch; null if this broker does not follow, or if its log failed.</summary>
    public FetchPosition? NextFetch()
    {
        if (Partition.OpenOrNull() is not { } log || Replication.Role != ReplicaRole.Follower)
        {
            return null;
        }

        // The fetch tells the leader that every record before its offset is on disk. If this broker led until now, its last records may not be.
        if (HasUnsyncedEnd)
        {
            Partition.Flusher.Flush();
        }

        lock (Log.Gate)
        {
            if (Replication.State is not { Machine: { Role: ReplicaRole.Follower, Leader: >= 0 } machine } || !Log.IsUsable)
            {
                return null;
            }

            if (machine.DurableEnd < log.NextOffset)
            {
                // This broker led again for a short time, and the sync did not cover its newest records. The fetcher gets the partition again in its new leader epoch.
                return null;
            }

            var highWatermark = Services.Options.AreFollowersRead || Partition.HasReadWaiters ? machine.HighWatermark : long.MaxValue;
            return new FetchPosition(machine.Leader, machine.LeaderEpoch, log.NextOffset, log.Epochs.Latest, Log.StartOffset, highWatermark);
        }
    }

    /// <summary>
    /// Does what the leader's answer to a fetch asks for: appends, truncates, or continues at a later offset. After an error, the caller
    /// pauses and fetches again. After the last partition of a response, it must call <see cref="WriteJournal"/>.
    /// </summary>
    /// <param name="callsWaiter">Whether the waiter is called, once all records are on disk.</param>
    public ErrorCode Take(in FetchPosition asked, FetchResponse.FetchableTopicResponse.PartitionData answer, ICommitWaiter? waiter, out bool callsWaiter)
    {
        var (error, diverging) = ((ErrorCode)answer.ErrorCode, answer.DivergingEpoch);
        var appends = error == ErrorCode.None && diverging.EndOffset < 0;
        error = error switch
        {
            ErrorCode.OffsetOutOfRange when answer.LogStartOffset > asked.Offset => RestartAtLeaderStart(asked.LeaderEpoch, answer.LogStartOffset),
            ErrorCode.OffsetMovedToTieredStorage => Partition.History.SkipTo(new(asked.LeaderEpoch, diverging.EndOffset, diverging.Epoch)),
            ErrorCode.None when appends => AppendFetched(answer.Records.Memory, asked.LeaderEpoch, asked.Offset, answer.HighWatermark, answer.LogStartOffset, waiter).Error,
            ErrorCode.None => CutTo(asked.LeaderEpoch, diverging.Epoch, diverging.EndOffset),
            _ => error,
        };
        callsWaiter = appends && error == ErrorCode.None;
        return error;
    }

    /// <summary>Commits the small appends of all partitions with one sync, on this thread if no other one writes the journal.</summary>
    public void WriteJournal() => Services.Journal.Queue.FlushWaiting();

    /// <summary>
    /// Appends the records that the leader of this epoch sent, at the leader's offsets. Does nothing if this broker follows another leader
    /// now. A small append waits for <see cref="WriteJournal"/>.
    /// </summary>
    /// <param name="batches">Whole batches from the leader's log; the last one may be incomplete.</param>
    /// <param name="fetchOffset">The offset in the fetch request. The leader has no records between it and the first batch.</param>
    /// <param name="waiter">Called once all records are on disk, unless the outcome is an error.</param>
    public AppendOutcome AppendFetched(
        ReadOnlyMemory<byte> batches, int leaderEpoch, long fetchOffset, long leaderHighWatermark, long leaderLogStart, ICommitWaiter? waiter = null, int tag = 0)
    {
        if (CopyRules.Check(batches.Span, out var newestEpoch) is { } damage)
        {
            return AppendOutcome.Refused(ErrorCode.CorruptMessage, damage);
        }

        if (Partition.OpenOrNull() is not { } log)
        {
            return Partition.Unavailable();
        }

        // The log was emptied, and begins at the leader's log start. If that is within a batch, the log must begin where the batch does.
        if (log.SizeBytes == 0 && !batches.IsEmpty && new RecordBatchHeader(batches.Span) is { BaseOffset: var first, NextOffset: var next } && first < fetchOffset && fetchOffset < next
            && Restart(leaderEpoch, first, emptied => emptied is { SizeBytes: 0 } && emptied.NextOffset == fetchOffset) is not ErrorCode.None and var error)
        {
            return AppendOutcome.Refused(error);
        }

        AppendOutcome outcome;
        AfterAppend after;
        lock (Log.Gate)
        {
            if (!Log.IsUsable)
            {
                return Partition.Unavailable();
            }

            if (Replication.State is not { } replica || !replica.Machine.Follows(leaderEpoch))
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

            var refusal = Partition.Copier.Store(log, batches.Span, fetchOffset, out var stored);
            replica.Machine.Heard(leaderEpoch, leaderHighWatermark);
            _divergedInEpoch = -1;
            var waiting = refusal is null ? waiter : null;
            after = stored ? Commits.Appended(log, waiting, tag, acksAll: false) : Commits.Await(log.NextOffset, waiting, tag, acksAll: false) with { Settled = Commits.Settle() };
            Log.RaiseStart(Math.Min(leaderLogStart, Commits.End.Offset));
            outcome = refusal ?? new AppendOutcome(ErrorCode.None, log.NextOffset, LogStartOffset: Log.StartOffset);
        }

        if (after.MustEnqueue)
        {
            Partition.Flusher.Enqueue(startsRound: false);
        }

        Commits.Complete(after with { MustEnqueue = false });
        return outcome;
    }

    /// <summary>
    /// The log has diverged from the leader's (KIP-595): truncates it to the part that both have. The truncation is durable on return. Returns OFFSET_OUT_OF_RANGE
    /// if committed records would be lost, and KAFKA_STORAGE_ERROR if the disk is full or fails. If it is full, the caller may try again.
    /// </summary>
    public ErrorCode CutTo(int leaderEpoch, int divergingEpoch, long divergingEnd)
    {
        FailedLog failed;
        lock (Log.FlushGate)
        {
            lock (Log.Gate)
            {
                if (!Log.IsUsable || Log.Current is not { } log || Replication.State is not { } replica || !replica.Machine.Follows(leaderEpoch))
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
                        var (_, ownEnd) = log.Epochs.EndOf(divergingEpoch, current: -1, log.NextOffset);
                        _divergedFrom = Math.Max(0, Math.Min(ownEnd, divergingEnd));
                        Services.Options.Logger.LogError(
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
                    var refusal = KeepAcknowledged(log, replica.Machine, cut) ?? Partition.Copier.TruncateTo(log, replica, cut);
                    return refusal?.Error ?? ErrorCode.None;
                }
                catch (Exception failure)
                {
                    failed = Commits.Fail(failure);
                }
            }
        }

        Commits.Report(failed);
        return ErrorCode.KafkaStorageError;
    }

    /// <summary>
    /// The leader has deleted the records that this log needs next: empties this log, which then begins at the leader's log start. Returns KAFKA_STORAGE_ERROR if
    /// the disk is full or fails. If it is full, the caller may try again.
    /// </summary>
    public ErrorCode RestartAtLeaderStart(int leaderEpoch, long leaderLogStart) => Restart(leaderEpoch, leaderLogStart, log => leaderLogStart > log.NextOffset);

    /// <summary>Call it before a reassignment deletes the replica, which may have the only copy of committed records.</summary>
    public void KeepDiverged()
    {
        if (_divergedInEpoch < 0)
        {
            return;
        }

        lock (Log.FlushGate)
        {
            lock (Log.Gate)
            {
                if (Log.IsUsable && Log.Current is { } log && Replication.State is { } replica)
                {
                    KeepAcknowledged(log, replica.Machine, _divergedFrom);
                }
            }
        }
    }

    /// <summary>
    /// Copies the records from an offset on, if they may have been acknowledged. After a crash, the high watermark alone does not show
    /// that, because it is stored only now and then. Returns the disk's refusal. The caller holds both locks.
    /// </summary>
    private AppendOutcome? KeepAcknowledged(SegmentedLog log, PartitionReplica replica, long offset)
    {
        // Before the leader of a mirror removes committed records, the region keeps them as a fork. That has only the leader's records.
        var losesCommitted = offset < replica.HighWatermark && (Topic.Mirror is null || _divergedInEpoch >= 0);
        var mayBeAcknowledged = losesCommitted || Replication.Assignment is { IsUnconfirmed: true };
        var range = (log.Epochs.Latest, offset, log.NextOffset);
        if (!mayBeAcknowledged || offset >= log.NextOffset || _kept == range)
        {
            return null;
        }

        try
        {
            var folder = Services.Kept.Keep(log, offset, Topic.Settings.IndexIntervalBytes);
            Services.Options.Logger.LogWarning(
                "{Partition}: the leader lacks the records from offset {Offset} on. They are kept in {Folder}", Name, offset, folder);
            _kept = range;
            return null;
        }
        catch (IOException refused)
        {
            return Partition.Flusher.RefusedByDisk(refused);
        }
    }

    /// <param name="isNeeded">Checked under the lock.</param>
    private ErrorCode Restart(int leaderEpoch, long offset, Func<SegmentedLog, bool> isNeeded)
    {
        FailedLog failed;
        lock (Log.FlushGate)
        {
            lock (Log.Gate)
            {
                if (!Log.IsUsable || Log.Current is not { } log || Replication.State is not { } replica || !replica.Machine.Follows(leaderEpoch) || !isNeeded(log))
                {
                    return ErrorCode.None;
                }

                if (Partition.Copier.RefuseFolder(log) is { } refused)
                {
                    return refused.Error;
                }

                try
                {
                    Services.Directory.LowerCheckpoints(Name, offset);
                    Log.LowerStart(offset);
                    Partition.Copier.Restart(log, offset);
                    return ErrorCode.None;
                }
                catch (Exception failure)
                {
                    failed = Commits.Fail(failure);
                }
            }
        }

        Commits.Report(failed);
        return ErrorCode.KafkaStorageError;
    }
}

/// <summary>A follower's next fetch from its leader.</summary>
/// <param name="Offset">The follower's log end.</param>
/// <param name="LastEpoch">The epoch of the follower's last record; -1 for an empty log.</param>
/// <param name="HighWatermark">
/// The follower's high watermark if consumers wait here: then the leader responds as soon as it has a higher one (KIP-1166). long.MaxValue if no consumer waits.
/// </param>
internal readonly record struct FetchPosition(int Leader, int LeaderEpoch, long Offset, int LastEpoch, long LogStartOffset, long HighWatermark);

using Broker.Core.Replication;
using Broker.Node.Storage;
using Protocol.Wire;

namespace Broker.Node.Partitions;

/// <summary>
/// The leader of a mirror, which has the same batches at the same offsets as its source.
/// <para>
/// A mirror with several replicas removes committed records that its home does not have in this way. In a new leader epoch, the leader hides these records from its
/// followers, which therefore truncate their logs. The leader truncates its own log last. So it has the records as long as any replica has them, and an
/// interrupted removal can be repeated.
/// </para>
/// </summary>
internal sealed class PartitionMirror(Partition partition) : PartitionPart(partition)
{
    private const int MaxRemovedEpochs = 64;

    /// <summary>Where the log will end; null if no removal is under way. Guarded by the lock.</summary>
    private LogEnd? _cut;

    private int _consumerPauses;

    /// <summary>The newest leader epochs of which a mirror has removed all records since the broker started, each with the offset at which its log ended then.</summary>
    private volatile EpochStart[] _removedEpochs = [];

    /// <summary>Whether consumers get a retriable error instead of records, offsets and the ends of leader epochs.</summary>
    public bool AreConsumersPaused => Volatile.Read(ref _consumerPauses) > 0;

    /// <summary>
    /// Appends a source's committed batches at their own offsets and leader epochs (see <see cref="Protocol.Wire.Messages.MirrorAppendRequest"/> for what is refused).
    /// Each batch's CRC is checked. The waiter is called once all is committed, unless the outcome is an error. On success BaseOffset is the log end offset.
    /// </summary>
    /// <param name="batches">Whole batches as in the source's log.</param>
    /// <param name="sourceLogStartOffset">The source has no records below this offset, so the mirror may delete its own, and an empty mirror may begin here.</param>
    /// <param name="completeFrom">
    /// From this offset on, the batches are everything that the source has, so gaps between them are not missing records; -1: nowhere.
    /// </param>
    public AppendOutcome AppendMirrored(
        ReadOnlyMemory<byte> batches, long fencingEpoch, long sourceLogStartOffset, ICommitWaiter? waiter = null, int tag = 0, long completeFrom = -1)
    {
        if (CopyRules.Check(batches.Span, out _) is { } damage)
        {
            return AppendOutcome.Refused(ErrorCode.CorruptMessage, damage);
        }

        if (Partition.OpenOrNull() is not { } log)
        {
            return Partition.Unavailable();
        }

        if (NeedsRestart(log, batches.Span, sourceLogStartOffset, completeFrom, fencingEpoch)
            && RestartAt(log, batches.Span, fencingEpoch, sourceLogStartOffset, completeFrom) is { } refused)
        {
            return refused;
        }

        AppendOutcome outcome;
        AfterAppend after;
        lock (Log.Gate)
        {
            if (RefuseMirrored(fencingEpoch) is { } fenced)
            {
                return fenced;
            }

            // Batches that were written before an error stay in the log and become readable, because the source has them too.
            var refusal = Partition.Copier.Store(log, batches.Span, completeFrom, out var stored);
            var waiting = refusal is null ? waiter : null;
            after = stored ? Commits.Appended(log, waiting, tag) : Commits.Await(log.NextOffset, waiting, tag);
            if (refusal is null)
            {
                Log.RaiseStart(Math.Min(sourceLogStartOffset, Commits.End.Offset));
            }

            outcome = refusal ?? new AppendOutcome(ErrorCode.None, log.NextOffset, LogStartOffset: Log.StartOffset);
        }

        Commits.Complete(after);
        return outcome;
    }

    /// <summary>
    /// Removes this mirror's records from an offset on, because the home's log has other records there. The removal is durable on return. Call this only for
    /// records that are kept elsewhere: they may be committed. Returns null on success, also if there is nothing to remove. Refused if other brokers have replicas:
    /// see <see cref="BeginCut"/>.
    /// </summary>
    public AppendOutcome? CutMirror(long offset, long fencingEpoch)
    {
        if (Partition.OpenOrNull() is not { } log)
        {
            return Partition.Unavailable();
        }

        FailedLog failed;
        lock (Log.FlushGate)
        {
            lock (Log.Gate)
            {
                if (RefuseMirrored(fencingEpoch) is { } refused)
                {
                    return refused;
                }

                if (log.NextOffset <= offset)
                {
                    return null;
                }

                if (Replication.State is not null)
                {
                    return AppendOutcome.Refused(ErrorCode.OperationNotAttempted, $"{Name} has other replicas, which have to remove the records first.");
                }

                try
                {
                    return Partition.Copier.TruncateTo(log, replica: null, offset);
                }
                catch (Exception failure)
                {
                    failed = Commits.Fail(failure);
                }
            }
        }

        Commits.Report(failed);
        return Log.Failed();
    }

    /// <summary>Lets consumers wait until <see cref="ResumeConsumers"/> was called as often as this.</summary>
    public void PauseConsumers() => Interlocked.Increment(ref _consumerPauses);

    /// <summary>Ends a pause, and has waiting fetches check their positions again.</summary>
    public void ResumeConsumers()
    {
        Interlocked.Decrement(ref _consumerPauses);
        Commits.ReadWaiters.CallAll();
    }

    /// <summary>
    /// Begins to remove the records from an offset on. Next, the controller must make this broker the only member of the ISR, in a new leader epoch. Then
    /// <see cref="TryCut"/> ends the removal. Call <see cref="EndCut"/> in any case. Returns the refusal; null if there is none.
    /// </summary>
    public AppendOutcome? BeginCut(long offset, long fencingEpoch)
    {
        if (Partition.OpenOrNull() is not { } log)
        {
            return Partition.Unavailable();
        }

        lock (Log.Gate)
        {
            if (RefuseMirrored(fencingEpoch) is { } refused)
            {
                return refused;
            }

            try
            {
                // All of the log may lie above the offset.
                var end = log.EndAt(offset, Topic.Settings.IndexIntervalBytes);
                _cut = end with { Offset = Math.Min(end.Offset, offset) };
                return null;
            }
            catch (IOException failure)
            {
                return AppendOutcome.Refused(ErrorCode.KafkaStorageError, $"{Name} could not be read: {failure.Message}");
            }
        }
    }

    /// <summary>
    /// Removes the records from this log if no follower has them any more. The removal is durable on return. Returns false if it is too early.
    /// </summary>
    /// <param name="refused">Why the records cannot be removed; null if they were removed, or if it is too early.</param>
    public bool TryCut(long fencingEpoch, out AppendOutcome? refused)
    {
        FailedLog failed;
        lock (Log.FlushGate)
        {
            lock (Log.Gate)
            {
                refused = RefuseMirrored(fencingEpoch);
                if (refused is not null)
                {
                    return true;
                }

                if (_cut is not { } cut || Log.Current is not { } log || Replication.State is not { } replica)
                {
                    refused = AppendOutcome.Refused(ErrorCode.RequestTimedOut, $"Another request has ended the removal of records from {Name}.");
                    return true;
                }

                if (!Partition.History.CanTruncateAt(cut.Offset) || replica.End != cut || !replica.Machine.MayRemove(cut.Offset))
                {
                    return false;
                }

                try
                {
                    refused = Partition.Copier.TruncateTo(log, replica, cut.Offset);
                    _cut = refused is null ? null : cut;
                    return true;
                }
                catch (Exception failure)
                {
                    failed = Commits.Fail(failure);
                }
            }
        }

        Commits.Report(failed);
        refused = Log.Failed();
        return true;
    }

    /// <summary>If the records were not removed, followers may read them again.</summary>
    public void EndCut()
    {
        lock (Log.Gate)
        {
            if (_cut is null || Log.Current is not { } log)
            {
                return;
            }

            _cut = null;
            Replication.State?.LimitFollowers(log.End());
        }

        Replication.State?.FollowerWaiters.CallAll();
    }

    /// <summary>Call this before a mirror's log is truncated. The caller holds the lock.</summary>
    public void NoteRemovedEpochs(SegmentedLog log, long offset) => _removedEpochs =
        [.. _removedEpochs.Concat(log.Epochs.Entries.Where(entry => entry.StartOffset >= offset).Select(entry => entry with { StartOffset = offset })).TakeLast(MaxRemovedEpochs)];

    /// <summary>
    /// The records that replace removed ones may have a lower leader epoch: they are from an earlier home, or the removed ones from an old disk. Then that epoch ends after the
    /// offset to which a consumer of the removed records has to go back.
    /// </summary>
    /// <param name="found">What the log's own epochs say about the end of <paramref name="epoch"/>.</param>
    public (int Epoch, long EndOffset) BeforeRemoved(SegmentedLog log, int epoch, (int Epoch, long EndOffset) found)
    {
        foreach (var removed in _removedEpochs)
        {
            if (removed.Epoch == epoch && found.Epoch < epoch && removed.StartOffset < found.EndOffset)
            {
                found = (log.Epochs.At(removed.StartOffset - 1) is >= 0 and var before ? before : found.Epoch, removed.StartOffset);
            }
        }

        return found;
    }

    /// <summary>
    /// Hides the records from the followers if the new leader epoch is the one in which they are removed. The caller holds the lock, and raises the leader epoch
    /// after this.
    /// </summary>
    public void LimitFollowers(in ReplicaAssignment assignment)
    {
        if (_cut is { } cut && assignment.LeaderEpoch > Replication.AssignedEpoch && assignment is { IsRecovering: true, InSync.Count: 1 })
        {
            Replication.State?.LimitFollowers(cut);
        }
    }

    private AppendOutcome? RefuseMirrored(long fencingEpoch)
    {
        if (Log.IsDeleted)
        {
            return PartitionLog.Deleted;
        }

        if (Log.Failure is not null)
        {
            return Log.Failed();
        }

        if (Replication.Role != ReplicaRole.Leader)
        {
            return AppendOutcome.Refused(ErrorCode.NotLeaderOrFollower);
        }

        if (Topic.Mirror is not { } mirror)
        {
            return AppendOutcome.Refused(ErrorCode.InvalidTopicException, $"Topic {Topic.Name} is not a mirror.");
        }

        return fencingEpoch < mirror.FencingEpoch
            ? AppendOutcome.Refused(ErrorCode.FencedLeaderEpoch, $"The mirror is fenced at epoch {mirror.FencingEpoch}; the append has {fencingEpoch}.")
            : null;
    }

    /// <summary>Whether the source has deleted the records that this mirror needs next. Then the mirror must be emptied.</summary>
    private bool NeedsRestart(SegmentedLog log, ReadOnlySpan<byte> batches, long sourceLogStart, long completeFrom, long fencingEpoch)
    {
        lock (Log.Gate)
        {
            return RefuseMirrored(fencingEpoch) is null && CopyRules.RestartOffset(batches, log.NextOffset, sourceLogStart, completeFrom) >= 0;
        }
    }

    /// <summary>Empties the mirror, which then begins at the source's log start. Returns the refusal if the disk is full; then the caller may try again.</summary>
    private AppendOutcome? RestartAt(SegmentedLog log, ReadOnlySpan<byte> batches, long fencingEpoch, long sourceLogStart, long completeFrom)
    {
        CommitWait[]? waits;
        FailedLog? failed = null;
        lock (Log.FlushGate)
        {
            lock (Log.Gate)
            {
                if (RefuseMirrored(fencingEpoch) is not null || CopyRules.RestartOffset(batches, log.NextOffset, sourceLogStart, completeFrom) is not (>= 0 and var offset))
                {
                    return null;
                }

                if (Partition.Copier.RefuseFolder(log) is { } refused)
                {
                    return refused;
                }

                try
                {
                    Partition.Copier.Restart(log, offset);
                }
                catch (Exception failure)
                {
                    failed = Commits.Fail(failure);
                }

                // These waited for the commit of records that were deleted now. The source had committed and deleted them, so this is a success.
                waits = failed is null ? Commits.TakeCommitWaits() : null;
            }
        }

        if (failed is not null)
        {
            Commits.Report(failed);
            return Log.Failed();
        }

        CommitWaiters.Complete(waits, ErrorCode.None, Services.Options.Logger);
        Commits.ReadWaiters.CallAll();
        return null;
    }
}

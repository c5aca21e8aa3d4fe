using Broker.Core.Replication;
using Broker.Node.Storage;
using Protocol.Wire;

namespace Broker.Node.Partitions;

/// <summary>
/// How a mirror with several replicas removes committed records that its home does not have. In a new leader epoch, the leader hides these records from its
/// followers, which therefore truncate their logs. The leader truncates its own log last. So it has the records as long as any replica has them, and an
/// interrupted removal can be repeated.
/// </summary>
public sealed partial class Partition
{
    private const int MaxRemovedEpochs = 64;

    /// <summary>Where the log will end; null if no removal is under way. Guarded by the lock.</summary>
    private LogEnd? _cut;

    private int _consumerPauses;

    /// <summary>The newest leader epochs of which a mirror has removed all records since the broker started, each with the offset at which its log ended then.</summary>
    private volatile EpochStart[] _removedEpochs = [];

    /// <summary>Whether consumers get a retriable error instead of records, offsets and the ends of leader epochs.</summary>
    internal bool AreConsumersPaused => Volatile.Read(ref _consumerPauses) > 0;

    /// <summary>Where the log begins and ends for followers.</summary>
    internal (long Start, long End) FollowersRange =>
        OpenOrNull() is not null && _replica is { End.Offset: var end } ? (Math.Min(LogStartOffset, end), end) : (0, 0);

    /// <summary>The high watermark that followers get. It is lower than this broker's while records are hidden from them.</summary>
    internal long FollowersHighWatermark => Math.Min(HighWatermark, _replica?.End.Offset ?? long.MaxValue);

    /// <summary>Lets consumers wait until <see cref="ResumeConsumers"/> was called as often as this.</summary>
    internal void PauseConsumers() => Interlocked.Increment(ref _consumerPauses);

    /// <summary>Ends a pause, and has waiting fetches check their positions again.</summary>
    internal void ResumeConsumers()
    {
        Interlocked.Decrement(ref _consumerPauses);
        _readWaiters.CallAll();
    }

    /// <summary>
    /// Begins to remove the records from an offset on. Next, the controller must make this broker the only member of the ISR, in a new leader epoch. Then
    /// <see cref="TryCut"/> ends the removal. Call <see cref="EndCut"/> in any case. Returns the refusal; null if there is none.
    /// </summary>
    internal AppendOutcome? BeginCut(long offset, long fencingEpoch)
    {
        if (OpenOrNull() is not { } log)
        {
            return Unavailable();
        }

        lock (_gate)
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
    internal bool TryCut(long fencingEpoch, out AppendOutcome? refused)
    {
        FailedLog failed;
        lock (_flushing)
        {
            lock (_gate)
            {
                refused = RefuseMirrored(fencingEpoch);
                if (refused is not null)
                {
                    return true;
                }

                if (_cut is not { } cut || _log is not { } log || _replica is not { } replica)
                {
                    refused = AppendOutcome.Refused(ErrorCode.RequestTimedOut, $"Another request has ended the removal of records from {Name}.");
                    return true;
                }

                if (replica.End != cut || !replica.Machine.MayRemove(cut.Offset))
                {
                    return false;
                }

                try
                {
                    refused = TruncateTo(log, replica, cut.Offset);
                    _cut = refused is null ? null : cut;
                    return true;
                }
                catch (Exception failure)
                {
                    failed = Fail(failure);
                }
            }
        }

        Report(failed);
        refused = Failed();
        return true;
    }

    /// <summary>If the records were not removed, followers may read them again.</summary>
    internal void EndCut()
    {
        lock (_gate)
        {
            if (_cut is null || _log is not { } log)
            {
                return;
            }

            _cut = null;
            _replica?.LimitFollowers(log.End());
        }

        _replica?.FollowerWaiters.CallAll();
    }

    /// <summary>Call this before a mirror's log is truncated. The caller holds the lock.</summary>
    private void NoteRemovedEpochs(SegmentedLog log, long offset) => _removedEpochs =
        [.. _removedEpochs.Concat(log.Epochs.Entries.Where(entry => entry.StartOffset >= offset).Select(entry => entry with { StartOffset = offset })).TakeLast(MaxRemovedEpochs)];

    /// <summary>
    /// The records that replace removed ones may have a lower leader epoch: they are from an earlier home, or the removed ones from an old disk. Then that epoch ends after the
    /// offset to which a consumer of the removed records has to go back.
    /// </summary>
    /// <param name="found">What the log's own epochs say about the end of <paramref name="epoch"/>.</param>
    private (int Epoch, long EndOffset) BeforeRemoved(SegmentedLog log, int epoch, (int Epoch, long EndOffset) found)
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
    private void LimitFollowers(in ReplicaAssignment assignment)
    {
        if (_cut is { } cut && assignment.LeaderEpoch > _leaderEpoch && assignment is { IsRecovering: true, InSync.Count: 1 })
        {
            _replica?.LimitFollowers(cut);
        }
    }
}

using Broker.Core.Cleaning;
using Broker.Core.Metadata;
using Broker.Node.Cleaning;
using Broker.Node.Storage;

namespace Broker.Node.Partitions;

/// <summary>
/// The compaction of one replica: collects the facts for a <see cref="CleaningPlan"/>, and puts the segments of a <see cref="CleaningPass"/> into the log. Only the
/// cleaner's thread uses this.
/// </summary>
internal sealed class PartitionCleaning(Partition partition) : PartitionPart(partition)
{
    private long _examinedTo;
    private long _abortedForgottenTo;
    private (long Offset, long AtMs)? _toForget;
    private int _truncations;
    private int _swaps;

    /// <summary>
    /// What can be cleaned now; null if the log is not open or not compacted. Closes the active segment if max.compaction.lag.ms requires that. Throws
    /// <see cref="IOException"/>.
    /// </summary>
    /// <param name="limit">See <see cref="BrokerOptions.CleanableEnd"/>.</param>
    public CleaningPlan? Plan(long limit) => Prepare(limit, CleaningBug.None)?.Plan;

    /// <summary>
    /// Runs a pass if one is due. Returns null if none is, or if the log was truncated or deleted meanwhile. Throws <see cref="IOException"/> and
    /// <see cref="InvalidDataException"/>; then the log has lost nothing.
    /// </summary>
    public CleaningResult? Clean(long limit, CleanerBudget budget)
    {
        if (Prepare(limit, budget.Bug) is not ({ IsDue: true } plan, var log, var segments))
        {
            return null;
        }

        var input = new CompactionInput(Topic.Settings, log.Cleaned.Current.FirstDirtyOffset, Services.ExpiryClock.NowMs)
        {
            WallMs = Services.WallMs,
            MayExpire = MayExpire(budget.Bug),
            AbortedForgottenTo = _abortedForgottenTo,
            Producers = Partition.DescribeProducers().Producers,
            Bug = budget.Bug,
        };
        var start = Log.StartOffset;
        try
        {
            var result = new CleaningPass(
                segments, input, budget, offset => new(Services.Storage, Services.OpenFiles, log.Folder, offset), (swap, old) => Replace(log, swap, old)).Run();
            lock (Log.FlushGate)
            {
                ThrowIfChanged(log);
                _examinedTo = result.HasMore ? 0 : plan.End;
                log.Cleaned.Store(result.Checkpoint);
            }

            return result;
        }
        catch (Exception failure) when (failure is IOException or InvalidDataException && Log.Failure is null && (HasChanged(log) || Log.StartOffset != start))
        {
            // The files have changed while they were read. The next pass begins with the present segments.
            return null;
        }
    }

    /// <summary>A replica outside the ISR may have a record, but not yet the tombstone or marker for it. It would never get one that the others have removed.</summary>
    private bool MayExpire(CleaningBug bug) =>
        Replication.Assignment is not { } assignment || assignment.InSync.Count >= assignment.Replicas.Count || bug == CleaningBug.TombstonesExpireOutsideIsr;

    private (CleaningPlan Plan, SegmentedLog Log, Segment[] Segments)? Prepare(long limit, CleaningBug bug)
    {
        if (Log.Current is not { HasFolder: true } log || !Log.IsUsable || Topic.Settings is not { IsCompacted: true } settings
            || Partition.Home.IsUnchecked)
        {
            return null;
        }

        var nowMs = Services.ExpiryClock.NowMs;
        if (!RollIfOverdue(log, settings, nowMs))
        {
            // A record must be on disk before it replaces an older one.
            ((IFlushable)Partition).Flush();
        }

        var stableEnd = Math.Min(limit, Partition.LastStableOffset);
        Segment[] closed;
        CleanerCheckpoint checkpoint;
        lock (Log.Gate)
        {
            closed = [.. log.Segments.SkipLast(1).TakeWhile(static segment => segment.IsSynced)];
            (checkpoint, stableEnd) = (log.Cleaned.Current, Math.Min(stableEnd, Commits.End.Offset));
            if (_truncations != log.Cleaned.Truncations)
            {
                (_truncations, _examinedTo, _abortedForgottenTo, _toForget) = (log.Cleaned.Truncations, 0, 0, null);
            }
        }

        ForgetAborted(checkpoint.FirstDirtyOffset, settings, nowMs);
        var needsTimes = settings.MinCompactionLag > TimeSpan.Zero || settings.MaxCompactionLag is not null;
        var facts = Array.ConvertAll(closed, segment => needsTimes && segment.NextOffset > checkpoint.FirstDirtyOffset
            ? CleaningPass.FactsOf(segment, settings)
            : new SegmentFacts(segment.BaseOffset, segment.NextOffset, segment.SizeBytes, 0, 0));
        var plan = CleaningPlan.Of(facts, settings, checkpoint, bug == CleaningBug.UncommittedRecordsReplace ? limit : stableEnd, _examinedTo, MayExpire(bug), nowMs);
        return (plan, log, closed[..plan.SegmentCount]);
    }

    /// <summary>Returns whether all closed segments are on disk.</summary>
    private bool RollIfOverdue(SegmentedLog log, LogSettings settings, long nowMs)
    {
        lock (Log.Gate)
        {
            if (Log.IsUsable && log.Active is { SizeBytes: > 0 } active
                && CleaningPlan.MustRoll(active.FirstTimestamp >= 0 ? active.FirstTimestamp : active.CreatedMs, settings, nowMs))
            {
                Log.Roll(log, settings, Services.WallMs);
            }

            return log.Segments.SkipLast(1).All(static segment => segment.IsSynced);
        }
    }

    /// <summary>
    /// Removes the aborted transactions whose records are gone from the index. This waits for file.delete.delay.ms: a fetch may have read these records from a replaced
    /// segment, and not have looked at the index yet.
    /// </summary>
    private void ForgetAborted(long cleanedTo, LogSettings settings, long nowMs)
    {
        _toForget ??= cleanedTo > _abortedForgottenTo ? (cleanedTo, nowMs + (long)settings.FileDeleteDelay.TotalMilliseconds) : null;
        if (_toForget is var (offset, atMs) && nowMs >= atMs)
        {
            Partition.ForgetAbortedBefore(offset);
            (_abortedForgottenTo, _toForget) = (offset, null);
        }
    }

    private bool HasChanged(SegmentedLog log) => !Log.IsUsable || log.Cleaned.Truncations != _truncations || !Topic.Settings.IsCompacted;

    private void ThrowIfChanged(SegmentedLog log)
    {
        if (HasChanged(log))
        {
            throw new IOException($"{Name} has changed while it was cleaned");
        }
    }

    private void Replace(SegmentedLog log, SegmentSwap swap, IReadOnlyList<Segment> old)
    {
        FailedLog failed;

        // The flush lock excludes truncations and deletions. Appends and reads continue.
        lock (Log.FlushGate)
        {
            ThrowIfChanged(log);
            if (!log.Segments.Contains(old[0]))
            {
                throw new IOException($"retention has deleted segments of {Name} while they were cleaned");
            }

            Partition.Journaling.CancelEntries(log);
            swap.Commit();
            try
            {
                var cleaned = swap.Complete(old, ++_swaps);
                lock (Log.Gate)
                {
                    Log.ReplaceCleaned(log, old, cleaned);
                }

                return;
            }
            catch (Exception failure)
            {
                failed = Commits.Fail(failure);
            }
        }

        Commits.Report(failed);
        throw new IOException($"the segments of {Name} could not be replaced", failed.Failure);
    }
}

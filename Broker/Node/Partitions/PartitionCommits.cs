using Broker.Core.Replication;
using Broker.Node.Storage;
using Microsoft.Extensions.Logging;
using Protocol.Wire;

namespace Broker.Node.Partitions;

/// <summary>
/// The commit path of a partition: publishes the high watermark, and answers those who wait for it. Batches from producers, leaders and homes all take this path.
/// Methods that run under the lock return the work that is left, and <c>Complete</c> does it without the lock.
/// </summary>
internal sealed class PartitionCommits(Partition partition) : PartitionPart(partition)
{
    private readonly CommitWaiters _commitWaiters = new();
    private volatile LogEnd? _committed;

    /// <summary>Where the committed records end. The log must be open. Needs no lock.</summary>
    public LogEnd End => _committed!;

    /// <summary>The fetches of consumers that wait for more committed records.</summary>
    public ReadWaiters ReadWaiters { get; } = new(partition.Services.Options.Logger);

    /// <summary>Lets readers see another high watermark. It is lower than the last one only after a truncation. The caller holds the lock.</summary>
    public void Publish(LogEnd committed)
    {
        Partition.Transactions.OnPublish(committed.Offset);
        _committed = committed;
    }

    /// <summary>Call this after a batch was written. In flush mode os, it is committed at once; otherwise after the next sync. The caller holds the lock.</summary>
    public AfterAppend Appended(SegmentedLog log, ICommitWaiter? waiter, int tag, bool acksAll = true)
    {
        Log.PublishEnd(log);
        if (Replication.State is { } replica)
        {
            return Appended(replica, log, waiter, tag, acksAll);
        }

        if (!Services.CommitsWhenDurable)
        {
            Publish(log.End());
            return Await(log.NextOffset, waiter, tag) with { IsReadable = true };
        }

        return Await(log.NextOffset, waiter, tag) with { MustEnqueue = Partition.Flusher.WantFlush() };
    }

    /// <summary>
    /// Adds a waiter to the queue. If the offset is committed already, the caller must call the waiter instead, without the lock. The
    /// caller holds the lock.
    /// </summary>
    public AfterAppend Await(long endOffset, ICommitWaiter? waiter, int tag, bool acksAll = true)
    {
        if (waiter is null)
        {
            return default;
        }

        var isLocal = !acksAll && Replication.State is not null;
        if (endOffset <= (isLocal ? Replication.State!.Machine.DurableEnd : End.Offset))
        {
            return new AfterAppend { Waiter = waiter, Tag = tag };
        }

        if (isLocal)
        {
            Replication.State!.SyncWaiters.Add(waiter, tag, Log.EndOffset);
            return default;
        }

        // Waits for the log's end, although a duplicate's original may end below it. So the queue stays in the order of the offsets.
        _commitWaiters.Add(waiter, tag, Log.EndOffset);
        return default;
    }

    /// <summary>Calls the waiter once every record that is in the log now is committed. On success, BaseOffset is the log end offset.</summary>
    public AppendOutcome AwaitCommit(ICommitWaiter waiter, int tag)
    {
        if (Partition.OpenOrNull() is not { } log)
        {
            return Partition.Unavailable();
        }

        AppendOutcome outcome;
        AfterAppend after;
        lock (Log.Gate)
        {
            if (!Log.IsUsable)
            {
                return Partition.Unavailable();
            }

            outcome = new AppendOutcome(ErrorCode.None, log.NextOffset, LogStartOffset: Log.StartOffset);
            after = Await(log.NextOffset, waiter, tag);
        }

        Complete(after);
        return outcome;
    }

    /// <summary>The log is on disk up to an end. The caller holds the lock.</summary>
    public Settled Synced(LogEnd end)
    {
        if (Log.IsDeleted)
        {
            return default;
        }

        if (Replication.State is { } replica)
        {
            replica.Machine.Synced(end.Offset);
            return Settle() with { Synced = replica.SyncWaiters.TakeUpTo(end.Offset) };
        }

        var isReadable = end.Offset > End.Offset;
        if (isReadable)
        {
            Publish(end);
        }

        return new Settled { IsReadable = isReadable, Committed = _commitWaiters.TakeUpTo(End.Offset) };
    }

    /// <summary>
    /// Publishes the newly committed records and collects the waiters to notify. Call it under the lock after every call of <see cref="PartitionReplica"/>.
    /// </summary>
    public Settled Settle()
    {
        if (Replication.State is not { } replica || !Log.IsUsable)
        {
            return default;
        }

        var machine = replica.Machine;
        var settled = new Settled { Ask = machine.TakeIsrChange() };
        if (replica.TakeCommitted() is { } committed && committed.Offset > End.Offset)
        {
            Publish(committed);
            settled = settled with { IsReadable = true, Committed = _commitWaiters.TakeUpTo(committed.Offset) };
        }

        // The consumers of an isolated leader that wait for more records must look for the next leader too.
        return CommitRule.RefusalOfWaiters(machine) is not ErrorCode.None and var error
            ? settled with { Refused = _commitWaiters.TakeAll(), Error = error, IsReadable = settled.IsReadable || machine is { Role: ReplicaRole.Leader, IsIsolated: true } }
            : settled;
    }

    /// <summary>Does what an append leaves to do without the lock.</summary>
    public void Complete(in AfterAppend after)
    {
        if (after.MustEnqueue)
        {
            Partition.Flusher.Enqueue();
        }

        after.Waiter?.OnCommitted(after.Tag, ErrorCode.None);
        after.Grown?.FollowerWaiters.CallAll();
        Complete(after.Settled);
        if (after.IsReadable)
        {
            ReadWaiters.CallAll();
        }
    }

    /// <summary>Notifies the waiters. The caller holds no lock.</summary>
    public void Complete(in Settled settled)
    {
        CommitWaiters.Complete(settled.Synced, ErrorCode.None, Services.Options.Logger);
        CommitWaiters.Complete(settled.Committed, ErrorCode.None, Services.Options.Logger);
        CommitWaiters.Complete(settled.Refused, settled.Error, Services.Options.Logger);
        if (settled.IsReadable)
        {
            ReadWaiters.CallAll();
            if (Replication.State is { HasHighWatermarkWaiter: true } replica)
            {
                replica.HasHighWatermarkWaiter = false;
                replica.FollowerWaiters.CallAll();
            }
        }

        if (settled.Ask is { } change)
        {
            Services.Options.OnIsrChange?.Invoke(Partition, change);
        }
    }

    /// <summary>
    /// Marks the log as failed: from now on, it acknowledges no record. Call this before you release the flush lock, so that no other thread syncs
    /// the log again. Then call <see cref="Report(FailedLog?)"/> without any lock, which answers the waiters. If the log had failed before or is
    /// deleted, there is nothing to report.
    /// </summary>
    public FailedLog Fail(Exception failure)
    {
        lock (Log.Gate)
        {
            if (!Log.IsUsable)
            {
                return default;
            }

            Log.Failure = failure;
            Services.Metrics.CountFailure();
            return new FailedLog(failure, TakeAllWaits());
        }
    }

    /// <summary>All waiters for the disk or for the ISR. The caller holds the lock.</summary>
    public CommitWait[]? TakeAllWaits() =>
        Replication.State?.SyncWaiters.TakeAll() is { } local ? [.. local, .. _commitWaiters.TakeAll() ?? []] : _commitWaiters.TakeAll();

    public void Report(FailedLog? failed)
    {
        if (failed is { Failure: { } failure, Waits: var waits })
        {
            Report(failure);
            CommitWaiters.Complete(waits, ErrorCode.KafkaStorageError, Services.Options.Logger);
            Partition.Rpo.End(ErrorCode.KafkaStorageError);
        }
    }

    public void Report(Exception failure)
    {
        Services.Opening.NoteFailure(Services.Directory.FolderOf(Name));
        Services.Options.Logger.LogError(failure, "The log of {Partition} failed; it takes no more records until the node starts again", Name);
        Services.Options.OnFailure?.Invoke(Name.ToString(), failure);
    }

    /// <summary>All waiters for a commit. The caller holds the lock.</summary>
    public CommitWait[]? TakeCommitWaits() => _commitWaiters.TakeAll();

    /// <summary>Called under the lock after batches were written. Followers may fetch them at once; they are committed when the ISR has them.</summary>
    private AfterAppend Appended(ReplicaState replica, SegmentedLog log, ICommitWaiter? waiter, int tag, bool acksAll)
    {
        replica.Appended(log.End());
        replica.Machine.Appended(log.NextOffset, isDurable: !Services.CommitsWhenDurable);
        var settled = Settle();
        return Await(log.NextOffset, waiter, tag, acksAll) with
        {
            MustEnqueue = Services.CommitsWhenDurable && Partition.Flusher.WantFlush(),
            Grown = replica,
            Settled = settled,
        };
    }
}

/// <summary>The work that an append leaves to do without the lock.</summary>
internal readonly record struct AfterAppend
{
    public ICommitWaiter? Waiter { get; init; }

    public int Tag { get; init; }

    public bool MustEnqueue { get; init; }

    public bool IsReadable { get; init; }

    /// <summary>Set if followers have new records to fetch.</summary>
    public ReplicaState? Grown { get; init; }

    public Settled Settled { get; init; }
}

/// <summary>The work that remains to be done outside the locks.</summary>
internal readonly record struct Settled
{
    /// <summary>Those who waited only for this broker's disk.</summary>
    public CommitWait[]? Synced { get; init; }

    public CommitWait[]? Committed { get; init; }

    public CommitWait[]? Refused { get; init; }

    /// <summary>The error for the refused waiters.</summary>
    public ErrorCode Error { get; init; }

    public bool IsReadable { get; init; }

    public IsrChange? Ask { get; init; }
}

/// <summary>A log's failure, to be reported without locks; no failure: there is nothing to report.</summary>
internal readonly record struct FailedLog(Exception? Failure, CommitWait[]? Waits);

using Broker.Core.Replication;
using Protocol.Wire;

namespace Broker.Node.Partitions;

/// <summary>For topics with rpo.max: producers wait until other regions have their records.</summary>
internal sealed class PartitionRpo(Partition partition) : PartitionPart(partition)
{
    private OtherRegions? _otherRegions;

    /// <summary>Why producers wait longer than usual for other regions, as a message; null if they do not.</summary>
    public string? RpoTrouble => Replication.Role == ReplicaRole.Leader && Topic.Mirror is null ? Volatile.Read(ref _otherRegions)?.Trouble() : null;

    /// <summary>The object with which producers wait for other regions; null if they need not.</summary>
    public OtherRegions? OtherRegionsOrNull()
    {
        // A home that hands the topic over still commits transactions, and may be lost before the new home has their records.
        if (Topic.Settings.Rpo is not { } rpo || Topic.Image is { Mirror: not null, IsHandingOver: false })
        {
            return null;
        }

        Refresh();
        if (Volatile.Read(ref _otherRegions) is { } present)
        {
            return present;
        }

        var made = new OtherRegions(rpo, Replication.AssignedEpoch, Partition.LogEndOffset, Services.Options.Clock, Services.Options.Logger);
        return Interlocked.CompareExchange(ref _otherRegions, made, null) ?? made;
    }

    /// <summary>
    /// For writers other than Produce: appends records, and completes when a producer would get its acknowledgement (rule N10). The
    /// records are appended before this returns. After REQUEST_TIMED_OUT, they may still reach other regions.
    /// </summary>
    /// <param name="append">Appends the records, and has the waiter called when they are committed.</param>
    public async Task<AppendOutcome> AppendAsync(Func<ICommitWaiter, AppendOutcome> append, TimeSpan timeout)
    {
        var (regions, committed, copied) = (OtherRegionsOrNull(), new CommitCompletion(), new CommitCompletion());
        if (regions?.WhyRefused() is { } why)
        {
            return AppendOutcome.Refused(ErrorCode.NotEnoughReplicas, why);
        }

        var outcome = append(committed);
        if (outcome.Error != ErrorCode.None)
        {
            return outcome;
        }

        regions?.Await(Partition.LogEndOffset, copied, tag: 0);
        try
        {
            var both = Task.WhenAll(committed.Task, regions is null ? committed.Task : copied.Task);
            var errors = await both.WaitAsync(timeout, Services.Options.Clock.Provider).ConfigureAwait(false);
            return outcome with { Error = Array.Find(errors, static error => error != ErrorCode.None) };
        }
        catch (TimeoutException)
        {
            // Until the mirrors have caught up, further attempts are refused, and so append no duplicates.
            return AppendOutcome.Refused(ErrorCode.RequestTimedOut, committed.Task.IsCompleted ? regions?.GiveUp() : null);
        }
    }

    /// <summary>Another region has every record below an offset. Returns false if this broker does not lead the partition.</summary>
    public bool NoteCopy(string region, long end, bool isCommittedOnly = false)
    {
        if (Replication.Role != ReplicaRole.Leader)
        {
            return false;
        }

        // If the region's copy ends above this log, it is the copy of another log. The topic may already be a mirror here: while its home moves to another
        // region, the last produce requests still wait until the new home has their records.
        if (end <= Partition.LogEndOffset)
        {
            (OtherRegionsOrNull() ?? Volatile.Read(ref _otherRegions))?.Copied(region, end, isCommittedOnly);
        }

        return true;
    }

    /// <summary>Ends the waits of all produce requests with an error.</summary>
    public void End(ErrorCode error) => Volatile.Read(ref _otherRegions)?.End(error);

    /// <summary>
    /// Ends the waits of all produce requests after an election, or after a change of rpo.max or rpo.regions. The offsets that other regions have reported
    /// apply only to the log of the previous leader. If the topic still has rpo.max, producers get the error NOT_LEADER_OR_FOLLOWER and send their records
    /// again; otherwise they get their acknowledgements.
    /// </summary>
    public void Refresh()
    {
        var rpo = Topic.Settings.Rpo;
        if (Volatile.Read(ref _otherRegions) is { } present && (present.Rpo != rpo || present.LeaderEpoch != Replication.AssignedEpoch))
        {
            Interlocked.CompareExchange(ref _otherRegions, null, present);
            present.End(rpo is null ? ErrorCode.None : ErrorCode.NotLeaderOrFollower);
        }
    }
}

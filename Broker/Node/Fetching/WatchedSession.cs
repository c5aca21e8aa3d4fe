using Broker.Core.Fetching;

namespace Broker.Node.Fetching;

/// <summary>
/// A fetch session on this node. Partitions at rest report when they have new records, so an incremental fetch only checks partitions that
/// have changed. <see cref="Gate"/> guards everything. A fetch does not hold it while it waits for records.
/// </summary>
internal sealed class WatchedSession : FetchSession<WatchedPartition>
{
    private readonly Stack<WatchedPartition>? _free;

    /// <param name="reusesPartitions">Whether to reuse the objects of removed partitions. For fetches without a session, which share one of these.</param>
    public WatchedSession(bool reusesPartitions) => _free = reusesPartitions ? new() : null;

    /// <summary>The session's lock. To avoid deadlocks, do not take it while you hold the lock of <see cref="FetchSessions"/>.</summary>
    public Lock Gate { get; } = new();

    /// <summary>The fetch that waits for records; null if none does. A new request of the session ends the wait of the last one.</summary>
    public FetchOperation? Waiting { get; set; }

    /// <summary>Whether a follower or a link has the session. It then has the partitions of many tenants.</summary>
    public bool IsReplication { get; init; }

    /// <summary>Whether the session has ended. Requests must not use it any more.</summary>
    public bool IsClosed { get; private set; }

    /// <summary>Ends the session. A waiting fetch gets its response.</summary>
    public void Close()
    {
        lock (Gate)
        {
            IsClosed = true;
            if (Waiting is { } waiting)
            {
                waiting.FinishSoon();
            }
            else
            {
                UnwatchAll();
            }
        }
    }

    /// <summary>A watched partition has more to read, or was deleted. Any thread.</summary>
    public void OnReadable(WatchedPartition partition)
    {
        lock (Gate)
        {
            // The watch may have ended just before this call got the lock.
            if (partition.IsWatched)
            {
                partition.IsWatched = false;
                MarkDue(partition);
                Waiting?.OnReadable(partition);
            }
        }
    }

    /// <summary>A thread has read the next records of a partition from the disk. Any thread.</summary>
    public void OnDiskRead(WatchedPartition partition)
    {
        lock (Gate)
        {
            // Otherwise the partition has left the session, or has another position.
            if (partition.IsDue)
            {
                Waiting?.ResumeReading();
                Waiting?.OnReadable(partition);
            }
        }
    }

    /// <summary>Notifies the session when there are records above the end that it saw last. It may call back at once, within this call.</summary>
    public static void Watch(WatchedPartition partition)
    {
        if (!partition.IsWatched && partition.Found is { } found)
        {
            partition.IsWatched = true;
            if (partition.IsFollower)
            {
                found.AddFollowerWaiter(partition, partition.SeenEnd, partition.KnownHighWatermark);
            }
            else
            {
                found.AddReadWaiter(partition, partition.SeenEnd, partition.HasRack, partition.ReadsCommitted, partition.AwaitsDownload ? partition.FetchOffset : -1);
            }
        }
    }

    /// <summary>Ends the watch of all partitions.</summary>
    public void UnwatchAll()
    {
        for (var partition = FirstDue; partition is not null; partition = DueAfter(partition))
        {
            Unwatch(partition);
        }

        for (var left = Count - DueCount; left > 0; left--)
        {
            Unwatch(NextResting()!);
        }
    }

    protected override WatchedPartition Create() => _free is not null && _free.TryPop(out var partition) ? partition : new WatchedPartition { Session = this };

    protected override void Retire(WatchedPartition partition)
    {
        Unwatch(partition);
        partition.Reset();
        if (_free is { Count: < Kernel.Limits.MaxPooledRequestEntries } free)
        {
            free.Push(partition);
        }
    }

    private static void Unwatch(WatchedPartition partition)
    {
        if (partition.IsWatched)
        {
            partition.IsWatched = false;
            partition.Found!.RemoveReadWaiter(partition);
            partition.Found.RemoveFollowerWaiter(partition);
        }
    }
}

namespace Broker.Node.Storage;

/// <summary>Counters of one partition table's storage, since the start. Any thread adds; readers see each number whole, not all of one moment.</summary>
public sealed class StorageMetrics
{
    private long _coldReads;
    private long _bytesAppended;
    private long _recordsAppended;
    private long _batchesAppended;
    private long _syncs;
    private long _syncFailures;
    private TaskCompletionSource? _nextAppend;

    /// <summary>Bytes of batches written to logs.</summary>
    public long BytesAppended => Interlocked.Read(ref _bytesAppended);

    /// <summary>Records in them.</summary>
    public long RecordsAppended => Interlocked.Read(ref _recordsAppended);

    /// <summary>Batches in them.</summary>
    public long BatchesAppended => Interlocked.Read(ref _batchesAppended);

    /// <summary>fdatasync calls that succeeded.</summary>
    public long Syncs => Interlocked.Read(ref _syncs);

    /// <summary>Logs that failed: they acknowledge nothing until they are opened again.</summary>
    public long FailedLogs => Interlocked.Read(ref _syncFailures);

    /// <summary>Reads that a thread repeated, because they had to wait for the disk.</summary>
    internal long ColdReads => Interlocked.Read(ref _coldReads);

    internal void CountColdRead() => Interlocked.Increment(ref _coldReads);

    internal void CountAppend(int bytes, int records, int batches)
    {
        Interlocked.Add(ref _bytesAppended, bytes);
        Interlocked.Add(ref _recordsAppended, records);
        Interlocked.Add(ref _batchesAppended, batches);
        if (Volatile.Read(ref _nextAppend) is not null)
        {
            Interlocked.Exchange(ref _nextAppend, null)?.SetResult();
        }
    }

    /// <summary>Ends when <see cref="BatchesAppended"/> is above a number. Only the last call's task does.</summary>
    internal Task WhenMoreBatchesThan(long batches)
    {
        var next = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Interlocked.Exchange(ref _nextAppend, next);
        return BatchesAppended > batches ? Task.CompletedTask : next.Task;
    }

    internal void CountSync() => Interlocked.Increment(ref _syncs);

    internal void CountFailure() => Interlocked.Increment(ref _syncFailures);
}

using Broker.Node.Partitions;
using Protocol.Transport;
using Protocol.Wire;

namespace Broker.Node.Replication;

/// <summary>Waits until the records of one fetch response are on disk in all partitions. Used for one response.</summary>
internal sealed class SyncCount : ICommitWaiter, IThreadPoolWorkItem
{
    private readonly TaskCompletionSource _all = new();
    private readonly LoopReturn _return;

    // Starts at 1 for the response itself, while its records are being appended.
    private int _left = 1;

    public SyncCount()
    {
        _return = new(this);
        _return.Capture();
    }

    /// <summary>Call this before each append that has this object as its waiter.</summary>
    public void Add() => Interlocked.Increment(ref _left);

    /// <summary>An append was refused. A failed partition shows in its next fetch position.</summary>
    public void Remove()
    {
        if (Interlocked.Decrement(ref _left) == 0)
        {
            _return.Post();
        }
    }

    public void OnCommitted(int tag, ErrorCode error) => Remove();

    /// <summary>Call this after all appends. Completes when every record is on disk or has failed, never on a thread that syncs.</summary>
    public Task WaitAsync() => Interlocked.Decrement(ref _left) == 0 ? Task.CompletedTask : _all.Task;

    void IThreadPoolWorkItem.Execute() => _all.SetResult();
}

using Microsoft.Extensions.Logging;

namespace Broker.Node.Partitions;

/// <summary>The fetches that wait for new records of one partition. It has its own lock, so a fetch never waits for an append.</summary>
internal sealed class ReadWaiters(ILogger logger)
{
    private readonly Lock _lock = new();
    private List<IReadWaiter>? _waiting;

    /// <summary>Measures how soon the waiters get new records.</summary>
    public DeliveryProbe Probe { get; } = new();

    /// <summary>Whether any waiter is here now. Takes no lock.</summary>
    public bool HasAny => Volatile.Read(ref _waiting) is not null;

    /// <summary>Adds a waiter. If there are new records already, calls the waiter before this returns.</summary>
    /// <param name="isReadable">Whether there are new records. Called under the lock, so that records which appear at the same time are not missed.</param>
    public void AddOrCall(IReadWaiter waiter, Func<bool> isReadable)
    {
        lock (_lock)
        {
            if (!isReadable())
            {
                (_waiting ??= []).Add(waiter);
                return;
            }
        }

        waiter.OnReadable();
    }

    public void Remove(IReadWaiter waiter)
    {
        lock (_lock)
        {
            if (_waiting is not null && _waiting.Remove(waiter) && _waiting.Count == 0)
            {
                _waiting = null;
            }
        }
    }

    /// <summary>Removes all waiters and calls them. Call this without a lock, and only after the new records can be read.</summary>
    public void CallAll()
    {
        List<IReadWaiter>? waiting;
        lock (_lock)
        {
            waiting = _waiting;
            _waiting = null;
        }

        if (waiting is not null)
        {
            foreach (var waiter in waiting)
            {
                Call(waiter);
            }
        }
    }

    /// <summary>If a waiter throws, logs the exception, so that the other waiters are still called.</summary>
    private void Call(IReadWaiter waiter)
    {
        try
        {
            waiter.OnReadable();
        }
        catch (Exception bug)
        {
            logger.LogError(bug, "{Waiter} failed when it was told that there is more to read", waiter.GetType().Name);
        }
    }
}

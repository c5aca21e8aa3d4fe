using System.Diagnostics;
using Kernel;

namespace Protocol.Transport.Loops;

/// <summary>
/// Threads for pieces of work that are too long for an event loop. They share their time between tenants in the same way as the loops, and one tenant uses only one
/// of them at a time. They never end. Thread-safe.
/// </summary>
internal sealed class FairThreads
{
    private readonly FairQueue<Action> _queue = new();

    public FairThreads(string name, int count)
    {
        for (var i = 0; i < count; i++)
        {
            new Thread(Run) { IsBackground = true, Name = $"{name}-{i}" }.UnsafeStart();
        }
    }

    /// <summary>Does the work when it is the tenant's turn. The work must not throw.</summary>
    public void Post(string tenant, Action work)
    {
        lock (_queue)
        {
            _queue.Add(tenant, work);
            Monitor.Pulse(_queue);
        }
    }

    private void Run()
    {
        while (true)
        {
            RunNext();
        }
    }

    private void RunNext()
    {
        FairQueue<Action>.Turn turn;
        lock (_queue)
        {
            while (!_queue.TryBegin(out turn))
            {
                Monitor.Wait(_queue);
            }
        }

        var began = Stopwatch.GetTimestamp();
        turn.Work();
        lock (_queue)
        {
            _queue.End(turn, Stopwatch.GetTimestamp() - began);
        }
    }
}

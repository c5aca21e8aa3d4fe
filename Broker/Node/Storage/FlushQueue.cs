namespace Broker.Node.Storage;

/// <summary>A log with appends that are not on disk yet.</summary>
internal interface IFlushable
{
    /// <summary>Syncs all appends so far with one call, and notifies their waiters. Called by one thread at a time. Must not throw.</summary>
    void Flush();
}

/// <summary>Other work for a flush thread. It must not throw.</summary>
internal sealed class FlushAction(Action action) : IFlushable
{
    public void Flush() => action();
}

/// <summary>
/// Group commit: a few threads sync the logs that have new records. One sync covers all appends to a log until then. A log is in the queue at
/// most once. It adds itself, and does so again if there were appends during its sync. There are several threads, because simultaneous syncs of
/// different files can share a commit of the file system's journal (docs/decisions/0001-group-commit.md).
/// </summary>
internal sealed class FlushQueue : IDisposable
{
    private readonly Lock _starting = new();
    private readonly object _signal = new();
    private readonly Queue<IFlushable> _dirty = new();
    private readonly Thread?[] _threads;
    private readonly string _name;
    private int _sleeping;
    private int _started;
    private bool _stopping;

    /// <param name="threads">How many syncs may run at once.</param>
    /// <param name="name">The name of the threads.</param>
    public FlushQueue(int threads, string name = "flush") => (_threads, _name) = (new Thread[threads], name);

    /// <summary>Syncs logs on threads of their own, so that no acknowledgement waits behind them. Returns when all are done.</summary>
    public static void FlushAll(int threads, IEnumerable<IFlushable> logs)
    {
        using var queue = new FlushQueue(threads);
        foreach (var log in logs)
        {
            queue.Enqueue(log);
        }

        queue.RunQueued();
    }

    /// <summary>If there are no threads, as in simulations, runs the work that is queued now on the calling thread.</summary>
    public void RunQueued()
    {
        for (var left = _threads.Length == 0 ? _dirty.Count : 0; left > 0 && _dirty.TryDequeue(out var log); left--)
        {
            log.Flush();
        }
    }

    /// <summary>Adds a log to the queue. Thread-safe.</summary>
    public void Enqueue(IFlushable log)
    {
        bool start;
        lock (_signal)
        {
            _dirty.Enqueue(log);
            start = _sleeping < _dirty.Count && _started < _threads.Length;
            if (_sleeping > 0)
            {
                Monitor.Pulse(_signal);
            }
        }

        if (start)
        {
            StartThread();
        }
    }

    /// <summary>Waits until the queue is empty, and ends the threads.</summary>
    public void Dispose()
    {
        lock (_signal)
        {
            _stopping = true;
            Monitor.PulseAll(_signal);
        }

        foreach (var thread in _threads)
        {
            thread?.Join();
        }
    }

    private void StartThread()
    {
        lock (_starting)
        {
            if (_started < _threads.Length && !_stopping)
            {
                // A background thread does not keep the process alive. If the process ends without closing the logs, the next start treats it as a crash.
                var thread = new Thread(Run) { IsBackground = true, Name = $"{_name}-{_started}" };
                thread.Start();
                _threads[_started] = thread;
                _started++;
            }
        }
    }

    private void Run()
    {
        while (true)
        {
            IFlushable log;
            lock (_signal)
            {
                while (_dirty.Count == 0)
                {
                    if (_stopping)
                    {
                        return;
                    }

                    _sleeping++;
                    Monitor.Wait(_signal);
                    _sleeping--;
                }

                log = _dirty.Dequeue();
            }

            log.Flush();
        }
    }
}

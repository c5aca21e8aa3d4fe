using Protocol.Transport.Loops;

namespace Protocol.Transport.Files;

/// <summary>
/// Keeps waits for the disk away from event loops. Code on a loop reads within <see cref="Forbid"/>. If that throws
/// <see cref="ColdReadException"/>, it repeats the read with <see cref="RunAsync(string, Action)"/>. Thread-safe.
/// </summary>
public static class DiskReads
{
    private static readonly Lazy<FairThreads> Threads = new(static () => new("disk-read", ThisProcess.Size.ReadThreads));
    private static uint _posted;

    [ThreadStatic]
    private static bool _isForbidden;

    /// <summary>Whether the calling thread must not wait for the disk.</summary>
    public static bool IsForbidden => _isForbidden;

    /// <summary>Forbids the calling thread to wait for the disk until the result is disposed.</summary>
    /// <param name="isForbidden">False: allows it instead.</param>
    public static Scope Forbid(bool isForbidden = true)
    {
        var scope = new Scope(_isForbidden);
        _isForbidden = isForbidden;
        return scope;
    }

    /// <summary>Call this before anything that may wait for the disk, or for the lock of a thread that does.</summary>
    public static void ThrowIfForbidden()
    {
        if (_isForbidden)
        {
            throw new ColdReadException();
        }
    }

    /// <summary>Does work that may wait for the disk. The task's continuations run on the thread pool.</summary>
    /// <param name="tenant">Gets at most a quarter of the threads, so that its stalled reads leave threads for the others.</param>
    public static Task RunAsync(string tenant, Action work) =>
        Start(tenant, new Task(work, TaskCreationOptions.RunContinuationsAsynchronously));

    /// <inheritdoc cref="RunAsync(string, Action)"/>
    public static Task<T> RunAsync<T>(string tenant, Func<T> work) =>
        (Task<T>)Start(tenant, new Task<T>(work, TaskCreationOptions.RunContinuationsAsynchronously));

    private static Task Start(string tenant, Task task)
    {
        // The threads do one piece at a time for each name.
        var lane = Interlocked.Increment(ref _posted) % Math.Max(1, ThisProcess.Size.ReadThreads / 4);
        Threads.Value.Post($"{tenant}/{lane}", () => task.RunSynchronously(TaskScheduler.Default));
        return task;
    }

    /// <summary>See <see cref="Forbid"/>.</summary>
    public readonly ref struct Scope(bool wasForbidden)
    {
        /// <summary>Restores the rule that the thread had before.</summary>
        public void Dispose() => _isForbidden = wasForbidden;
    }
}

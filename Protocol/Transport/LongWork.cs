using Protocol.Transport.Loops;

namespace Protocol.Transport;

/// <summary>
/// Two threads for work that keeps a processor busy for long, such as decompressing a large batch. Tenants share their time, and each tenant has one piece done at a
/// time. All servers of the process share these threads. Thread-safe.
/// </summary>
public static class LongWork
{
    /// <summary>Each piece may need the memory of a decompressed batch, so the number does not grow with the processors.</summary>
    private const int ThreadCount = 2;

    private static readonly Lazy<FairThreads> Threads = new(static () => new("long-work", ThreadCount));

    /// <summary>Does work that belongs to no tenant. See the other overload.</summary>
    public static Task RunAsync(Action work) => RunAsync(LoopTenants.Own, work, CancellationToken.None);

    /// <summary>Does the work when it is the tenant's turn. The task fails with what the work throws. Its continuations run on the thread pool.</summary>
    /// <param name="cancel">Cancels work that has not begun. Work that has begun is completed, because it may use memory of the caller.</param>
    public static Task RunAsync(string tenant, Action work, CancellationToken cancel)
    {
        var task = new Task(work, cancel, TaskCreationOptions.RunContinuationsAsynchronously);
        Threads.Value.Post(tenant, Run);
        return task;

        void Run()
        {
            try
            {
                task.RunSynchronously(TaskScheduler.Default);
            }
            catch (InvalidOperationException) when (task.IsCanceled)
            {
                // It was cancelled while it waited.
            }
        }
    }
}

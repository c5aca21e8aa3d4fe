using System.Collections.Concurrent;

namespace Protocol.Transport;

/// <summary>
/// Two threads for work that keeps a processor busy for long, such as decompressing a large batch. An event loop serves many clients, and the thread pool of a small
/// machine begins with one or two threads, so other clients would wait there. All servers of the process share these threads. Thread-safe.
/// </summary>
public static class LongWork
{
    private const int Threads = 2;

    // The threads start with the first work, and never end.
    private static readonly Lazy<BlockingCollection<Task>> Waiting = new(Start);

    /// <summary>Does the work when a thread is free. The task fails with what the work throws. Its continuations run on the thread pool.</summary>
    public static Task RunAsync(Action work)
    {
        var task = new Task(work, CancellationToken.None, TaskCreationOptions.RunContinuationsAsynchronously);
        Waiting.Value.Add(task, CancellationToken.None);
        return task;
    }

    private static BlockingCollection<Task> Start()
    {
        var waiting = new BlockingCollection<Task>();
        for (var i = 0; i < Threads; i++)
        {
            new Thread(Run) { IsBackground = true, Name = $"long-work-{i}" }.Start();
        }

        return waiting;

        void Run()
        {
            foreach (var task in waiting.GetConsumingEnumerable())
            {
                task.RunSynchronously(TaskScheduler.Default);
            }
        }
    }
}

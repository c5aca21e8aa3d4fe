using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Protocol.Transport;

namespace Tests.Simulation.Federated.Runtime;

/// <summary>The thread pool, new threads and blocking calls become work of the scheduler.</summary>
internal static class ThreadHooks
{
    private const string PoolQueue = "System.Threading.ThreadPoolWorkQueue";

    [Hook(PoolQueue, "Enqueue")]
    public static void Enqueue(object queue, object item, bool isGlobal) => Scheduler.Current.Post(
        item is Task task ? () => ExecuteFromThreadPool(task, Thread.CurrentThread) : ((IThreadPoolWorkItem)item).Execute);

    /// <summary>Work on the real pool would have the real clock.</summary>
    [Hook("System.Threading.PortableThreadPool/WorkerThread", "CreateWorkerThread", IsGuard = true)]
    public static void RefuseWorker() => Environment.FailFast("work has left the simulation for the real thread pool");

    [Hook(typeof(Thread), "StartCore")]
    public static void Start(Thread thread)
    {
        var start = typeof(Thread).GetField("_startHelper", BindingFlags.Instance | BindingFlags.NonPublic)!.GetValue(thread)!;
        var scheduler = Scheduler.Current;
        scheduler.Threads.Add(thread);
        scheduler.Post(() =>
        {
            Run(start);
            scheduler.Threads.Remove(thread);
            scheduler.Signal(thread);
        });
    }

    [Hook(typeof(Thread), nameof(Thread.Join))]
    public static bool Join(Thread thread, int timeoutMs) =>
        !Scheduler.Current.Threads.Contains(thread) || Scheduler.Current.Block(thread, timeoutMs);

    /// <summary>Spinning is of no use, and would give the processor to other programs.</summary>
    [Hook(typeof(Thread), nameof(Thread.Yield))]
    public static bool Yield() => false;

    /// <summary>A lock is only taken if its holder has blocked. The holder needs a turn to release it.</summary>
    [Hook(typeof(Monitor), nameof(Monitor.Enter))]
    public static void Enter(object monitor, ref bool isTaken)
    {
        while (!(isTaken = Monitor.TryEnter(monitor)))
        {
            Scheduler.Current.Block(new(), timeoutMs: 1);
        }
    }

    /// <inheritdoc cref="Enter"/>
    [Hook(typeof(Lock), nameof(Lock.EnterScope), OnlyObserves = true)]
    public static void AwaitFree(Lock gate)
    {
        while (!gate.TryEnter())
        {
            Scheduler.Current.Block(new(), timeoutMs: 1);
        }

        gate.Exit();
    }

    /// <summary>Tasks, semaphores and slim events block through this.</summary>
    [Hook(typeof(Monitor), nameof(Monitor.Wait))]
    public static bool Wait(object monitor, int timeoutMs)
    {
        var depth = 0;
        for (; Monitor.IsEntered(monitor); depth++)
        {
            Monitor.Exit(monitor);
        }

        try
        {
            return Scheduler.Current.Block(monitor, timeoutMs);
        }
        finally
        {
            for (; depth > 0; depth--)
            {
                var isTaken = false;
                Enter(monitor, ref isTaken);
            }
        }
    }

    [Hook(typeof(Monitor), nameof(Monitor.Pulse))]
    public static void Pulse(object monitor) => Scheduler.Current.Signal(monitor, maxThreads: 1);

    [Hook(typeof(Monitor), nameof(Monitor.PulseAll))]
    public static void PulseAll(object monitor) => Scheduler.Current.Signal(monitor);

    [Hook(typeof(WaitHandle), nameof(WaitHandle.WaitOne))]
    public static bool WaitOne(WaitHandle handle, TimeSpan timeout) =>
        handle.WaitOne(0) || Scheduler.Current.Block(handle, (long)timeout.TotalMilliseconds);

    [Hook(typeof(EventWaitHandle), nameof(EventWaitHandle.Set), OnlyObserves = true)]
    public static void Set(EventWaitHandle handle) => Scheduler.Current.Signal(handle);

    /// <summary>Its threads are static, so they would end with the first process that uses them.</summary>
    [Hook(typeof(LongWork), nameof(LongWork.RunAsync))]
    public static Task RunLongWork(string tenant, Action work, CancellationToken cancel) => Task.Run(work, cancel);

    /// <summary>A run must not depend on the real machine.</summary>
    [Hook(typeof(ThisProcess), nameof(ThisProcess.Measure))]
    public static Kernel.MachineSize Measure() => Kernel.ProcessSize.Small.Machine;

    /// <summary>The signals of the real process are not for the virtual ones.</summary>
    [Hook(typeof(PosixSignalRegistration), nameof(PosixSignalRegistration.Create))]
    public static PosixSignalRegistration? HandleSignal(PosixSignal signal, object handler) => null;

    [UnsafeAccessor(UnsafeAccessorKind.Method)]
    private static extern void ExecuteFromThreadPool(Task task, Thread thread);

    [UnsafeAccessor(UnsafeAccessorKind.Method)]
    private static extern void Run([UnsafeAccessorType("System.Threading.Thread+StartHelper")] object start);
}

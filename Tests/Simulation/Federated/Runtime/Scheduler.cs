using System.Runtime.ExceptionServices;

namespace Tests.Simulation.Federated.Runtime;

/// <summary>
/// Runs the work of all virtual processes in virtual time, one piece after the other. A piece that blocks keeps its real thread, and
/// another thread continues with the next piece. Only one thread runs at any time, so the order of the work depends only on the seed.
/// </summary>
internal sealed class Scheduler
{
    /// <summary>Work takes no time. But code that polls the clock has to see it advance.</summary>
    private const int MaxStepsPerMs = 5_000;

    private readonly PriorityQueue<Work, (long AtMs, long Order)> _queue = new();
    private readonly Stack<Turn> _idle = new();
    private readonly List<Waiter> _waiters = [];
    private readonly Turn _caller = new();
    private Turn _running = new();
    private Turn? _resumed;
    private Task? _main;
    private Exception? _failure;
    private long _order;
    private int _stepsInMs;
    private int _clockReads;
    private bool _isEnding;
    private bool _hasEnded;

    private Scheduler(VirtualProcess first) => Process = first;

    /// <summary>The scheduler of the present run. Hooks are static, so a real process has one run at a time.</summary>
    public static Scheduler Current { get; private set; } = null!;

    public long NowMs { get; private set; }

    /// <summary>The process whose work is running.</summary>
    public VirtualProcess Process { get; private set; }

    /// <summary>The next call of each of the runtime's timers.</summary>
    public Dictionary<object, Work> Timers { get; } = [];

    /// <summary>The threads that processes have started, and that have not ended.</summary>
    public HashSet<Thread> Threads { get; } = [];

    /// <summary>Simulates until the task ends. Throws its exception, or the first one that would have ended a real process.</summary>
    public static void Run(VirtualProcess process, Func<Task> main)
    {
        var scheduler = Current = new(process);
        scheduler.Post(() => scheduler._main = main());
        scheduler.Await(scheduler.TakeThread());
        var failure = scheduler._failure ?? scheduler._main?.Exception?.InnerException;
        var isCancelled = scheduler._main?.IsCanceled == true;
        scheduler.EndThreads();
        if (failure is not null || isCancelled)
        {
            ExceptionDispatchInfo.Throw(failure ?? new TaskCanceledException(scheduler._main));
        }
    }

    public Work Post(Action action, long delayMs = 0) => Post(Process, action, delayMs);

    public Work Post(VirtualProcess process, Action action, long delayMs = 0)
    {
        var work = new Work(process) { Action = action };
        _queue.Enqueue(work, (NowMs + delayMs, ++_order));
        return work;
    }

    /// <summary>
    /// The time for a process. A piece of work that reads it very often spins until another one has run, so it is preempted.
    /// </summary>
    public long ReadClock()
    {
        if (++_clockReads > MaxStepsPerMs)
        {
            Block(new(), timeoutMs: 1);
        }

        return NowMs;
    }

    /// <summary>Ends the run after the present piece of work.</summary>
    public void Fail(Exception failure) => _failure ??= failure;

    /// <summary>Blocks until <see cref="Signal"/>. Returns false after the timeout; a negative one never ends.</summary>
    public bool Block(object signal, long timeoutMs)
    {
        // Only finalizers run after the end.
        if (_hasEnded)
        {
            return false;
        }

        var waiter = new Waiter(signal, Process, _running);
        _waiters.Add(waiter);
        var timeout = timeoutMs < 0 ? null : Post(() => _resumed = _waiters.Remove(waiter) ? waiter.Turn : null, timeoutMs);
        (_isEnding ? _caller : TakeThread()).Give(waiter.Turn);
        _running = waiter.Turn;
        timeout?.Action = null;
        return _isEnding ? throw new ThreadInterruptedException() : waiter.IsSignalled;
    }

    public void Signal(object signal, int maxThreads = int.MaxValue)
    {
        foreach (var waiter in _waiters.Where(one => one.Signal == signal && !one.IsSignalled).Take(maxThreads))
        {
            waiter.IsSignalled = true;
            Post(waiter.Process, () => _resumed = _waiters.Remove(waiter) ? waiter.Turn : null);
        }
    }

    private void Await(Turn turn)
    {
        turn.Give(own: null);
        _caller.Await();
    }

    /// <summary>Blocked threads would keep the memory of the whole run. One that blocks again after its exception stays.</summary>
    private void EndThreads()
    {
        _isEnding = true;
        _waiters.Select(static waiter => waiter.Turn).Concat(_idle).ToList().ForEach(Await);
        _hasEnded = true;
    }

    private Turn TakeThread()
    {
        if (_idle.TryPop(out var idle))
        {
            return idle;
        }

        var turn = new Turn();
        HookSwitch.Set(false);
        new Thread(() => Serve(turn)) { IsBackground = true }.UnsafeStart();
        return turn;
    }

    private void Serve(Turn own)
    {
        own.Await();
        var empty = ExecutionContext.Capture()!;
        HookSwitch.Set(true);
        while (_failure is null && _main?.IsCompleted != true)
        {
            _running = own;
            RunNext();
            ExecutionContext.Restore(empty);
            if (_resumed is { } resumed)
            {
                _resumed = null;
                _idle.Push(own);
                resumed.Give(own);
            }
        }

        _caller.Give(own: null);
    }

    private void RunNext()
    {
        if (!_queue.TryDequeue(out var work, out var due))
        {
            Fail(new InvalidOperationException("all processes wait, and no timer is set"));
            return;
        }

        if (work.Action is null || work.Process.IsKilled)
        {
            return;
        }

        if (work.Process.FrozenUntilMs > due.AtMs)
        {
            _queue.Enqueue(work, (work.Process.FrozenUntilMs, due.Order));
            return;
        }

        if (due.AtMs > NowMs || ++_stepsInMs > MaxStepsPerMs)
        {
            (NowMs, _stepsInMs) = (Math.Max(due.AtMs, NowMs + 1), 0);
        }

        try
        {
            (Process, _clockReads) = (work.Process, 0);
            work.Action();
        }
        catch (Exception e)
        {
            Fail(new InvalidOperationException($"{work.Process.Name} has crashed: {e.Message}", e));
        }
    }

    internal sealed class Work(VirtualProcess process)
    {
        public VirtualProcess Process => process;

        /// <summary>Null cancels it.</summary>
        public Action? Action { get; set; }
    }

    private sealed record Waiter(object Signal, VirtualProcess Process, Turn Turn)
    {
        public bool IsSignalled { get; set; }
    }
}

using Kernel;
using Protocol.Transport.Connections;
using Protocol.Transport.Sockets;

namespace Protocol.Transport.Loops;

/// <summary>
/// One thread that owns connections: it waits until their sockets are ready, reads, calls handlers, and sends. What it owns needs no locks.
/// Other threads reach it by posting work. A call that blocks on this thread stalls every connection of the loop.
/// <para>
/// Each piece of work belongs to a tenant, and <see cref="FairQueue{T}"/> chooses the next one. The loop works in rounds, and looks for new work between them.
/// </para>
/// </summary>
internal sealed class EventLoop
{
    /// <summary>A round ends after this time, or when no work is left. New work waits for the end of the round, and each round costs a call to the kernel.</summary>
    public static readonly TimeSpan Round = TimeSpan.FromMicroseconds(500);

    /// <summary>The first bytes of each frame are received here, so that idle connections need no buffer.</summary>
    private const int ScratchBytes = 64 * 1024;

    /// <summary>
    /// If this many pieces wait, the poller ignores ready sockets until they have had their turn. Otherwise it would report thousands of them in every round.
    /// </summary>
    private const int ManyPieces = Poller.MaxReports / 2;

    [ThreadStatic]
    private static EventLoop? _current;

    private readonly Lock _lock = new();
    private readonly Poller _poller;
    private readonly Thread _thread;
    private readonly TimeProvider _time;
    private readonly long _roundLength;
    private readonly FairQueue<LoopWork> _queue = new();
    private readonly Action<PollSource, Interest> _report;
    private long _roundEnd;
    private LoopWork? _postedHead;
    private LoopWork? _postedTail;
    private bool _waiting;
    private bool _isStopped;

    /// <param name="time">Measures rounds, the tenants' time and timers; null for the system's clock.</param>
    public EventLoop(SocketPlatform platform, string name, TimeProvider? time = null)
    {
        Platform = platform;
        _poller = platform.CreatePoller();
        _time = time ?? TimeProvider.System;
        _roundLength = (long)(Round.TotalSeconds * _time.TimestampFrequency);
        _report = Report;
        Timers = new(_time);
        _thread = new Thread(Run) { IsBackground = true, Name = name };
        _thread.Start();
    }

    /// <summary>The loop whose thread this is; null on any other thread.</summary>
    public static EventLoop? Current => _current;

    public SocketPlatform Platform { get; }

    public bool IsCurrent => _current == this;

    public Poller Poller => _poller;

    /// <summary>Timers fire between rounds, and use no tenant's time. So a timer that has much to do posts it.</summary>
    public LoopTimers Timers { get; }

    /// <summary>Received bytes that their connection has not taken yet. Only for the loop's thread, until the next read of any connection.</summary>
    public byte[] Scratch { get; } = GC.AllocateUninitializedArray<byte>(ScratchBytes, pinned: true);

    public OutputGather Gather { get; } = new();

    /// <summary>Answers that nobody uses at the moment.</summary>
    public Stack<ResponseSlot> FreeSlots { get; } = new();

    /// <summary>The tenant whose work is running. The loop's thread only.</summary>
    public string Tenant { get; private set; } = LoopTenants.Own;

    /// <summary>Whether the running work should stop, and ask for another turn if it has more to do. The loop's thread only.</summary>
    public bool IsRoundOver => _time.GetTimestamp() >= _roundEnd;

    /// <summary>Whether any work waits for its turn. The loop's thread only.</summary>
    public bool HasWork => _queue.Count > 0;

    /// <summary>
    /// Has the work done on the loop's thread. The work of one tenant is done in the order of the calls. Any thread. False, and nothing is done, when the loop has been
    /// stopped.
    /// </summary>
    public bool Post(LoopWork work)
    {
        bool wake;
        lock (_lock)
        {
            if (_isStopped)
            {
                return false;
            }

            work.Next = null;
            if (_postedTail is null)
            {
                _postedHead = work;
            }
            else
            {
                _postedTail.Next = work;
            }

            _postedTail = work;
            wake = _waiting;
            _waiting = false;
        }

        if (wake)
        {
            _poller.Wake();
        }

        return true;
    }

    public bool Post(Action action, string tenant = LoopTenants.Own) => Post(new LoopAction(action, tenant));

    /// <summary>Puts work behind its tenant's other work, so it may still run in this round. The loop's thread only.</summary>
    public void RunLater(LoopWork work) => _queue.Add(work.Tenant, work);

    /// <summary>Gives the connection a turn behind its tenant's other work: many answers then leave in one call. The loop's thread only.</summary>
    public void TurnLater(FrameConnection connection)
    {
        if (!connection.IsDue)
        {
            connection.IsDue = true;
            _queue.Add(connection.Tenant, connection);
        }
    }

    /// <summary>Tells the socket's sink that it is ready, behind its tenant's other work. The loop's thread only.</summary>
    public void Report(PollSource source, Interest ready)
    {
        source.Ready |= ready;
        if (!source.IsDue)
        {
            source.IsDue = true;
            _queue.Add(source.Tenant, source);
        }

        if (_queue.Count >= ManyPieces)
        {
            _poller.Pause(source);
        }
    }

    /// <summary>Ends the thread after the work that was posted before. Its connections must have been closed.</summary>
    public void Stop()
    {
        Post(RefusePosts);
        if (!IsCurrent)
        {
            _thread.Join();
        }
    }

    private void Run()
    {
        _current = this;
        while (!_isStopped)
        {
            Poll();
            TakePosted();
            Timers.FireDue();
            RunRound();
        }

        TakePosted();
        while (HasWork)
        {
            RunRound();
        }

        _poller.Dispose();
    }

    private void RefusePosts()
    {
        lock (_lock)
        {
            _isStopped = true;
        }
    }

    /// <summary>Finds all ready sockets, so that a tenant with thousands of them does not hide those of the others.</summary>
    private void Poll()
    {
        var hasMore = _poller.Wait(SleepMs(), _report);
        while (hasMore)
        {
            hasMore = _poller.Wait(0, _report);
        }
    }

    private int SleepMs()
    {
        if (HasWork)
        {
            return 0;
        }

        var sleepMs = Timers.SleepMs();
        lock (_lock)
        {
            _waiting = _postedHead is null;
            return _waiting ? sleepMs : 0;
        }
    }

    private void TakePosted()
    {
        LoopWork? work;
        lock (_lock)
        {
            _waiting = false;
            work = _postedHead;
            _postedHead = _postedTail = null;
        }

        while (work is not null)
        {
            var next = work.Next;
            work.Next = null;
            _queue.Add(work.Tenant, work);
            work = next;
        }
    }

    private void RunRound()
    {
        var now = _time.GetTimestamp();
        _roundEnd = now + _roundLength;
        while (now < _roundEnd && _queue.TryBegin(out var turn))
        {
            var began = now;
            Tenant = turn.Tenant;
            turn.Work.Run();
            now = _time.GetTimestamp();
            _queue.End(turn, now - began);
        }

        Tenant = LoopTenants.Own;
    }
}

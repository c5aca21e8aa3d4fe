using System.Runtime.CompilerServices;
using Protocol.Transport.Loops;
using Protocol.Transport.Sockets;
using Tests.Simulation.Federated.Runtime;

namespace Tests.Simulation.Federated.Network;

/// <summary>Runs each round of an event loop as work of the scheduler. A blocking loop would cost two thread switches a packet.</summary>
internal sealed class LoopDriver : Poller
{
    private readonly List<PollSource> _watched = [];
    private readonly VirtualProcess _process = Scheduler.Current.Process;
    private EventLoop? _loop;
    private Scheduler.Work? _next;
    private long _nextMs = long.MaxValue;

    public void Drive(EventLoop loop)
    {
        _loop = loop;
        Wake();
    }

    public override bool Wait(int timeoutMs, Action<PollSource, Interest> report)
    {
        foreach (var source in _watched)
        {
            if (ReadyOf(source) is not Interest.None and var ready)
            {
                report(source, ready);
            }
        }

        return false;
    }

    public override void Wake() => RunAfter(0);

    public override void Dispose() => _loop = null;

    protected override void Insert(PollSource source, Interest interest)
    {
        source.PollIndex = 0;
        _watched.Add(source);
    }

    protected override void Modify(PollSource source, Interest interest)
    {
    }

    protected override void Delete(PollSource source) => _watched.Remove(source);

    private static Interest ReadyOf(PollSource source) => ((IWatchedSocket)source).Possible & source.Watched;

    private void RunAfter(int delayMs)
    {
        if (_loop is not null && delayMs >= 0 && Scheduler.Current.NowMs + delayMs < _nextMs)
        {
            _next?.Action = null;
            (_next, _nextMs) = (Scheduler.Current.Post(_process, Round, delayMs), Scheduler.Current.NowMs + delayMs);
        }
    }

    private void Round()
    {
        var loop = CurrentLoop(null) = _loop!;
        Poll(loop);
        TakePosted(loop);
        loop.Timers.FireDue();
        RunRound(loop);
        (CurrentLoop(null), _nextMs) = (null, long.MaxValue);
        RunAfter(_watched.Exists(static source => ReadyOf(source) != Interest.None) ? 0 : SleepMs(loop));
    }

    [UnsafeAccessor(UnsafeAccessorKind.StaticField, Name = "_current")]
    private static extern ref EventLoop? CurrentLoop(EventLoop? type);

    [UnsafeAccessor(UnsafeAccessorKind.Method)]
    private static extern void Poll(EventLoop loop);

    [UnsafeAccessor(UnsafeAccessorKind.Method)]
    private static extern void TakePosted(EventLoop loop);

    [UnsafeAccessor(UnsafeAccessorKind.Method)]
    private static extern void RunRound(EventLoop loop);

    [UnsafeAccessor(UnsafeAccessorKind.Method)]
    private static extern int SleepMs(EventLoop loop);
}

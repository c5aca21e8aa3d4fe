using Protocol.Transport.Loops;

namespace Protocol.Transport;

/// <summary>
/// Continues work after a wait on the event loop on which it began, in the same tenant's share of the time. The result has to be sent
/// by that loop anyway, so a pool thread in between would only be one more thread to wake. It can be used for one wait after another.
/// </summary>
/// <param name="work">Has to be short, and must not block or throw.</param>
public sealed class LoopReturn(IThreadPoolWorkItem work)
{
    private readonly Turn _turn = new(work);
    private EventLoop? _loop;

    /// <summary>Remembers the caller's loop and tenant. Call this before the wait begins.</summary>
    public void Capture()
    {
        _loop = EventLoop.Current;
        _turn.Owner = _loop?.Tenant ?? LoopTenants.Own;
    }

    /// <summary>
    /// Has the work done soon, but never within this call. Any thread, once for each wait. The thread pool does the work if it began on
    /// no loop, or if the loop has been stopped.
    /// </summary>
    public void Post()
    {
        if (_loop is { IsCurrent: true })
        {
            _loop.RunLater(_turn);
        }
        else if (_loop?.Post(_turn) != true)
        {
            ThreadPool.UnsafeQueueUserWorkItem(_turn.Work, preferLocal: false);
        }
    }

    private sealed class Turn(IThreadPoolWorkItem work) : LoopWork
    {
        public IThreadPoolWorkItem Work => work;

        public string Owner { get; set; } = LoopTenants.Own;

        public override string Tenant => Owner;

        public override void Run() => work.Execute();
    }
}

using System.Threading.Tasks.Sources;
using Protocol.Transport;

namespace Broker.Node.Waiting;

/// <summary>
/// A request whose response may come later. One pooled object serves as the request's state, its timer, its work item and the task that the
/// transport awaits. It counts the callers that may still call it, such as a timer or a commit. It is reused only when there are none left,
/// so a late call never reaches another request.
/// </summary>
internal abstract class AnswerSource : WheelTimer, IThreadPoolWorkItem, IValueTaskSource<Answer>
{
    private ManualResetValueTaskSourceCore<Answer> _core;
    private TimingWheel? _wheel;
    private LoopReturn? _return;
    private int _holds;

    /// <summary>Completes the request. See <see cref="ExecuteSoon"/>.</summary>
    public abstract void Execute();

    Answer IValueTaskSource<Answer>.GetResult(short token)
    {
        try
        {
            return _core.GetResult(token);
        }
        finally
        {
            Release();
        }
    }

    ValueTaskSourceStatus IValueTaskSource<Answer>.GetStatus(short token) => _core.GetStatus(token);

    void IValueTaskSource<Answer>.OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _core.OnCompleted(continuation, state, token, flags);

    protected internal sealed override void OnTimer()
    {
        OnTimeout();
        Release();
    }

    /// <summary>Called when the delay of <see cref="StartTimer"/> is over. Must not block.</summary>
    protected abstract void OnTimeout();

    /// <summary>Clears the object and returns it to its pool. No caller is left.</summary>
    protected abstract void Recycle();

    /// <summary>Begins a request. The transport, which awaits the response, counts as the first caller.</summary>
    protected void Begin()
    {
        _holds = 1;
        (_return ??= new(this)).Capture();
    }

    /// <summary>Has the request's event loop call <see cref="Execute"/>. So the caller, which may sync logs, is not delayed.</summary>
    private protected void ExecuteSoon() => _return!.Post();

    /// <summary>Adds a caller that may call this object later.</summary>
    protected void Hold() => Interlocked.Increment(ref _holds);

    /// <summary>Removes a caller, which will not call this object any more.</summary>
    protected void Release()
    {
        if (Interlocked.Decrement(ref _holds) == 0)
        {
            _core.Reset();
            _wheel = null;
            Recycle();
        }
    }

    /// <summary>Calls <see cref="OnTimeout"/> after the delay, unless it is stopped.</summary>
    protected void StartTimer(TimingWheel wheel, TimeSpan delay)
    {
        _wheel = wheel;
        Hold();
        wheel.Schedule(this, delay);
    }

    /// <summary>Stops the timer if it was started. It may already be calling <see cref="OnTimeout"/>.</summary>
    protected void StopTimer()
    {
        if (_wheel is not null && _wheel.Cancel(this))
        {
            Release();
        }
    }

    /// <summary>The task for the transport if the response comes later.</summary>
    protected ValueTask<Answer> Later() => new(this, _core.Version);

    /// <summary>Sets the response. Call this once. The transport continues on this thread.</summary>
    protected void Deliver(Answer answer) => _core.SetResult(answer);

    /// <summary>Fails the request, so the transport closes the connection. Call this once.</summary>
    protected void Fail(Exception cause) => _core.SetException(cause);
}

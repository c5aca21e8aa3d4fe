using System.Threading.Tasks.Sources;

namespace Broker.Node.Coordinators;

/// <summary>A request that waits for the shard's reply, without a thread. Can be awaited once.</summary>
internal sealed class ReplyWaiter<TReply> : IValueTaskSource<TReply>
{
    // The shard sets the reply while it handles its queue. The caller's continuation must not run there, so it runs on another thread.
    private ManualResetValueTaskSourceCore<TReply> _core = new() { RunContinuationsAsynchronously = true };

    public ValueTask<TReply> Task => new(this, _core.Version);

    public void Complete(TReply reply) => _core.SetResult(reply);

    public TReply GetResult(short token) => _core.GetResult(token);

    public ValueTaskSourceStatus GetStatus(short token) => _core.GetStatus(token);

    public void OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags)
        => _core.OnCompleted(continuation, state, token, flags);
}

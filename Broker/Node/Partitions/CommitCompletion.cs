using Protocol.Wire;

namespace Broker.Node.Partitions;

/// <summary>Turns the wait for one commit into a task. Its continuations never run on the thread that commits.</summary>
internal sealed class CommitCompletion() : TaskCompletionSource<ErrorCode>(TaskCreationOptions.RunContinuationsAsynchronously), ICommitWaiter
{
    public void OnCommitted(int tag, ErrorCode error) => TrySetResult(error);
}

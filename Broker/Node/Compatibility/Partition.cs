using System.Runtime.CompilerServices;

namespace Broker.Node.Partitions;

public sealed partial class Partition
{
    /// <summary>For programs that were compiled against version 0.2.0.</summary>
    [Obsolete("Use the overload with guard.")]
    [OverloadResolutionPriority(-1)]
    public AppendOutcome AppendInternal(Span<byte> batch, ICommitWaiter? waiter, int tag, int leaderEpoch) =>
        AppendInternal(batch, waiter, tag, leaderEpoch, guard: null);

    /// <summary>For programs that were compiled against version 0.2.0.</summary>
    [Obsolete("Use the overload with readsCommitted.")]
    [OverloadResolutionPriority(-1)]
    public FetchSlice Read(long offset, int maxBytes, bool minOneBatch) => Read(offset, maxBytes, minOneBatch, readsCommitted: false);

    /// <summary>For programs that were compiled against version 0.2.0.</summary>
    [Obsolete("Use the overload with readsCommitted.")]
    [OverloadResolutionPriority(-1)]
    public void AddReadWaiter(IReadWaiter waiter, long seenHighWatermark, bool readsFollower) =>
        AddReadWaiter(waiter, seenHighWatermark, readsFollower, readsCommitted: false);
}

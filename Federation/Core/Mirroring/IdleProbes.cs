using Federation.Core.Homes;
using Kernel.Machines;

namespace Federation.Core.Mirroring;

/// <summary>
/// Chooses the partitions whose log end a link asks its own cluster for. Without new records, nothing else shows that the cluster has come
/// back with an empty or an old disk. The partitions take turns, so the cost does not grow with their number. Pure; not thread-safe.
/// </summary>
internal sealed class IdleProbes(TimeSpan interval)
{
    internal const int PartitionsAtOnce = 256;

    private Instant? _due;
    private int _turn;

    /// <summary>A probe has failed. Other partitions are likely affected too, so their turn comes with the next heartbeat.</summary>
    public void Hurry() => _due = default(Instant);

    /// <summary>The partitions to probe now.</summary>
    public List<MirroredPartition> Next(IEnumerable<MirroredTopic> topics, Instant now)
    {
        if (now < (_due ??= now + interval))
        {
            return [];
        }

        // In the last phase of a move, the mirror may already be the home. Before it, the move waits for a mirror that has lost its disk.
        var some = topics.Where(static topic => topic.Target.Move is not { Phase: MovePhase.Promoting })
            .SelectMany(static topic => topic.Partitions).Skip(_turn).Take(PartitionsAtOnce + 1).ToList();
        (_due, _turn) = (now + interval, some.Count > PartitionsAtOnce ? _turn + PartitionsAtOnce : 0);
        return [.. some.Take(PartitionsAtOnce).Where(IsIdle)];
    }

    private static bool IsIdle(MirroredPartition partition) =>
        partition is { Phase: CopyPhase.Following, Error: null, AppendAttempt: 0, Waiting.Count: 0, SourceEnd: >= 0 };
}

using Kernel.Machines;

namespace Federation.Core.TenantMoves;

/// <summary>Notices that the target of a move gets no closer to the source, although the mirror has no error. Pure.</summary>
internal sealed class CatchUpWatch(string cluster, bool isKafka)
{
    /// <summary>How long the number of missing records may stay above its lowest value.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private long _lowest = long.MaxValue;
    private Instant _since;

    /// <summary>What to tell the operator; null if the target catches up. Each new text is logged, so it changes only rarely.</summary>
    public string? Problem { get; private set; }

    /// <param name="behind">The number of records that each partition lacks; empty if the target has caught up.</param>
    public void Observe(IReadOnlyList<(string Partition, long Left)> behind, Instant now)
    {
        var left = behind.Sum(static one => one.Left);
        if (left < _lowest)
        {
            (_lowest, _since, Problem) = (left == 0 ? long.MaxValue : left, now, null);
        }
        else if (now - _since >= Patience)
        {
            var worst = behind.MaxBy(static one => one.Left);
            var advice = isKafka ? ", or fewer transactions: Apache Kafka takes those one by one" : "";
            (_lowest, _since) = (left, now);
            Problem = $"{cluster} does not catch up, and lacks {worst.Left} records of {worst.Partition}. "
                + $"If this lasts, let the producers write less{advice}";
        }
    }
}

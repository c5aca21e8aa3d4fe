using Broker.Node.Partitions;
using Hosting;

namespace Broker.Node;

/// <summary>Shows operators the transactions that hold back consumers with isolation.level=read_committed, as in Kafka's metrics (KIP-664).</summary>
internal static class TransactionMetrics
{
    /// <summary>The time that a coordinator gets to abort a transaction after its time-out.</summary>
    private const long AbortMs = 5 * 60 * 1000;

    /// <param name="maxTimeoutMs">transaction.max.timeout.ms.</param>
    public static void Write(MetricWriter metrics, PartitionTable partitions, int maxTimeoutMs)
    {
        var lateMs = partitions.Options.Clock.WallMs - maxTimeoutMs - AbortMs;
        var led = partitions.Topics.SelectMany(static topic => topic.Replicas).Where(static partition => partition is { IsOpen: true, IsLeader: true }).ToList();
        metrics.Write(
            "broker_partitions_with_late_transactions",
            "gauge",
            "Partitions that the broker leads and that have a transaction which should have timed out.",
            led.Count(partition => partition.Transactions.HasTransactionSilentSince(lateMs)));
    }
}

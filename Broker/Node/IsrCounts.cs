using Broker.Core.Metadata;
using Hosting;

namespace Broker.Node;

/// <summary>
/// How often the ISRs of the partitions that this broker leads became smaller and larger, as Kafka's IsrShrinksPerSec and IsrExpandsPerSec. One thread at a time
/// may call <see cref="Apply"/>; any thread may read.
/// </summary>
internal sealed class IsrCounts(int nodeId)
{
    private long _shrinks;
    private long _expands;

    /// <summary>How many changes removed a replica from an ISR since the start.</summary>
    public long Shrinks => Volatile.Read(ref _shrinks);

    /// <summary>How many changes added a replica to an ISR since the start.</summary>
    public long Expands => Volatile.Read(ref _expands);

    public void Write(MetricWriter metrics)
    {
        metrics.Write("broker_isr_shrinks_total", "counter", "Times that a replica left the ISR of a partition that the broker leads.", Shrinks);
        metrics.Write("broker_isr_expands_total", "counter", "Times that a replica joined the ISR of a partition that the broker leads.", Expands);
    }

    /// <summary>Counts the changes of <see cref="Metadata.MetadataStore.Applied"/>.</summary>
    public void Apply(ClusterImage before, ClusterImage after, IReadOnlyList<ClusterRecord> records)
    {
        foreach (var change in records.OfType<ClusterRecord.PartitionChanged>())
        {
            // A removed replica also leaves the ISR at the end of a reassignment. That is no sign of trouble.
            if (change.State.Leader == nodeId && before.Find(change.TopicId)?.Find(change.Index) is { } partition)
            {
                _shrinks += partition.InSync.Except(change.State.InSync).Any(change.State.Replicas.Contains) ? 1 : 0;
                _expands += change.State.InSync.Except(partition.InSync).IsEmpty ? 0 : 1;
            }
        }
    }
}

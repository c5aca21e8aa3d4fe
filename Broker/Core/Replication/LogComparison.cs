using Broker.Core.Metadata;
using Kernel.Machines;

namespace Broker.Core.Replication;

/// <summary>A place in a log: the offset after a record, and that record's leader epoch; -1 if the epoch is unknown.</summary>
public readonly record struct LogPosition(int Epoch, long Offset)
{
    /// <summary>Whether a log that ends here has newer records than one that ends at the other position.</summary>
    public bool IsAfter(LogPosition other) => Epoch != other.Epoch ? Epoch > other.Epoch : Offset > other.Offset;
}

/// <summary>What a replica says about its log to a broker that starts.</summary>
/// <param name="End">Where its records on disk end.</param>
/// <param name="Committed">Its high watermark. After a restart, this may be lower than it was.</param>
/// <param name="HasAllOfAsker">Whether it has every record that the starting broker has.</param>
/// <param name="IsLeading">Whether it leads the partition, and no record above <paramref name="Committed"/> was ever committed.</param>
public sealed record ReplicaReport(PartitionReference Partition, LogPosition End, LogPosition Committed, bool HasAllOfAsker, bool IsLeading);

/// <summary>The logs of a broker.</summary>
public interface IReplicaLogs
{
    /// <summary>Where a log's records on disk end; null if it cannot be read.</summary>
    LogPosition? EndOf(PartitionReference partition);

    /// <summary>Whether a log has the record before the position on disk, and therefore all earlier ones, or has deleted it because of its age.</summary>
    bool Contains(PartitionReference partition, LogPosition position);
}

/// <summary>
/// What a broker that starts does before it asks to be unfenced. The metadata may say that it has all committed records of a partition, so that it can be elected
/// without being in the ISR. But its disk may be an older copy. So it compares these logs with the other replicas, and yields its place to a replica that has more.
/// <para>
/// The host works in rounds: it calls <see cref="Begin"/>, asks the brokers, passes their answers on, and calls <see cref="End"/>. Not thread-safe.
/// </para>
/// </summary>
/// <param name="silence">How long to wait for a broker that does not answer. It may start at the same time as this one.</param>
/// <param name="limit">How long to wait in all, also for brokers that answer that they are starting.</param>
public sealed class LogComparison(int nodeId, IReplicaLogs logs, TimeSpan silence, TimeSpan limit, Instant start)
{
    private readonly Dictionary<int, Instant> _heardAt = [];

    // The present round.
    private readonly List<(TopicImage Topic, int Index, LogPosition End)> _compared = [];
    private readonly Dictionary<int, Dictionary<PartitionReference, ReplicaReport>> _answers = [];
    private ClusterImage _image = ClusterImage.Empty;

    /// <summary>Begins a round. Returns the logs to ask each broker about, with the end of this broker's log.</summary>
    /// <param name="image">Metadata that has this process's registration.</param>
    public ILookup<int, (PartitionReference Partition, LogPosition End)> Begin(ClusterImage image)
    {
        _image = image;
        _compared.Clear();
        _answers.Clear();
        foreach (var topic in image.Topics.Values)
        {
            for (var i = 0; i < topic.PartitionCount; i++)
            {
                var partition = topic.Partitions[i];
                var canBeElected = partition.Eligible.Contains(nodeId) || (partition.InSync.IsEmpty && partition.LastKnownEligible.Contains(nodeId));
                if (canBeElected && partition.Replicas.Count > 1 && logs.EndOf(new(topic.Id, i)) is { } end)
                {
                    _compared.Add((topic, i, end));
                }
            }
        }

        return _compared.SelectMany(log => OthersOf(log.Topic.Partitions[log.Index]).Select(id => (Broker: id, Log: log)))
            .ToLookup(static asked => asked.Broker, static asked => (new PartitionReference(asked.Log.Topic.Id, asked.Log.Index), asked.Log.End));
    }

    /// <summary>A broker has answered. It leaves out logs that it cannot read.</summary>
    /// <param name="reports">Null: the broker is starting, and cannot tell yet.</param>
    public void Heard(int broker, IEnumerable<ReplicaReport>? reports, Instant now)
    {
        _heardAt[broker] = now;
        if (reports is not null)
        {
            _answers[broker] = reports.DistinctBy(static report => report.Partition).ToDictionary(static report => report.Partition);
        }
    }

    /// <summary>Ends a round. Returns whether the broker may be unfenced. If not, the host sends the yields to the controller, if there are any, and begins the next round.</summary>
    public bool End(Instant now, out IReadOnlyList<PartitionYield> yields)
    {
        var found = new List<PartitionYield>();
        var waits = false;
        foreach (var (topic, index, end) in _compared)
        {
            var (partition, reference) = (topic.Partitions[index], new PartitionReference(topic.Id, index));
            var reports = OthersOf(partition).Where(id => _answers.GetValueOrDefault(id)?.ContainsKey(reference) == true)
                .Select(id => (Broker: id, Report: _answers[id][reference], IsComplete: partition.InSync.Contains(id) || partition.Eligible.Contains(id))).ToList();

            // A leader knows exactly what is committed.
            if (reports.Exists(other => other.Broker == partition.Leader && other.Report.IsLeading))
            {
                reports.RemoveAll(other => other.Broker != partition.Leader || logs.Contains(reference, other.Report.Committed));
            }
            else if (OthersOf(partition).Any(id => IsAwaited(id, now)))
            {
                waits = true;
                continue;
            }
            else
            {
                reports.RemoveAll(other => !HasMore(other.Report, other.IsComplete, end));
            }

            if (reports.Count > 0)
            {
                var best = reports.MaxBy(static other => (other.IsComplete, other.Report.End.Epoch, other.Report.End.Offset)).Broker;
                found.Add(new(topic.Id, index, partition.PartitionEpoch, new(best, _image.Brokers.GetValueOrDefault(best)?.BrokerEpoch ?? -1)));
            }
        }

        yields = found;
        return !waits && found.Count == 0;
    }

    private IEnumerable<int> OthersOf(PartitionImage partition) => partition.Replicas.Where(id => id != nodeId);

    /// <summary>Every replica is awaited, because those that have answered may have old disks too.</summary>
    private bool IsAwaited(int broker, Instant now) =>
        !_answers.ContainsKey(broker) && now - start < limit && now - _heardAt.GetValueOrDefault(broker, start) < silence;

    /// <summary>
    /// Whether another replica is the safer choice. One that the metadata does not call complete must show that this loses nothing, or that this log lacks committed
    /// records. A later epoch alone does not show it: leaders also commit the records of earlier epochs.
    /// <para>
    /// This also holds for mirrors and forks. If the longer log is an old one with records that the mirror has removed since, these return, and are found to differ from the home's.
    /// </para>
    /// </summary>
    private bool HasMore(ReplicaReport other, bool isComplete, LogPosition end)
    {
        var lacksCommitted = !logs.Contains(other.Partition, other.Committed);
        return isComplete
            ? lacksCommitted || other.End.IsAfter(end)
            : other.End.IsAfter(end) && (other.HasAllOfAsker || lacksCommitted);
    }
}

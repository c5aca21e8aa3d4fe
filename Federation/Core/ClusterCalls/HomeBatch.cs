using Federation.Core.RegionControl;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.ClusterCalls;

/// <summary>
/// The procedure that carries out the calls of many topics together. It has one request at a time at each broker, so a failover needs no
/// more connections for a thousand topics than for one.
/// </summary>
internal static class HomeBatch
{
    /// <summary>Completes each call with its result or its failure. Fails if the cluster's brokers cannot be found.</summary>
    /// <param name="calls"><see cref="CountPartitions"/>, <see cref="ReadReplicas"/> and <see cref="AlterHome"/>.</param>
    public static IEnumerable<RegionCall> Run(IReadOnlyList<RegionCall> calls)
    {
        var counts = calls.OfType<CountPartitions>().ToList();
        var reads = calls.OfType<ReadReplicas>().ToList();
        var changes = calls.OfType<AlterHome>().ToList();
        var brokers = new ClusterBrokers();
        var topics = counts.Select(static count => count.TopicId).Concat(changes.Select(static change => change.TopicId));
        yield return All.One(brokers.Find(topics));
        counts.ForEach(count => count.Complete(brokers.PartitionsOf(count.TopicId)));

        // A broker that has not answered would delay the changes for another timeout.
        var read = All.One(ReplicaReader.Read(brokers, reads)) with { MayFail = true };
        yield return read;
        var alter = All.One(read.Failure is null ? HomeChanges.AlterMany(brokers, changes) : []) with { MayFail = true };
        yield return alter;
        reads.ForEach(call => call.Failure = read.Failure);
        changes.ForEach(call => call.Failure ??= read.Failure ?? alter.Failure);
    }
}

using Federation.Clusters;
using Federation.Control.Regions;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Protocol.Wire;

namespace Federation.Control.Moves;

/// <summary>
/// The calls to a region's cluster for moving a topic's home. They throw <see cref="IOException"/> when a broker cannot be reached in time or a partition has no
/// leader.
/// </summary>
public interface IHomeCluster
{
    /// <summary>Whether it gets <see cref="Core.Recovery.ClusterStamp"/>s.</summary>
    bool HasStamps => false;

    /// <summary>Which brokers the cluster has. For Apache Kafka, <see cref="Core.ApacheKafka.KafkaHomes"/> replaces most of the other calls.</summary>
    Task<ClusterKind> KindAsync(CancellationToken cancel) => Task.FromResult(ClusterKind.Federation);

    /// <summary>Connections for the requests of one procedure to Apache Kafka. The caller disposes them.</summary>
    IKafkaBrokers OpenKafka() => throw new NotSupportedException();

    /// <summary>How many partitions the topic has on this cluster; 0 if the broker that was asked does not know the topic.</summary>
    Task<int> PartitionsAsync(Guid topicId, CancellationToken cancel);

    /// <summary>
    /// Makes this cluster the topic's home, or a replica of another region, as the task says. Returns when this is durable on every broker and all earlier appends
    /// are committed. Repeating it is harmless.
    /// </summary>
    /// <param name="cuts">If another region is the home: the records to remove from this replica, from the start of each range to the end of the log.</param>
    Task<HomeAnswer> AlterHomeAsync(Guid topicId, HomeTask task, IReadOnlyList<OffsetRange> cuts, CancellationToken cancel);

    /// <summary>
    /// Compares this replica with the home's log, and returns the cut with the offsets from which they really differ. The cluster must refuse writes to the topic.
    /// </summary>
    /// <param name="ends">The end offsets of the replica's partitions.</param>
    /// <param name="home">The topic's home region.</param>
    Task<ReplicaCut> CompareAsync(FederatedTopic topic, ReplicaCut cut, IReadOnlyList<long> ends, IRegionPeer home, CancellationToken cancel);

    /// <summary>
    /// Copies records of a topic, at the same offsets, to a read-only topic of this cluster that no producer, link or retention changes. Repeating it completes
    /// an interrupted copy.
    /// </summary>
    /// <returns>Null when the copy is complete, else the reason why the cluster refuses it.</returns>
    Task<string?> KeepAsync(FederatedTopic topic, TopicFork fork, CancellationToken cancel);

    /// <summary>
    /// Appends the records of one partition of a fork to the topic, whose home is this cluster. Records that the topic already has are left out, so repeating it
    /// completes an interrupted run.
    /// </summary>
    /// <param name="keeper">The region that keeps the fork.</param>
    Task<ReconciledRange> ReconcileAsync(FederatedTopic topic, TopicFork fork, OffsetRange range, IRegionPeer keeper, CancellationToken cancel);

    /// <summary>Deletes a fork's topic from this cluster. Returns null when it does not exist any more, else the reason why the cluster refuses it.</summary>
    Task<string?> DiscardAsync(FederatedTopic topic, TopicFork fork, CancellationToken cancel);

    /// <summary>Deletes the topic with this id from this cluster. Returns null when it does not exist any more, else the reason why the cluster refuses it.</summary>
    Task<string?> DeleteAsync(Guid topicId, CancellationToken cancel) => throw new NotSupportedException();

    /// <summary>The states of those of some topics that the cluster has; null if it cannot tell, because it is Apache Kafka.</summary>
    Task<IReadOnlyList<ReplicaState>?> ReadReplicasAsync(IReadOnlyList<Guid> topics, CancellationToken cancel) => Task.FromResult<IReadOnlyList<ReplicaState>?>(null);

    /// <summary>
    /// Creates a topic whose home is this cluster, or adds partitions to it. Until it is promoted, it accepts only <see cref="AppendAsync"/>. Returns null, or the reason why the
    /// cluster refuses it.
    /// </summary>
    Task<string?> OpenAsync(FederatedTopic topic, int partitions, CancellationToken cancel) => throw new NotSupportedException();

    /// <inheritdoc cref="RegionCall.RestoreLogs"/>
    Task<IReadOnlyList<long>> RestoreLogsAsync(FederatedTopic topic, CancellationToken cancel) => Task.FromResult<IReadOnlyList<long>>([]);

    /// <summary>Appends another replica's batches at their own offsets, to a topic whose home is this cluster and that is not promoted yet.</summary>
    Task<AppendAnswer> AppendAsync(RegionCall.AppendRecords append, CancellationToken cancel) => throw new NotSupportedException();

    /// <summary>Returns the result of a <see cref="BundleCall"/>, of a call about groups, or of a read over the link.</summary>
    Task<object?> CarryOutAsync(RegionCall bundleCall, CancellationToken cancel) => throw new NotSupportedException();
}

/// <summary>The cluster's answer to a change of the home.</summary>
/// <param name="Ends">Committed end offset of every partition, by number; empty with an error.</param>
public sealed record HomeAnswer(ErrorCode Error, string? Message, IReadOnlyList<long> Ends)
{
    /// <summary>If the cluster is the home: the partitions in which producers have left out records since the last failover.</summary>
    public IReadOnlyList<SkippedRecords> Skipped { get; init; } = [];
}

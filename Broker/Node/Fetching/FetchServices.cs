using Broker.Node.Apis;
using Broker.Node.Partitions;
using Broker.Node.Replication;
using Broker.Node.Waiting;

namespace Broker.Node.Fetching;

/// <summary>What fetches need of their node. One for all of them.</summary>
/// <param name="NodeId">This broker's id.</param>
/// <param name="FindBroker">Finds the addresses of other leaders for clients (KIP-951).</param>
/// <param name="MaxBytes">What one answer may hold (fetch.max.bytes).</param>
/// <param name="Selector">Sends consumers to other replicas; null: all consumers read from the leader.</param>
/// <param name="Throttle">Delays followers that catch up; null: no follower is delayed.</param>
internal sealed record FetchServices(
    PartitionTable Partitions,
    FetchSessions Sessions,
    TimingWheel Wheel,
    int NodeId,
    int MaxBytes,
    FindBroker FindBroker,
    RackAwareReplicaSelector? Selector,
    ReplicationThrottle? Throttle)
{
    /// <inheritdoc cref="NodeMetrics.DeliveryTimes"/>
    public Hosting.DurationHistogram? DeliveryTimes { get; init; }
}

using Broker.Node.Fetching;
using Broker.Node.Partitions;
using Broker.Node.Replication;
using Broker.Node.Waiting;
using Protocol.Transport;
using Protocol.Wire;

namespace Broker.Node.Apis;

/// <summary>Fetch (key 1), versions 4 to 18, with long polls and incremental sessions. The work is done by <see cref="FetchOperation"/>.</summary>
internal sealed class FetchApi : IApi
{
    private readonly RequestPool<FetchOperation> _operations;

    /// <param name="partitions">What is read.</param>
    /// <param name="sessions">The node's incremental sessions.</param>
    /// <param name="wheel">Ends long polls.</param>
    /// <param name="nodeId">This broker's id, for answers that name the leader (KIP-951).</param>
    /// <param name="maxBytes">What one answer may hold (fetch.max.bytes).</param>
    /// <param name="findBroker">Finds the addresses of other brokers for clients; null: there are no other brokers.</param>
    /// <param name="isRackAware">Whether consumers are sent to followers in their own rack (KIP-392).</param>
    /// <param name="throttle">Delays followers that catch up (KIP-73); null: no follower is delayed.</param>
    /// <param name="metrics">Gets the times until records reach consumers; null: they are not measured.</param>
    internal FetchApi(
        PartitionTable partitions,
        FetchSessions sessions,
        TimingWheel wheel,
        int nodeId,
        int maxBytes,
        FindBroker? findBroker = null,
        bool isRackAware = false,
        ReplicationThrottle? throttle = null,
        NodeMetrics? metrics = null)
    {
        var find = findBroker ?? (static (_, _) => null);
        var selector = isRackAware ? new RackAwareReplicaSelector(nodeId, find) : null;
        var services = new FetchServices(partitions, sessions, wheel, nodeId, maxBytes, find, selector, throttle) { DeliveryTimes = metrics?.DeliveryTimes };
        _operations = new(pool => new FetchOperation(services, pool));
    }

    public ApiKey Key => ApiKey.Fetch;

    public VersionRange Versions => new(4, 18);

    public ValueTask<Answer> HandleAsync(RequestContext context) => _operations.Rent().Run(context);
}

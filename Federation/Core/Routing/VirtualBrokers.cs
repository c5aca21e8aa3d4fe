using System.Collections.Immutable;
using System.Net;
using Federation.Core.Tenancy;
using Protocol.Wire.Messages;

namespace Federation.Core.Routing;

/// <summary>A gateway as clients see it: a broker of their cluster.</summary>
public readonly record struct VirtualBroker(int NodeId, string Host, int Port)
{
    /// <summary>Its availability zone; null for none.</summary>
    internal string? Zone { get; init; }

    /// <summary>The advertised address of the broker in its process; null if there is none.</summary>
    internal DnsEndPoint? Broker { get; init; }

    /// <summary>Whether a broker is in its process. A gateway without one is beside the brokers on its host.</summary>
    internal bool IsBeside(BrokerAddress broker) => Broker is null ? Host == broker.Host
        : Broker.Port == broker.Port && Broker.Host == broker.Host;
}

/// <summary>
/// A region's gateways as the clients of one tenant and listener see them. A hash spreads groups over them, and
/// <see cref="PartitionGateways"/> the partitions: when a gateway leaves, only its own ones move. All gateways decide the same without
/// talking to each other. Every gateway serves every request, so a client with old metadata gets no error. Immutable.
/// <para>
/// Partitions show their real numbers of replicas. If the gateways have too few ids for that, aliases follow them: further broker ids with the address of a gateway.
/// An alias never leads or coordinates.
/// </para>
/// </summary>
public sealed class VirtualBrokers
{
    /// <summary>The id of the first alias. Gateways have lower ids.</summary>
    public const int FirstAlias = 1_000_001;

    /// <summary>Aliases are listed until there are this many brokers. Admin clients open a connection to each broker.</summary>
    private const int MaxListed = 5;

    private readonly VirtualBroker _own;
    private readonly ImmutableArray<VirtualBroker> _all;
    private readonly ulong _seed;

    /// <param name="tenant">Is part of the hash. Otherwise topics of the same name, which tenants often have, would all be on the same gateways.</param>
    /// <param name="own">The gateway that answers the client.</param>
    /// <param name="others">The other gateways that serve clients.</param>
    /// <param name="isLeaving">Whether this gateway is about to stop. Clients then see only the other gateways, if there are any.</param>
    public VirtualBrokers(string tenant, VirtualBroker own, IEnumerable<VirtualBroker> others, bool isLeaving = false)
    {
        _own = own;
        _seed = GatewayHash.Of(tenant);
        ImmutableArray<VirtualBroker> rest = [.. others.Where(other => other.NodeId != own.NodeId).DistinctBy(static other => other.NodeId)];
        _all = [.. (isLeaving && rest.Length > 0 ? rest : rest.Add(own)).OrderBy(static broker => broker.NodeId)];
    }

    /// <summary>Whether clients see a gateway with this id.</summary>
    public bool Has(int nodeId) => PositionOf(nodeId) >= 0;

    /// <summary>Whether a broker id is that of an alias that clients may see as a broker.</summary>
    public static bool IsAlias(int nodeId) => nodeId is >= FirstAlias and < FirstAlias + MaxListed;

    /// <summary>
    /// The real broker for a broker in a client's assignment of replicas; null if there is none. Different ids get different brokers, as far as the cluster has enough.
    /// </summary>
    public int? Place(int nodeId, RouteTable routes)
    {
        var real = routes.Brokers;
        var position = IsAlias(nodeId) ? _all.Length + nodeId - FirstAlias : PositionOf(nodeId);
        return position < 0 || real.Count == 0 || (IsAlias(nodeId) && position >= real.Count) ? null : real.Keys.ElementAt(position % real.Count);
    }

    /// <summary>How many aliases have this gateway's address, for a client that sees so many brokers.</summary>
    public int CountOwnAliases(int brokers) =>
        Enumerable.Range(0, Math.Min(brokers, MaxListed)).Skip(_all.Length).Count(at => _all[at % _all.Length].NodeId == _own.NodeId);

    /// <summary>The replicas that clients see of a partition with so many, if its real brokers are not known.</summary>
    public List<int> ReplicasOf(string topic, int partition, int count) =>
        ByHash.ReplicasOf(topic, partition, PartitionRoute.Unknown, count);

    /// <summary>The gateways of partitions for a client in a zone, which is null if it is not known.</summary>
    internal PartitionGateways For(RouteTable routes, string? clientZone) => new(_all, _seed, routes, clientZone);

    private PartitionGateways ByHash => For(RouteTable.Empty, clientZone: null);

    internal bool IsAlone => _all.Length == 1 && _all[0].NodeId == _own.NodeId;

    /// <summary>The broker that clients see as the leader of a partition, if its real brokers are not known.</summary>
    public VirtualBroker LeaderOf(string topic, int partition) => ByHash.LeaderOf(topic, partition, PartitionRoute.Unknown);

    /// <summary>The broker that clients see as the coordinator of a group or a transaction, by the tenant's name.</summary>
    public VirtualBroker CoordinatorOf(string key)
    {
        var hash = GatewayHash.Of(key, _seed);
        return _all.MaxBy(gateway => GatewayHash.Weight(hash, gateway.NodeId));
    }

    /// <summary>Whether this gateway is the one that lists the group. Clients ask all brokers and join their answers.</summary>
    public bool Lists(string group) => CoordinatorOf(group).NodeId == _own.NodeId;

    /// <summary>Whether this gateway is the result of <see cref="LeaderOf"/>.</summary>
    public bool Lists(string topic, int partition) => LeaderOf(topic, partition).NodeId == _own.NodeId;

    /// <summary>Puts the gateways into an answer, without aliases.</summary>
    public void Spread(MetadataResponse answer) => Spread(answer, brokers: 0);

    /// <inheritdoc cref="Spread(MetadataResponse)"/>
    public void Spread(DescribeClusterResponse answer) => Spread(answer, brokers: 0);

    /// <inheritdoc cref="Spread(MetadataResponse)"/>
    public void Spread(ListConfigResourcesResponse answer) => Spread(answer, brokers: 0);

    /// <summary>Puts the gateways into an answer that has the tenant's names.</summary>
    /// <param name="brokers">How many brokers the client should see. Aliases are added if there are fewer gateways.</param>
    public void Spread(MetadataResponse answer, int brokers) => Spread(answer, brokers, ByHash);

    /// <summary>The same for an answer whose partitions still have their real brokers.</summary>
    internal void Spread(MetadataResponse answer, int brokers, PartitionGateways gateways)
    {
        foreach (var topic in answer.Topics)
        {
            foreach (var p in topic.Partitions)
            {
                p.LeaderId = gateways.Show(topic.Name, p.PartitionIndex, p.LeaderId, p.ReplicaNodes, p.OfflineReplicas, p.IsrNodes);
            }
        }

        if (answer.Brokers.Count == 0)
        {
            answer.ControllerId = -1;
            return;
        }

        var rack = answer.Brokers[0].Rack;
        answer.Brokers = [.. Listed(brokers).Select(broker => new MetadataResponse.MetadataResponseBroker
        {
            NodeId = broker.NodeId, Host = broker.Host, Port = broker.Port, Rack = broker.Zone ?? rack,
        })];
        answer.ControllerId = Controller;
    }

    /// <summary>Puts the gateways into the partitions of an answer that has the tenant's names.</summary>
    public void Spread(DescribeTopicPartitionsResponse answer) => Spread(answer, ByHash);

    /// <summary>The same for an answer whose partitions still have their real brokers.</summary>
    internal static void Spread(DescribeTopicPartitionsResponse answer, PartitionGateways gateways)
    {
        foreach (var topic in answer.Topics)
        {
            foreach (var partition in topic.Partitions)
            {
                partition.LeaderId = gateways.Show(
                    topic.Name, partition.PartitionIndex, partition.LeaderId,
                    partition.ReplicaNodes, partition.OfflineReplicas, partition.IsrNodes, partition.EligibleLeaderReplicas, partition.LastKnownElr);
            }
        }
    }

    /// <inheritdoc cref="Spread(MetadataResponse, int)"/>
    public void Spread(DescribeClusterResponse answer, int brokers)
    {
        if (answer.Brokers.Count == 0)
        {
            return;
        }

        var rack = answer.Brokers[0].Rack;
        answer.Brokers = [.. Listed(brokers).Select(broker => new DescribeClusterResponse.DescribeClusterBroker
        {
            BrokerId = broker.NodeId, Host = broker.Host, Port = broker.Port, Rack = broker.Zone ?? rack,
        })];
        answer.ControllerId = Controller;
    }

    /// <summary>Puts the gateways in place of the coordinators, in an answer that has the tenant's names.</summary>
    /// <param name="key">The key of the request, which answers before version 4 do not have.</param>
    public void Spread(FindCoordinatorResponse answer, string key)
    {
        if (IsAlone)
        {
            return;
        }

        if (answer.NodeId >= 0)
        {
            (answer.NodeId, answer.Host, answer.Port) = CoordinatorOf(key);
        }

        foreach (var coordinator in answer.Coordinators.Where(static coordinator => coordinator.NodeId >= 0))
        {
            (coordinator.NodeId, coordinator.Host, coordinator.Port) = CoordinatorOf(coordinator.Key);
        }
    }

    /// <inheritdoc cref="Spread(MetadataResponse, int)"/>
    public void Spread(ListConfigResourcesResponse answer, int brokers)
    {
        // The answer has one broker (see AnswerFilter).
        if (answer.ConfigResources.FindIndex(static resource => resource.ResourceType == ResourceTypes.Broker) is >= 0 and var at)
        {
            answer.ConfigResources.RemoveAt(at);
            answer.ConfigResources.InsertRange(
                at, Listed(brokers).Select(static broker => new ListConfigResourcesResponse.ConfigResource { ResourceType = ResourceTypes.Broker, ResourceName = $"{broker.NodeId}" }));
        }
    }

    /// <summary>Clients send changes of topics to the controller. With this gateway as the controller, their next question goes to the broker that made the change.</summary>
    private int Controller => _all.Contains(_own) ? _own.NodeId : _all[0].NodeId;

    /// <summary>The gateways, and then aliases until there are so many brokers.</summary>
    private IEnumerable<VirtualBroker> Listed(int brokers) =>
        _all.Concat(Enumerable.Range(0, Math.Max(0, Math.Min(brokers, MaxListed) - _all.Length))
            .Select(alias => _all[alias % _all.Length] with { NodeId = FirstAlias + alias }));

    private int PositionOf(int nodeId)
    {
        var position = _all.Length - 1;
        while (position >= 0 && _all[position].NodeId != nodeId)
        {
            position--;
        }

        return position;
    }
}

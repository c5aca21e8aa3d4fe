using System.Collections.Immutable;
using Federation.Core.Tenancy;
using Protocol.Wire.Messages;

namespace Federation.Core.Routing;

/// <summary>A gateway as clients see it: a broker of their cluster.</summary>
public readonly record struct VirtualBroker(int NodeId, string Host, int Port);

/// <summary>
/// A region's gateways as the clients of one tenant and listener see them. Rendezvous hashing spreads partitions and groups over them: when a gateway leaves,
/// only its partitions and groups move. All gateways decide the same without talking to each other. Every gateway serves every request, so a client with old
/// metadata gets no error. Immutable.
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

    private const ulong FirstHash = 0xCBF29CE484222325;
    private const ulong HashFactor = 0x100000001B3;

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
        _seed = Hash(FirstHash, tenant);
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

    /// <summary>The replicas that clients see of a partition with so many, by the tenant's name of the topic.</summary>
    public List<int> ReplicasOf(string topic, int partition, int count) =>
        [.. Enumerable.Range(0, count).Select(position => IdAt(position, PositionOf(LeaderOf(topic, partition).NodeId)))];

    private bool IsAlone => _all.Length == 1 && _all[0].NodeId == _own.NodeId;

    /// <summary>The broker that clients see as the leader of a partition, by the tenant's name of the topic.</summary>
    public VirtualBroker LeaderOf(string topic, int partition) => IsAlone ? _own : Choose((Hash(_seed, topic) ^ (uint)partition) * HashFactor);

    /// <summary>The broker that clients see as the coordinator of a group or a transaction, by the tenant's name.</summary>
    public VirtualBroker CoordinatorOf(string key) => IsAlone ? _own : Choose(Hash(_seed, key));

    /// <summary>Whether this gateway is the one that lists the group. Clients ask all brokers and join their answers.</summary>
    public bool Lists(string group) => CoordinatorOf(group).NodeId == _own.NodeId;

    /// <summary>Whether this gateway is the one that reports the size of the partition.</summary>
    public bool Lists(string topic, int partition) => LeaderOf(topic, partition).NodeId == _own.NodeId;

    /// <summary>Puts the gateways into an answer, without aliases.</summary>
    public void Spread(MetadataResponse answer) => Spread(answer, brokers: 0);

    /// <inheritdoc cref="Spread(MetadataResponse)"/>
    public void Spread(DescribeClusterResponse answer) => Spread(answer, brokers: 0);

    /// <inheritdoc cref="Spread(MetadataResponse)"/>
    public void Spread(ListConfigResourcesResponse answer) => Spread(answer, brokers: 0);

    /// <summary>Puts the gateways into an answer that has the tenant's names, and this gateway in place of every broker.</summary>
    /// <param name="brokers">How many brokers the client should see. Aliases are added if there are fewer gateways.</param>
    public void Spread(MetadataResponse answer, int brokers)
    {
        if (answer.Brokers.Count == 0)
        {
            return;
        }

        var rack = answer.Brokers[0].Rack;
        answer.Brokers = [.. Listed(brokers).Select(broker => new MetadataResponse.MetadataResponseBroker { NodeId = broker.NodeId, Host = broker.Host, Port = broker.Port, Rack = rack })];
        answer.ControllerId = Controller;
        foreach (var topic in answer.Topics)
        {
            foreach (var partition in topic.Partitions)
            {
                partition.LeaderId = Lead(topic.Name, partition.PartitionIndex, partition.LeaderId, partition.ReplicaNodes, partition.OfflineReplicas, partition.IsrNodes);
            }
        }
    }

    /// <summary>Puts the gateways into the partitions of an answer that has the tenant's names.</summary>
    public void Spread(DescribeTopicPartitionsResponse answer)
    {
        foreach (var topic in answer.Topics)
        {
            foreach (var partition in topic.Partitions)
            {
                partition.LeaderId = Lead(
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
        answer.Brokers = [.. Listed(brokers).Select(broker => new DescribeClusterResponse.DescribeClusterBroker { BrokerId = broker.NodeId, Host = broker.Host, Port = broker.Port, Rack = rack })];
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

    /// <summary>FNV-1a. The runtime's own hash differs between processes.</summary>
    private static ulong Hash(ulong hash, string text)
    {
        foreach (var c in text)
        {
            hash = (hash ^ c) * HashFactor;
        }

        return hash;
    }

    /// <summary>The gateways, and then aliases until there are so many brokers.</summary>
    private IEnumerable<VirtualBroker> Listed(int brokers) =>
        Enumerable.Range(0, Math.Max(_all.Length, Math.Min(brokers, MaxListed))).Select(position => _all[position % _all.Length] with { NodeId = IdAt(position, first: 0) });

    /// <summary>The id at a position of the list that has all gateways, beginning with the given one, and then the aliases.</summary>
    private int IdAt(int position, int first) => position < _all.Length ? _all[(first + position) % _all.Length].NodeId : FirstAlias + position - _all.Length;

    private int PositionOf(int nodeId)
    {
        var position = _all.Length - 1;
        while (position >= 0 && _all[position].NodeId != nodeId)
        {
            position--;
        }

        return position;
    }

    /// <summary>Returns the partition's new leader, and replaces the ids in its lists. The leader is the first replica, and offline replicas are the last.</summary>
    /// <param name="states">Lists that have no replica in common, beginning with the in-sync replicas.</param>
    private int Lead(string? topic, int partition, int leader, List<int> replicas, List<int> offline, params ReadOnlySpan<List<int>?> states)
    {
        var broker = LeaderOf(topic ?? "", partition).NodeId;
        var first = PositionOf(broker);
        Fill(replicas, 0);
        Fill(offline, Math.Max(leader < 0 ? 0 : 1, replicas.Count - offline.Count));
        var next = 0;
        foreach (var list in states)
        {
            var count = list?.Count ?? 0;
            Fill(list, Math.Max(0, Math.Min(next, replicas.Count - count)));
            next += count;
        }

        return leader < 0 ? leader : broker;

        void Fill(List<int>? list, int from)
        {
            for (var i = 0; list is not null && i < list.Count; i++)
            {
                list[i] = IdAt(from + i, first);
            }
        }
    }

    /// <summary>The broker with the greatest weight for a key. A broker's weight does not depend on the other brokers.</summary>
    private VirtualBroker Choose(ulong key)
    {
        var chosen = _all[0];
        var most = Weight(key, chosen.NodeId);
        foreach (var broker in _all)
        {
            if (Weight(key, broker.NodeId) is var weight && weight > most)
            {
                (chosen, most) = (broker, weight);
            }
        }

        return chosen;
    }

    private static ulong Weight(ulong key, int nodeId)
    {
        // The finalizer of MurmurHash3: each bit of the input changes half of the result.
        var z = key ^ ((ulong)(uint)nodeId * 0x9E3779B97F4A7C15);
        z = (z ^ (z >> 33)) * 0xFF51AFD7ED558CCD;
        z = (z ^ (z >> 33)) * 0xC4CEB9FE1A85EC53;
        return z ^ (z >> 33);
    }
}

using System.Collections.Immutable;

namespace Federation.Core.Routing;

/// <summary>
/// Chooses the gateways that one client sees as the replicas of partitions (decision 50). The choice depends only on the arguments, so all
/// gateways make the same one. Topics have the tenant's names. Immutable.
/// </summary>
/// <param name="all">The gateways that serve clients, ordered by id.</param>
/// <param name="seed">The hash of the tenant.</param>
/// <param name="clientZone">Null if it is not known.</param>
internal sealed class PartitionGateways(ImmutableArray<VirtualBroker> all, ulong seed, RouteTable routes, string? clientZone)
{
    // An operator adds a gateway without a broker so that it carries load. So it keeps its share of the partitions.
    private readonly int[] _separate =
        [.. all.Where(one => one.Broker is null && !routes.Brokers.Values.Any(one.IsBeside)).Select(static one => one.NodeId)];

    /// <summary>A gateway in the client's zone, or else near the real leader.</summary>
    public VirtualBroker LeaderOf(string topic, int partition, PartitionRoute route)
    {
        var key = GatewayHash.Of(topic, partition, seed);
        return HasGatewayIn(clientZone) ? Near(key, routes.FindIn(clientZone!, route.Leader, route.Replicas), clientZone)
            : Near(key, route.Leader, routes.ZoneOf(route.Leader));
    }

    /// <summary>The gateway for a consumer with client.rack. Null if its zone lacks a gateway or a replica.</summary>
    public VirtualBroker? ReaderOf(string topic, int partition, PartitionRoute route, string rack) =>
        HasGatewayIn(rack) && routes.FindIn(rack, route.Leader, route.Replicas) is >= 0 and var replica
            ? Near(GatewayHash.Of(topic, partition, seed), replica, rack)
            : null;

    /// <summary>
    /// The leader, then gateways in the zones of the running replicas, then other gateways and aliases. The Java client follows
    /// <see cref="ReaderOf"/> only to a replica, and its assignors use the replicas' racks.
    /// </summary>
    public List<int> ReplicasOf(string topic, int partition, PartitionRoute route, int count)
    {
        var leader = LeaderOf(topic, partition, route);
        var ids = new List<int>(count);
        Add(leader.NodeId);
        foreach (var replica in route.Replicas)
        {
            if (routes.ZoneOf(replica) is { } zone && ReaderOf(topic, partition, route, zone) is { } reader)
            {
                Add(reader.NodeId);
            }
        }

        for (var (i, first) = (1, all.IndexOf(leader)); ids.Count < count; i++)
        {
            Add(i < all.Length ? all[(first + i) % all.Length].NodeId : VirtualBrokers.FirstAlias + i - all.Length);
        }

        return ids;

        void Add(int id)
        {
            if (ids.Count < count && !ids.Contains(id))
            {
                ids.Add(id);
            }
        }
    }

    /// <summary>Replaces the real ids in a partition's lists, and returns its leader. Offline replicas are the last ones.</summary>
    /// <param name="states">Lists that have no replica in common, beginning with the in-sync replicas.</param>
    public int Show(string? topic, int partition, int leader, List<int> replicas, List<int> offline, params ReadOnlySpan<List<int>?> states)
    {
        var longest = Math.Max(replicas.Count, offline.Count + 1);
        foreach (var list in states)
        {
            longest = Math.Max(longest, list?.Count ?? 0);
        }

        var ids = ReplicasOf(topic ?? "", partition, new(leader, [.. replicas]), longest);
        Fill(replicas, 0);
        Fill(offline, Math.Max(leader < 0 ? 0 : 1, replicas.Count - offline.Count));
        var next = 0;
        foreach (var list in states)
        {
            var count = list?.Count ?? 0;
            Fill(list, Math.Max(0, Math.Min(next, replicas.Count - count)));
            next += count;
        }

        return leader < 0 ? leader : ids[0];

        void Fill(List<int>? list, int from)
        {
            for (var i = 0; list is not null && i < list.Count; i++)
            {
                list[i] = ids[from + i];
            }
        }
    }

    private bool HasGatewayIn(string? zone) => zone is not null && Best(key: 0, zone, beside: null) is not null;

    private VirtualBroker Near(ulong key, int broker, string? zone)
    {
        var hashed = Best(key, zone, beside: null) ?? Best(key, zone = null, beside: null)!.Value;
        if (_separate.Contains(hashed.NodeId) || !routes.Brokers.TryGetValue(broker, out var address))
        {
            return hashed;
        }

        return Best(key, zone, address) ?? hashed;
    }

    /// <summary>The gateway with the greatest weight among those that meet the conditions that are not null.</summary>
    private VirtualBroker? Best(ulong key, string? zone, BrokerAddress? beside)
    {
        (VirtualBroker? Gateway, ulong Weight) best = default;
        foreach (var gateway in all)
        {
            var fits = (zone is null || gateway.Zone == zone) && (beside is null || gateway.IsBeside(beside.Value));
            if (fits && GatewayHash.Weight(key, gateway.NodeId) is var weight && weight >= best.Weight)
            {
                best = (gateway, weight);
            }
        }

        return best.Gateway;
    }
}

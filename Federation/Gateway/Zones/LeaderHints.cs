using Federation.Core.Routing;
using Federation.Gateway.Connections;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Zones;

/// <summary>
/// Where a broker's error names the new leader (KIP-951), names the gateway near that leader. The answers have the tenant's names, and
/// still the real leaders.
/// </summary>
internal static class LeaderHints
{
    public static void Translate(GatewayRequest r, ProduceResponse response)
    {
        HashSet<VirtualBroker>? named = null;
        foreach (var topic in response.Responses)
        {
            foreach (var partition in topic.PartitionResponses)
            {
                var hint = partition.CurrentLeader;
                hint.LeaderId = GatewayOf(r, topic.Name, topic.TopicId, partition.Index, hint.LeaderId, ref named);
            }
        }

        if (response.NodeEndpoints.Count > 0)
        {
            response.NodeEndpoints.Clear();
            foreach (var one in named ?? [])
            {
                response.NodeEndpoints.Add(new() { NodeId = one.NodeId, Host = one.Host, Port = one.Port, Rack = RackOf(r, one) });
            }
        }
    }

    public static void Translate(GatewayRequest r, FetchResponse response)
    {
        HashSet<VirtualBroker>? named = null;
        foreach (var topic in response.Responses)
        {
            foreach (var partition in topic.Partitions)
            {
                var hint = partition.CurrentLeader;
                hint.LeaderId = GatewayOf(r, topic.Topic, topic.TopicId, partition.PartitionIndex, hint.LeaderId, ref named);
            }
        }

        if (response.NodeEndpoints.Count > 0)
        {
            response.NodeEndpoints.Clear();
            foreach (var one in named ?? [])
            {
                response.NodeEndpoints.Add(new() { NodeId = one.NodeId, Host = one.Host, Port = one.Port, Rack = RackOf(r, one) });
            }
        }
    }

    private static string RackOf(GatewayRequest r, VirtualBroker gateway) => gateway.Zone ?? r.Tenant.View.Region.Name;

    private static int GatewayOf(GatewayRequest r, string topic, Guid id, int partition, int leader, ref HashSet<VirtualBroker>? named)
    {
        if (leader < 0)
        {
            return leader;
        }

        // The id of another region's broker means nothing here.
        var stays = r.ForwardedTo is not null || (r.ClientZone is { } zone && zone == r.Connection.Zone.Own);
        var name = id == Guid.Empty ? topic : r.Tenant.NameOf(id);
        var gateway = stays ? r.Tenant.Own : r.Gateways.LeaderOf(name ?? "", partition, new(leader, []));
        (named ??= []).Add(gateway);
        return gateway.NodeId;
    }
}

using Federation.Gateway.Connections;
using Federation.Gateway.Upstream;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Zones;

/// <summary>Counts the bytes of records that cross a socket to a broker, and those that cross between zones.</summary>
internal static class RecordPaths
{
    /// <summary>Counts a request that a broker has received. Both messages have the cluster's names.</summary>
    /// <param name="answer">Null for acks=0.</param>
    public static void Count(GatewayRequest r, UpstreamLink link, IWireMessage request, IWireMessage? answer)
    {
        var bytes = (request, answer) switch
        {
            (ProduceRequest produce, _) => produce.TopicData.Sum(static t => t.PartitionData.Sum(static p => (long)p.Records.LengthBytes)),
            (_, FetchResponse fetch) => BytesOf(fetch),
            (_, ShareFetchResponse share) => share.Responses.Sum(static t => t.Partitions.Sum(static p => (long)p.Records.LengthBytes)),
            _ => 0,
        };
        if (bytes == 0)
        {
            return;
        }

        var zone = r.Connection.Zone;
        var between = Differ(zone.Own, r.ClientZone ?? zone.Rack) ? bytes : 0;
        if (link.Broker.Region == r.Tenant.View.Region)
        {
            r.Connection.Metrics.Records(isProduced: request is ProduceRequest, link.IsInMemory, bytes);
            var brokerZone = ZoneOf(r, link.Broker.NodeId);
            between += Differ(zone.Own, brokerZone) ? bytes : 0;
            if (brokerZone is not null && request is ProduceRequest written)
            {
                between += ReplicatedBytes(r, brokerZone, written, answer as ProduceResponse);
            }
        }

        if (between > 0)
        {
            r.Connection.AddBetweenZones(between);
        }
    }

    public static long BytesOf(FetchResponse? answer) =>
        answer?.Responses.Sum(static topic => topic.Partitions.Sum(static p => (long)p.Records.LengthBytes)) ?? 0;

    /// <summary>What followers in other zones fetch. It is calculated, because Apache Kafka does not report it.</summary>
    private static long ReplicatedBytes(GatewayRequest r, string leaderZone, ProduceRequest request, ProduceResponse? answer)
    {
        var (refused, bytes) = (answer is null ? null : TrafficMeter.RefusedIn(answer), 0L);
        foreach (var topic in request.TopicData)
        {
            foreach (var partition in topic.PartitionData)
            {
                var isRefused = refused?.Contains((topic.Name, topic.TopicId, partition.Index)) == true;
                foreach (var replica in isRefused ? [] : r.Cluster.Routes.Find(topic.Name, topic.TopicId, partition.Index).Replicas)
                {
                    bytes += Differ(leaderZone, ZoneOf(r, replica)) ? partition.Records.LengthBytes : 0;
                }
            }
        }

        return bytes;
    }

    /// <summary>A broker of ours without a zone has the region's name as its rack.</summary>
    private static string? ZoneOf(GatewayRequest r, int broker) =>
        r.Cluster.Routes.ZoneOf(broker) is var rack && rack == r.Tenant.View.Region.Name ? null : rack;

    private static bool Differ(string? one, string? other) => one is not null && other is not null && one != other;
}

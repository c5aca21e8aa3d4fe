using System.Net;

namespace Federation.Standalone.Up;

/// <summary>The ports of a region by its number, from 0: each 100 above the region before, all shifted by the offset. Pure.</summary>
/// <param name="Region">0 or above.</param>
/// <param name="Offset">Added to every port.</param>
internal readonly record struct Ports(int Region, int Offset)
{
    /// <summary>Where tenants' Kafka clients connect.</summary>
    public int Kafka => 9092 + Shift;

    /// <summary>The Kafka listener with SASL authentication, for clients of all tenants.</summary>
    public int KafkaSignIn => 9093 + Shift;

    /// <summary>The region's first broker. The others have the following ports.</summary>
    public int Broker => 19092 + Shift;

    /// <summary>The region's front door: health, metrics, the control API, records under /kafka, and the schema registry under /registry.</summary>
    public int Http => 8080 + Shift;

    /// <summary>Behind the front door: health, metrics and the control API themselves.</summary>
    public int Control => 8082 + Shift;

    /// <summary>The schema registry.</summary>
    public int Registry => 8081 + Shift;

    /// <summary>The quota service.</summary>
    public int Quotas => 8083 + Shift;

    /// <summary>Records over gRPC.</summary>
    public int Grpc => 8084 + Shift;

    /// <summary>Where other regions' links come in.</summary>
    public int Link => 18080 + Shift;

    /// <summary>The first broker of a cluster, by its number from 1.</summary>
    public int BrokerOf(int cluster) => Broker + (10 * (cluster - 1));

    /// <summary>All of them are ports.</summary>
    public bool AreLegal => Http > 0 && Broker <= IPEndPoint.MaxPort;

    private int Shift => (100 * Region) + Offset;
}

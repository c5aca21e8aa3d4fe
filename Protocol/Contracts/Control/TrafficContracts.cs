using System.Text.Json;
using System.Text.Json.Serialization;

namespace Protocol.Contracts.Control;

/// <summary>What clients write and read through a region's gateways, per second. Bytes are those of the record batches, as producers have compressed them.</summary>
public sealed record TrafficRate(double BytesIn, double RecordsIn, double BytesOut)
{
    /// <summary>No traffic.</summary>
    public static readonly TrafficRate Zero = new(0, 0, 0);

    /// <summary>The sum of several rates.</summary>
    public static TrafficRate Sum(IEnumerable<TrafficRate> rates) =>
        rates.Aggregate(Zero, static (sum, rate) => new(sum.BytesIn + rate.BytesIn, sum.RecordsIn + rate.RecordsIn, sum.BytesOut + rate.BytesOut));
}

/// <summary>Rates per second of up to an hour, the oldest first. The arrays are equally long. They begin when the region's control node became active.</summary>
/// <param name="StartMs">When the first step begins, in milliseconds since the Unix epoch. It is a multiple of the step, so the samples of regions can be added.</param>
public sealed record TrafficSamples(long StartMs, int StepSeconds, double[] BytesIn, double[] RecordsIn, double[] BytesOut);

/// <summary>A region whose part of an answer is missing or old.</summary>
public sealed record UnknownRegion(string Region, string Reason);

/// <summary>`GET /v1/traffic`: the regions, and the links between them.</summary>
public sealed record TrafficOverview(RegionTraffic[] Regions, LinkTraffic[] Links, UnknownRegion[] Unknown);

/// <summary>The traffic and the storage of all tenants in a region, or of the chosen ones.</summary>
/// <param name="Rate">The average of the last 30 seconds.</param>
/// <param name="StoredBytes">On the brokers' disks, with each partition counted once; absent if the brokers do not say.</param>
/// <param name="RemoteBytes">In tiered storage.</param>
/// <param name="Samples">Only with `?samples=true`.</param>
public sealed record RegionTraffic(string Region, TrafficRate Rate, long? StoredBytes, long RemoteBytes, TrafficSamples? Samples);

/// <summary>The mirrors that a region has of the topics of another one.</summary>
/// <param name="State">That of the worst partition: following, catching-up, connecting or failed.</param>
/// <param name="BytesPerSecond">Absent in an answer for chosen tenants, who share the link with others.</param>
/// <param name="LagMs">That of the worst partition; absent while it is unknown.</param>
/// <param name="Samples">The last hour, the oldest first. Only with `?samples=true`, and not in an answer for chosen tenants.</param>
public sealed record LinkTraffic(
    string Source, string Region, string State, int Partitions, double? BytesPerSecond, long? LagMs, long LagRecords, LinkSample[]? Samples)
{
    /// <summary>Absent while it is unknown.</summary>
    public double? RoundTripMs { get; init; }

    /// <summary>
    /// The part of the bytes that compression has saved since the region's link processes started, from 0 to 1. Absent before any have
    /// arrived, and in an answer for chosen tenants.
    /// </summary>
    public double? Saving { get; init; }
}

/// <summary>A link at one time.</summary>
/// <param name="TimeMs">Milliseconds since the Unix epoch.</param>
public sealed record LinkSample(long TimeMs, double BytesPerSecond, long? LagMs, long LagRecords);

/// <summary>`GET /v1/traffic/tenants`: the tenants that have traffic or records, the busiest first.</summary>
public sealed record TenantTrafficList(TenantTraffic[] Tenants, UnknownRegion[] Unknown);

/// <summary>The sum of all regions. So the sizes include mirrors.</summary>
public sealed record TenantTraffic(string Tenant, TrafficRate Rate, long? StoredBytes, long RemoteBytes);

/// <summary>`GET /v1/traffic/topics`: the busiest topics, or the named ones. Topics that no region has measured yet are left out.</summary>
public sealed record TopicTrafficList(TopicTraffic[] Topics, UnknownRegion[] Unknown);

/// <summary>A topic in all regions: the sum of their rates, and the largest of their sizes.</summary>
public sealed record TopicTraffic(string Tenant, string Name, TrafficRate Rate, long? SizeBytes, long RemoteBytes);

/// <summary>`GET /v1/traffic/topics/NAME`: a topic in each region that has it, or whose gateways forward writes to it.</summary>
public sealed record TopicTrafficDetails(string Tenant, string Name, TopicInRegion[] Regions, UnknownRegion[] Unknown);

/// <summary>A topic as one region has measured it.</summary>
public sealed record TopicInRegion(string Region, TrafficRate Rate, TrafficSamples Samples, PartitionTraffic[] Partitions);

/// <summary>A partition in one region. What the region's cluster does not say is absent.</summary>
/// <param name="SizeBytes">That of the largest replica.</param>
public sealed record PartitionTraffic(
    int Partition, TrafficRate Rate, long? SizeBytes, long RemoteBytes, long? StartOffset, long? EndOffset, int? Leader, int[] Replicas, int[] InSync);

/// <summary>`GET /v1/brokers`: the brokers of all regions.</summary>
public sealed record BrokerList(BrokerResource[] Brokers, UnknownRegion[] Unknown);

/// <summary>A broker, as its region has last measured it.</summary>
/// <param name="State">running, fenced or unreachable; unknown if it is on one of several clusters, and that cannot be measured.</param>
/// <param name="Leads">The number of partitions that it leads.</param>
/// <param name="Disks">Empty if the broker does not say.</param>
public sealed record BrokerResource(string Region, int Id, string Address, string? Rack, string State, bool IsController, int Leads, int Replicas, DiskResource[] Disks)
{
    /// <summary>Its cluster; absent if the region has only one.</summary>
    public string? Cluster { get; init; }
}

/// <summary>The disk of one of a broker's log directories.</summary>
/// <param name="LogBytes">What the broker's partitions take of it.</param>
/// <param name="FullInSeconds">When it will be full if it fills as in the last hour; absent if it does not fill.</param>
public sealed record DiskResource(string Directory, long TotalBytes, long FreeBytes, long LogBytes, double? FullInSeconds);

/// <summary>The JSON of measurements, usage and the doctor: camelCase, nulls left out.</summary>
[JsonSourceGenerationOptions(JsonSerializerDefaults.Web, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(TrafficOverview))]
[JsonSerializable(typeof(TenantTrafficList))]
[JsonSerializable(typeof(TopicTrafficList))]
[JsonSerializable(typeof(TopicTrafficDetails))]
[JsonSerializable(typeof(BrokerList))]
[JsonSerializable(typeof(UsageReport))]
[JsonSerializable(typeof(ApplicationList))]
[JsonSerializable(typeof(DoctorReport))]
public sealed partial class TrafficJson : JsonSerializerContext;

using Federation.Core.Connections;

namespace Federation.Core.Measurements;

/// <summary>What clients have written and read. Bytes are those of the record batches, as producers have compressed them.</summary>
public readonly record struct Traffic(long BytesIn, long RecordsIn, long BytesOut)
{
    public static Traffic operator +(Traffic a, Traffic b) => new(a.BytesIn + b.BytesIn, a.RecordsIn + b.RecordsIn, a.BytesOut + b.BytesOut);
}

/// <summary><see cref="Traffic"/> per second.</summary>
public readonly record struct Rates(double BytesIn, double RecordsIn, double BytesOut)
{
    public static Rates operator +(Rates a, Rates b) => new(a.BytesIn + b.BytesIn, a.RecordsIn + b.RecordsIn, a.BytesOut + b.BytesOut);
}

/// <summary>A tenant's topic as a request names it to the cluster: by its name there, or by its id. The other one is empty.</summary>
public readonly record struct RequestedTopic(string Tenant, string Name, Guid Id);

/// <summary>The traffic of a partition.</summary>
public sealed record CountedPartition(RequestedTopic Topic, int Partition, Traffic Traffic);

/// <summary>Producers that have written to a topic without idempotence.</summary>
/// <param name="Principal">As ACLs name it.</param>
/// <param name="ClientId">That of one of them.</param>
public sealed record CountedProducer(RequestedTopic Topic, string Principal, ClientSoftware Software, string ClientId, short Acks, long Records);

/// <summary>A client of an imported tenant that has used a gateway.</summary>
/// <param name="Key">Names a member of a group, a transactional id or a written topic.</param>
public sealed record PassedClient(string Tenant, string Key);

/// <summary>What gateways have counted since their last report. A partition may have several entries. It is sent to the region's control node as JSON.</summary>
public sealed record TrafficReport(IReadOnlyList<CountedPartition> Partitions, IReadOnlyList<CountedProducer> Producers)
{
    /// <summary>The time since the last report.</summary>
    public long DurationMs { get; init; }

    /// <summary>The group members and transactional ids of imported tenants.</summary>
    public IReadOnlyList<PassedClient> Passed { get; init; } = [];

    /// <summary>The tenants' bytes between zones. They are not in the JSON: the control node gets them as usage.</summary>
    internal IReadOnlyList<KeyValuePair<string, long>> BetweenZones { get; init; } = [];

    /// <summary>Several reports about the same time.</summary>
    public static TrafficReport Join(IReadOnlyList<TrafficReport> reports) =>
        new([.. reports.SelectMany(static report => report.Partitions)], [.. reports.SelectMany(static report => report.Producers)])
        {
            Passed = [.. reports.SelectMany(static report => report.Passed).Distinct()],
            BetweenZones = [.. reports.SelectMany(static report => report.BetweenZones)],
        };
}

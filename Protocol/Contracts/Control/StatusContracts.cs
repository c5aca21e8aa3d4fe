using System.Text.Json;
using System.Text.Json.Serialization;

namespace Protocol.Contracts.Control;

/// <summary>GET /v1/status: an overview for operators, as one region sees it.</summary>
/// <param name="Control">The control quorum; absent if one node keeps the ledger.</param>
/// <param name="Advice">What the operator should do now, as text; empty if nothing.</param>
public sealed record StatusResource(string SeenFrom, IReadOnlyList<RegionStatus> Regions, QuorumResource? Control, IReadOnlyList<string> Advice)
{
    /// <summary>What is stuck, damaged or at risk, the most severe first.</summary>
    public IReadOnlyList<FindingResource>? Findings { get; init; }
}

/// <summary>A problem, and the step that repairs it.</summary>
/// <param name="Code">Names the kind of problem, and never changes.</param>
/// <param name="Severity">notice, warning or critical.</param>
/// <param name="Region">The region that has the problem; absent if it concerns the whole federation.</param>
/// <param name="Partitions">The number of affected partitions; 0 if the finding is not about partitions.</param>
/// <param name="More">The number of further findings with this code and region that are left out.</param>
public sealed record FindingResource(string Code, string Severity, string? Region, SubjectResource Subject, string Evidence, string Remedy, int Partitions, int More);

/// <summary>What a finding is about.</summary>
/// <param name="Kind">region, topic, broker, process, control or certificate.</param>
public sealed record SubjectResource(string Kind, string Name);

/// <summary>A region and what runs in it.</summary>
/// <param name="State">ready, degraded or unreachable.</param>
/// <param name="Since">When the region became unreachable; absent if it is reachable.</param>
/// <param name="Runs">The roles that have announced their addresses.</param>
/// <param name="Reasons">Why the region is not ready.</param>
public sealed record RegionStatus(string Name, string State, DateTimeOffset? Since, IReadOnlyList<string> Runs, string? Kafka, string? Http, IReadOnlyList<string> Reasons)
{
    /// <summary>The Kafka listener at which tenants' clients sign in, host:port; absent if the region has none.</summary>
    public string? SignIn { get; init; }

    /// <summary>The region's HTTP address with TLS; absent if it has none.</summary>
    public string? Https { get; init; }

    /// <summary>The HTTP and HTTPS addresses of its other machines; absent if there are none.</summary>
    public string[]? OtherAddresses { get; init; }
}

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(StatusResource))]
public sealed partial class StatusJson : JsonSerializerContext;

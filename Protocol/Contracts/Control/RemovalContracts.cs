using System.Text.Json;
using System.Text.Json.Serialization;

namespace Protocol.Contracts.Control;

/// <summary>The answer to the removal of a mirror or a region, or its plan.</summary>
/// <param name="Steps">Empty if nothing is left to do.</param>
public sealed record RemovalResource(string Region, RemovalStep[] Steps)
{
    /// <summary>Why the removal has begun and is not finished; absent otherwise.</summary>
    public string? Unfinished { get; init; }

    /// <summary>The other tenants that lose a shared topic in the region; absent if there are none.</summary>
    public string[]? Warnings { get; init; }
}

/// <summary>One change of a removal.</summary>
/// <param name="Action">delete mirror, stop writes, refuse clients, close loss report, or remove region.</param>
/// <param name="Tenant">Absent if the step is about the whole region.</param>
/// <param name="Topic">Absent if the step is not about one topic.</param>
/// <param name="State">planned, waiting, done, or abandoned: the replica stays on the disks of a lost region.</param>
public sealed record RemovalStep(string Action, string? Tenant, string? Topic, string State);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(RemovalResource))]
public sealed partial class RemovalJson : JsonSerializerContext;

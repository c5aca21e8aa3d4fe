using System.Text.Json;
using System.Text.Json.Serialization;

namespace Protocol.Contracts.Control;

/// <summary>Body of `POST /v1/tenants/{tenant}/attachments`: gives a topic that is offered to the tenant a name there.</summary>
/// <param name="Topic">The owner's name for the topic.</param>
/// <param name="Alias">The name that the tenant's applications use.</param>
public sealed record AttachTopicBody(string? Owner, string? Topic, string? Alias)
{
    /// <summary>Confirms that the topic's deserializers use the registry address of its context. Needed if schema ids collide.</summary>
    public bool? UsesContext { get; init; }
}

/// <summary>The right of one tenant, the reader, to read a topic of another one, the owner.</summary>
/// <param name="State">offered, attached, or revoked.</param>
/// <param name="Regions">The regions in which the reader has the topic while it is attached.</param>
public sealed record GrantResource(string Owner, string Topic, string Reader, string State, string[] Regions)
{
    /// <summary>The reader's name for the topic; absent unless it is attached.</summary>
    public string? Alias { get; init; }

    /// <summary>The schema.registry.url for this topic, by region. Only for the reader's operators, while it is attached.</summary>
    public Dictionary<string, string>? Registries { get; init; }

    /// <summary>With `?lag=true`, while it is attached.</summary>
    public ReaderLag? Lag { get; init; }

    /// <summary>What the operator should know about a change; absent for nothing.</summary>
    public string[]? Warnings { get; init; }

    /// <summary>What the reader's applications need, in sentences.</summary>
    internal IEnumerable<string> Instructions() => Regions is [] ? [] :
    [
        $"Applications of {Reader} read it as {Alias} in {string.Join(", ", Regions)}.",
        "Its schemas are the owner's. Give its deserializers a registry client of their own, with the usual credential.",
    ];
}

/// <summary>How far a reader's groups are behind in a shared topic. The owner sees it too, so it names no group.</summary>
/// <param name="Records">The highest lag of one of the groups; absent if none is known.</param>
/// <param name="Seconds">The same in seconds.</param>
/// <param name="IsComplete">False if some groups or regions could not be read.</param>
public sealed record ReaderLag(int Groups, long? Records, double? Seconds, bool IsComplete);

/// <summary>Answer of `GET /v1/grants`: the grants in which a tenant is the owner or the reader.</summary>
public sealed record GrantList(GrantResource[] Grants)
{
    /// <inheritdoc cref="PageResource"/>
    public PageResource? Page { get; init; }
}

/// <summary>The JSON of shared topics: camelCase, nulls left out.</summary>
[JsonSourceGenerationOptions(JsonSerializerDefaults.Web, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(AttachTopicBody))]
[JsonSerializable(typeof(GrantList))]
public sealed partial class GrantJson : JsonSerializerContext;

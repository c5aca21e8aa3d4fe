using System.Text.Json;
using System.Text.Json.Serialization;

namespace Protocol.Contracts.Control;

/// <summary>Body of `POST /v1/bundles`, and the wanted state of a bundle in `POST /v1/apply`.</summary>
public sealed record BundleWish
{
    public string? Name { get; init; }

    /// <summary>The bundle has all topics, groups and transactional ids whose names begin with it. It cannot be changed.</summary>
    public string? Prefix { get; init; }

    /// <summary>Further topics.</summary>
    public string[]? Topics { get; init; }

    /// <summary>The region that accepts writes. Absent, for a new bundle: the region that gets the request.</summary>
    public string? Home { get; init; }

    /// <summary>The regions with mirrors. Absent, for a new bundle: none; in `POST /v1/apply`, all other regions of the tenant.</summary>
    public string[]? Mirrors { get; init; }

    /// <summary>manual or auto. Absent, for a new bundle: manual.</summary>
    public string? Failover { get; init; }
}

/// <summary>Body of `PATCH /v1/bundles/{name}`. Absent members change nothing.</summary>
public sealed record AlterBundleBody
{
    /// <summary>Topics that join the bundle.</summary>
    public string[]? Topics { get; init; }

    /// <summary>Topics that leave it. They keep their records, their home and their mirrors.</summary>
    public string[]? RemoveTopics { get; init; }

    /// <summary>Regions that get mirrors of all its topics.</summary>
    public string[]? Mirrors { get; init; }

    /// <summary>Regions that delete their mirrors of all its topics.</summary>
    public string[]? RemoveMirrors { get; init; }

    /// <summary>manual or auto.</summary>
    public string? Failover { get; init; }
}

/// <summary>Topics, groups and transactional ids that have one home and move together.</summary>
public sealed record BundleResource
{
    public required string Tenant { get; init; }
    public required string Name { get; init; }
    public required string Prefix { get; init; }

    /// <summary>The topics that it has by name.</summary>
    public required string[] Topics { get; init; }

    public required string Home { get; init; }
    public required string[] Mirrors { get; init; }

    /// <summary>manual or auto; pending until the home has confirmed auto for all topics.</summary>
    public required string Failover { get; init; }

    /// <summary>ready, moving, at-risk or deleted; or the state of a member that is not ready.</summary>
    public required string State { get; init; }

    /// <summary>Why it is not ready.</summary>
    public string? Reason { get; init; }

    /// <summary>Why its failover is not atomic, and which share groups its creation has locked out; absent if neither applies.</summary>
    public string? Warning { get; init; }

    /// <summary>Its topics, also those at risk. The first one is its commit log.</summary>
    public required BundleMember[] Members { get; init; }
}

/// <summary>A topic of a bundle.</summary>
/// <param name="State">As <see cref="TopicResource.State"/>; at-risk if only one region has the topic, because it is not federated yet.</param>
public sealed record BundleMember(string Name, int Partitions, string State, string? Reason);

/// <summary>Answer of `GET /v1/bundles`.</summary>
public sealed record BundleList(BundleResource[] Bundles)
{
    /// <inheritdoc cref="PageResource"/>
    public PageResource? Page { get; init; }
}

/// <summary>The JSON of bundles: camelCase, nulls left out.</summary>
[JsonSourceGenerationOptions(
    JsonSerializerDefaults.Web,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow)]
[JsonSerializable(typeof(BundleWish))]
[JsonSerializable(typeof(AlterBundleBody))]
[JsonSerializable(typeof(BundleList))]
public sealed partial class BundleJson : JsonSerializerContext;

using System.Text.Json;
using System.Text.Json.Serialization;

namespace Protocol.Contracts.Control;

/// <summary>Body of `POST /v1/onboardings`: a new tenant with a credential, limits and topics.</summary>
public sealed record OnboardTenantBody
{
    /// <summary>1 to 32 of a-z, 0-9 and '-', beginning with a letter.</summary>
    public string? Name { get; init; }

    /// <summary>The regions that the tenant's clients may connect to. Absent or empty: all.</summary>
    public string[]? Regions { get; init; }

    /// <summary>The clusters on which it is to live, at most one of each region. In the other regions, it gets the least loaded one.</summary>
    public string[]? Clusters { get; init; }

    /// <summary>small, medium or large. Absent: only the limits in <see cref="Quotas"/>.</summary>
    public string? Plan { get; init; }

    /// <summary>Limits that add to or override the plan's, for example `produce`: `2MB/s`.</summary>
    public Dictionary<string, string>? Quotas { get; init; }

    /// <summary>Topics to create. Absent: none.</summary>
    public OnboardTopicBody[]? Topics { get; init; }

    /// <summary>ACLs that the tenant has from the beginning. Absent: none.</summary>
    public AclBody[]? Acls { get; init; }
}

/// <summary>A topic of a new tenant.</summary>
public sealed record OnboardTopicBody
{
    public string? Name { get; init; }

    /// <summary>Absent: 1.</summary>
    public int? Partitions { get; init; }

    /// <summary>The region that accepts writes. Absent: the region that gets the request, or the tenant's first region.</summary>
    public string? Home { get; init; }
}

/// <summary>The progress of a new tenant.</summary>
public sealed record OnboardingResource
{
    public required string Tenant { get; init; }

    /// <summary>Whether the tenant works in all its regions.</summary>
    public required bool IsComplete { get; init; }

    /// <summary>Regions where the credential works. The test also wrote and read a record there, except in those of <see cref="WithoutRecord"/>.</summary>
    public required string[] Verified { get; init; }

    /// <summary>Why the tenant is not complete yet; absent if it is.</summary>
    public string? Problem { get; init; }

    public required long Milliseconds { get; init; }

    /// <summary>The steps and how long each took. Some run at the same time. Only if the request has `?steps=true`.</summary>
    public OnboardingStepResource[]? Steps { get; init; }

    /// <summary>
    /// Regions where the test only signed in, each with the reason why it wrote no record: the tenant's ACLs, policies or quotas can forbid that. Only if the
    /// request has `?records=true`.
    /// </summary>
    public Dictionary<string, string>? WithoutRecord { get; init; }

    /// <summary>The credential that the tests used. Its password is shown only this once.</summary>
    public IssuedCredential? Credential { get; init; }

    /// <summary>The schema registries that accept the credential. Absent if they do not know the tenant. Only if the request has `?registries=true`.</summary>
    public OnboardedRegistryResource[]? Registries { get; init; }
}

/// <summary>A schema registry for a new tenant.</summary>
/// <param name="Url">The clients' schema.registry.url. The user name and the password are those of the credential.</param>
/// <param name="Problem">Why the test failed; absent if the registry works.</param>
public sealed record OnboardedRegistryResource(string Region, string Url, string? Problem);

/// <summary>How far a tenant's set-up is, according to the control ledger. Answer of `GET /v1/onboardings/{tenant}`.</summary>
public sealed record OnboardingStateResource
{
    public required string Tenant { get; init; }
    public required bool IsComplete { get; init; }

    /// <summary>The region whose control node carries out the set-up.</summary>
    public required string Coordinator { get; init; }

    /// <summary>Regions where the test of the credential succeeded.</summary>
    public required string[] Verified { get; init; }

    /// <summary>The steps that are left, for example `topic orders` or `record in us`. Empty while the tenant is not active.</summary>
    public required string[] Missing { get; init; }

    /// <summary>Why the last attempt failed. Only the coordinator's region knows it.</summary>
    public string? Problem { get; init; }
}

/// <summary>A step of a tenant's set-up, such as `topic orders`.</summary>
public sealed record OnboardingStepResource(string Step, long Milliseconds);

/// <summary>The JSON of `/v1/onboardings`.</summary>
[JsonSourceGenerationOptions(
    JsonSerializerDefaults.Web,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow)]
[JsonSerializable(typeof(OnboardTenantBody))]
[JsonSerializable(typeof(OnboardingResource))]
[JsonSerializable(typeof(OnboardingStateResource))]
public sealed partial class OnboardingJson : JsonSerializerContext;

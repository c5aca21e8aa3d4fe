using System.Text.Json;
using System.Text.Json.Serialization;

namespace Protocol.Contracts.Control;

/// <summary>Body of `POST /v1/apply`: the wanted state of tenants. If anything in it is not possible, nothing changes.</summary>
public sealed record ApplyBody
{
    /// <summary>The highest number of tenants in one request.</summary>
    public const int MaxTenants = 1_000;

    public TenantWish[]? Tenants { get; init; }

    /// <summary>Only report what would change.</summary>
    public bool DryRun { get; init; }
}

/// <summary>The wanted state of a tenant. Absent members stay unchanged; a new tenant gets the defaults of `POST /v1/onboardings`.</summary>
public sealed record TenantWish
{
    public string? Name { get; init; }

    /// <summary>The regions that the tenant's clients may connect to; empty: all.</summary>
    public string[]? Regions { get; init; }

    /// <summary>The clusters of a new tenant, at most one of each region. An existing tenant has to be on them.</summary>
    public string[]? Clusters { get; init; }

    /// <summary>small, medium or large. <see cref="Quotas"/> overrides single limits of the plan.</summary>
    public string? Plan { get; init; }

    /// <summary>Limits of the whole tenant, for example `produce`: `2MB/s`. Limits that are neither here nor in the plan are removed.</summary>
    public Dictionary<string, string>? Quotas { get; init; }

    /// <summary>All limits of the tenant's applications and client ids. Others are removed.</summary>
    public ApplicationLimits[]? ApplicationQuotas { get; init; }

    /// <summary>Topics to create or change. Other topics stay.</summary>
    public TopicWish[]? Topics { get; init; }

    /// <summary>Bundles to create or change. Other bundles stay.</summary>
    public BundleWish[]? Bundles { get; init; }

    /// <summary>All standbys. Others are removed. Absent, for a new tenant with all homes in one region: the region of its mirrors.</summary>
    public StandbyWish[]? Standbys { get; init; }

    /// <summary>Credentials to create. Other credentials stay.</summary>
    public string[]? Credentials { get; init; }

    /// <summary>The principals of credentials, by the credential's name. A new credential without an entry signs in with its own name.</summary>
    public Dictionary<string, string>? Principals { get; init; }

    /// <summary>All ACLs of the tenant. Other ACLs are removed.</summary>
    public AclBody[]? Acls { get; init; }

    /// <summary>What applies to resources without ACLs: allow or deny. Absent: it stays, and the tenant's first ACL sets deny.</summary>
    public string? AclDefault { get; init; }

    /// <summary>All rules for the tenant's topics, as in <see cref="SetPolicyBody.Rules"/>. Other rules are removed, but not those of single topics.</summary>
    public Dictionary<string, string>? Policies { get; init; }

    /// <summary>Like <see cref="TopicWish.Policies"/>, by topic, for topics that are not to be federated or do not exist yet.</summary>
    public Dictionary<string, Dictionary<string, string>>? TopicPolicies { get; init; }

    /// <summary>All tenants that may read topics of this one, by topic. Other grants are revoked.</summary>
    public Dictionary<string, string[]>? Grants { get; init; }

    /// <summary>All topics of other tenants that this one reads, as OWNER/TOPIC by alias. Others are detached.</summary>
    public Dictionary<string, string>? Attachments { get; init; }
}

/// <summary>The limits of an application, of a client id, or of a client id of an application.</summary>
/// <param name="Application">The principal, without "User:".</param>
/// <param name="Limits">As in <see cref="TenantWish.Quotas"/>.</param>
public sealed record ApplicationLimits(string? Application, string? Client, Dictionary<string, string>? Limits);

/// <summary>The region that serves some clients, and the one in which they continue after a failover.</summary>
/// <param name="Principal">Absent for all principals without a standby of their own.</param>
public sealed record StandbyWish(string? Principal, string? Region, string? Standby);

/// <summary>The wanted state of a topic.</summary>
public sealed record TopicWish
{
    public string? Name { get; init; }

    /// <summary>Absent: 1 for a new topic.</summary>
    public int? Partitions { get; init; }

    /// <summary>The region that accepts writes. Absent, for a new topic: the region that gets the request, or the tenant's first region.</summary>
    public string? Home { get; init; }

    /// <summary>The regions with a replica. Absent, for a new topic: all other regions of the tenant.</summary>
    public string[]? Mirrors { get; init; }

    /// <summary>The regions that write to an active-active topic. Use it instead of <see cref="Home"/>.</summary>
    public string[]? ActiveActive { get; init; }

    /// <summary>manual or auto. Absent, for a new topic: manual.</summary>
    public string? Failover { get; init; }

    /// <summary>As <see cref="AlterTopicBody.Configs"/>. Other settings stay, because clients change settings too.</summary>
    public Dictionary<string, string>? Configs { get; init; }

    /// <summary>All rules of this topic, as in <see cref="SetPolicyBody.Rules"/>. Its other rules are removed.</summary>
    public Dictionary<string, string>? Policies { get; init; }
}

/// <summary>Answer of `POST /v1/apply`.</summary>
public sealed record ApplyResult
{
    /// <summary>What changed, or would change.</summary>
    public required ApplyChange[] Changes { get; init; }

    /// <summary>Why nothing changed; empty if everything is possible.</summary>
    public required ApplyProblem[] Problems { get; init; }

    /// <summary>What some regions have not done yet. The federation finishes it without another request.</summary>
    public required string[] Pending { get; init; }

    /// <inheritdoc cref="PolicyList.Warnings"/>
    public string[]? Warnings { get; init; }

    /// <summary>New credentials. Their passwords are shown only this once.</summary>
    public required IssuedCredential[] Credentials { get; init; }

    /// <summary>With `?parts=true`: how many changes of topics were not begun. Send the request again to continue.</summary>
    public int? Remaining { get; init; }

    /// <summary>The line of <see cref="Pending"/> for <see cref="Remaining"/>.</summary>
    public static string Describe(int remaining) => $"changes of topics that were not begun yet: {remaining}; apply again";
}

/// <summary>One difference between a tenant's current and wanted state.</summary>
/// <param name="Action">add, change or remove.</param>
/// <param name="What">For example `quota produce`.</param>
public sealed record ApplyChange(string Tenant, string Action, string What, string? Before, string? After);

/// <summary>A part of the body that is not possible.</summary>
/// <param name="Tenant">The tenant's index in the body, from 0.</param>
/// <param name="Path">The tenant's member, for example `quotas/produce` or `acls/2`; empty: the whole tenant.</param>
/// <param name="Message">What is wrong, and what would be valid.</param>
public sealed record ApplyProblem(int Tenant, string Path, string Message);

/// <summary>Answer of `GET /v1/export`: tenants as `POST /v1/apply` takes them. It contains no passwords, hashes or keys.</summary>
/// <param name="Notes">What the tenants have and <paramref name="Tenants"/> cannot describe.</param>
public sealed record ExportResult(TenantWish[] Tenants, string[] Notes);

/// <summary>The JSON of `POST /v1/apply` and `GET /v1/export`.</summary>
[JsonSourceGenerationOptions(
    JsonSerializerDefaults.Web,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow)]
[JsonSerializable(typeof(ApplyBody))]
[JsonSerializable(typeof(ApplyResult))]
[JsonSerializable(typeof(ExportResult))]
public sealed partial class ApplyJson : JsonSerializerContext;

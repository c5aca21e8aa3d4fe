using System.Text.Json;
using System.Text.Json.Serialization;

namespace Protocol.Contracts.Control;

/// <summary>Body of `POST /v1/imports`: makes a whole cluster one tenant.</summary>
public sealed record ImportTenantBody
{
    /// <summary>The new tenant.</summary>
    public string? Name { get; init; }

    /// <summary>A cluster without tenants. A region's default cluster has the region's name.</summary>
    public string? Cluster { get; init; }

    /// <summary>Clusters of other regions on which the tenant's names have no prefix either. The tenant gets nothing of theirs.</summary>
    public string[]? MirrorClusters { get; init; }

    /// <summary>The cluster's region. If it is in another one, the request is refused. Absent: any.</summary>
    public string? Region { get; init; }

    /// <summary>Principals from the brokers' `super.users`, which Kafka does not reveal. They get ACLs for all operations.</summary>
    public string[]? SuperUsers { get; init; }

    /// <summary>Whether the brokers have `allow.everyone.if.no.acl.found=true`, which Kafka does not reveal.</summary>
    public bool AllowEveryoneIfNoAclFound { get; init; }

    /// <summary>Topics that are not the tenant's, with * and ?. After "group:", a pattern matches groups and transactional ids.</summary>
    public string[]? Exclude { get; init; }

    /// <summary>Only return the plan.</summary>
    public bool DryRun { get; init; }
}

/// <summary>Answer of `POST /v1/imports`: what the tenant gets from its cluster.</summary>
public sealed record TenantImportResource
{
    public required string Tenant { get; init; }
    public required string Cluster { get; init; }
    public required string Region { get; init; }

    /// <summary>"planned" after a dry run, "imported", or "unchanged" if an earlier request has imported the cluster as this tenant.</summary>
    public required string State { get; init; }

    /// <summary>The topics that the tenant's clients see.</summary>
    public required ImportedTopic[] Topics { get; init; }

    /// <summary>The groups that the tenant's clients see. They keep their offsets.</summary>
    public required string[] Groups { get; init; }
    public required AclBody[] Acls { get; init; }
    public required ApplicationLimits[] Quotas { get; init; }

    /// <summary>The credentials that the cluster's principals need. `POST /v1/tenants/{tenant}/credentials` creates each one, and returns its password.</summary>
    public required ImportedPrincipal[] Credentials { get; init; }

    /// <summary>What is not imported, or has another meaning afterwards.</summary>
    public required ImportRemark[] Notes { get; init; }

    /// <summary>After a dry run: why the import would be refused; absent if it would not.</summary>
    public string? Refusal { get; init; }
}

/// <summary>A topic of an imported cluster.</summary>
public sealed record ImportedTopic(string Name, int Partitions);

/// <summary>A principal of an imported cluster, with its credential.</summary>
/// <param name="Name">The name of the credential.</param>
/// <param name="Principal">Without "User:".</param>
/// <param name="Exists">Whether the tenant has the credential already.</param>
public sealed record ImportedPrincipal(string Name, string Principal, bool Exists);

/// <summary>Something that an import leaves out or changes.</summary>
/// <param name="Subjects">What it is about; empty if it is about the whole cluster.</param>
/// <param name="Remedy">What the operator can do.</param>
public sealed record ImportRemark(string[] Subjects, string Reason, string Remedy);

/// <summary>The clients of an imported cluster that bypass the gateways.</summary>
/// <param name="Problem">Why the list may be wrong; absent if all regions and the cluster have answered.</param>
public sealed record DirectClientList(DirectClient[] Clients, string? Problem);

/// <summary>A client that bypasses the gateways. Brokers do not name its principal.</summary>
/// <param name="Kind">What it uses: "group", "topic" or "transactional id".</param>
public sealed record DirectClient(string Kind, string Name, string Details);

/// <summary>What `fed topic create --adopt` prints for several topics.</summary>
public sealed record AdoptionReport(AdoptedTopic[] Topics);

/// <summary>What has become of one topic.</summary>
/// <param name="Result">"adopted", "mirrored" for a federated topic with new mirrors, "unchanged" or "failed". In a dry run, "to-adopt" and "to-mirror" replace the first two.</param>
/// <param name="Topic">Absent if it has failed.</param>
/// <param name="Problem">Why it has failed.</param>
public sealed record AdoptedTopic(string Name, string Result, TopicResource? Topic, string? Problem);

/// <summary>The JSON of imports: camelCase, nulls left out.</summary>
[JsonSourceGenerationOptions(
    JsonSerializerDefaults.Web,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow)]
[JsonSerializable(typeof(ImportTenantBody))]
[JsonSerializable(typeof(TenantImportResource))]
[JsonSerializable(typeof(AdoptionReport))]
public sealed partial class ImportJson : JsonSerializerContext;

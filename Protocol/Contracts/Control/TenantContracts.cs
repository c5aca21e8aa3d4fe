using System.Text.Json;
using System.Text.Json.Serialization;

namespace Protocol.Contracts.Control;

/// <summary>Body of `POST /v1/tenants`.</summary>
public sealed record CreateTenantBody
{
    /// <summary>1 to 32 of a-z, 0-9 and '-', beginning with a letter.</summary>
    public string? Name { get; init; }

    /// <summary>The regions that the tenant's clients may connect to. Absent or empty: all.</summary>
    public string[]? Regions { get; init; }

    /// <summary>The clusters on which it is to live, at most one of each region. In the other regions, it gets the least loaded one.</summary>
    public string[]? Clusters { get; init; }

    /// <summary>The plan that sets the tenant's limits. Absent: none.</summary>
    public string? Plan { get; init; }
}

/// <summary>A tenant with its credentials.</summary>
public sealed record TenantResource
{
    public required string Name { get; init; }

    /// <summary>2 for the second tenant that has had this name, and so on; absent for the first.</summary>
    public int? Number { get; init; }

    /// <summary>active, read-only or suspended.</summary>
    public required string State { get; init; }

    /// <summary>The regions that the tenant's clients may connect to; empty: all.</summary>
    public required string[] Regions { get; init; }
    public string? Plan { get; init; }
    public required CredentialResource[] Credentials { get; init; }

    /// <summary>The tenant's cluster in each region that has several; absent if no region has.</summary>
    public Dictionary<string, string>? Clusters { get; init; }

    /// <summary>The cluster that was imported as this tenant; absent if there is none. Deleting the tenant deletes nothing there.</summary>
    public string? ImportedFrom { get; init; }

    /// <summary>Only for an imported tenant, in the answer of `GET /v1/tenants/{tenant}?direct=true`.</summary>
    public DirectClientList? Direct { get; init; }

    /// <inheritdoc cref="AclList.Default"/>
    public string? AclDefault { get; init; }

    /// <summary>The number of federated topics.</summary>
    public required int Topics { get; init; }

    /// <summary>What a tenant with a quota for storage stores in each region. Only in the answer of `GET /v1/tenants/{tenant}`.</summary>
    public StoredResource[]? Stored { get; init; }

    /// <summary>Who used the tenant, and when. Only in the answer of `GET /v1/tenants/{tenant}?uses=true`.</summary>
    public TenantUsesResource? Uses { get; init; }
}

/// <summary>The last uses of a tenant in all regions, the latest first. Days are in UTC.</summary>
public sealed record TenantUsesResource(PrincipalUseResource[] Principals, GroupUseResource[] Groups);

/// <summary>When a principal last used its tenant with a Kafka client.</summary>
/// <param name="Principal">As ACLs name it.</param>
/// <param name="LastUsed">The last day with any request.</param>
/// <param name="LastRead">The last day with a request to read records; absent if none is known.</param>
/// <param name="LastWrite">The last day with a request to write records; absent if none is known.</param>
public sealed record PrincipalUseResource(string Principal, DateOnly LastUsed, DateOnly? LastRead, DateOnly? LastWrite);

/// <summary>When a consumer group last committed offsets.</summary>
public sealed record GroupUseResource(string Group, DateOnly LastCommit);

/// <summary>What a tenant stores in a region.</summary>
/// <param name="Bytes">Without replicas; absent while it is unknown.</param>
/// <param name="Limit">The tenant's quota for each region.</param>
/// <param name="Text">Both as text, for example `1.2GB of 10GB`.</param>
public sealed record StoredResource(string Region, long? Bytes, long Limit, string Text);

/// <summary>Answer of `GET /v1/tenants/{tenant}/clients`: the tenant's Kafka clients that are connected now.</summary>
/// <param name="Unknown">Regions that do not answer.</param>
public sealed record TenantClientList(TenantClientsResource[] Clients, string[] Unknown);

/// <summary>The clients in one region that use the same library.</summary>
/// <param name="Principals">As ACLs name them; empty if they are not known.</param>
/// <param name="Software">The library; empty if the clients do not name it.</param>
public sealed record TenantClientsResource(string Region, string[] Principals, string Software, string Version, int Connections);

/// <summary>Answer of `GET /v1/tenants/{tenant}/removal`: what an operator should know before deleting the tenant.</summary>
public sealed record TenantRemovalPlan(string[] Warnings);

/// <summary>Answer of `DELETE /v1/tenants/{tenant}`: what was removed.</summary>
public sealed record TenantRemovalResource
{
    public required string Tenant { get; init; }

    /// <summary>Federated topics.</summary>
    public required string[] Topics { get; init; }
    public required string[] Credentials { get; init; }
    public required int Acls { get; init; }
    public required int Quotas { get; init; }

    /// <summary>What was removed from the regions' clusters.</summary>
    public required RegionRemovalResource[] Regions { get; init; }

    /// <summary>The cluster that was imported as this tenant, and keeps all its topics and groups; absent if there is none.</summary>
    public string? Released { get; init; }

    /// <summary>The mirror clusters of an imported tenant, which keep its topics too; absent if it had none.</summary>
    public string[]? ReleasedMirrorClusters { get; init; }

    /// <summary>What the federation could not undo on the released clusters; absent for nothing.</summary>
    public string[]? Warnings { get; init; }

    /// <summary>Regions that have not removed everything yet. They finish without another request.</summary>
    public required string[] Pending { get; init; }
}

/// <summary>What a region's cluster had of a deleted tenant, besides its federated topics.</summary>
public sealed record RegionRemovalResource(string Region, int Topics, int Groups);

/// <summary>Answer of `GET /v1/tenants`.</summary>
public sealed record TenantList(TenantResource[] Tenants)
{
    /// <inheritdoc cref="PageResource"/>
    public PageResource? Page { get; init; }
}

/// <summary>Body of `POST /v1/tenants/{tenant}/credentials`.</summary>
public sealed record CreateCredentialBody
{
    public string? Name { get; init; }

    /// <summary>The principal of clients that use the credential; ACLs name it after "User:". Absent: the credential's name.</summary>
    public string? Principal { get; init; }
}

/// <summary>Body of `POST /v1/tenants/{tenant}/credentials/{name}/rotate`.</summary>
public sealed record RotateCredentialBody
{
    /// <summary>How many seconds the old password stays valid. Absent: one day.</summary>
    public long? OverlapSeconds { get; init; }
}

/// <summary>Body of `POST /v1/tenants/{tenant}/passwords`, with one of its members. Users without a credential get one.</summary>
public sealed record ImportPasswordsBody
{
    /// <summary>The present passwords, by user name.</summary>
    public Dictionary<string, string>? Passwords { get; init; }

    /// <summary>The users whose passwords the imported cluster checks; empty: all that have no imported password yet.</summary>
    public string[]? FromCluster { get; init; }
}

/// <summary>A credential without its password, which can never be read again.</summary>
public sealed record CredentialResource
{
    public required string Name { get; init; }
    public required string Principal { get; init; }

    /// <summary>The name that clients authenticate with.</summary>
    public required string Username { get; init; }

    /// <summary>How long the password from before the last rotation stays valid; absent if it is not.</summary>
    public DateTimeOffset? PreviousPasswordUntil { get; init; }

    /// <summary>The clients that are connected with that password. Only in the answer of `GET /v1/tenants/{tenant}?uses=true`.</summary>
    public string[]? PreviousPasswordClients { get; init; }

    /// <summary>"stored", or "cluster" while the imported cluster checks it; absent if the user has no imported password.</summary>
    public string? ImportedPassword { get; init; }
}

/// <summary>A new password, and everything else that a client needs to connect. Shown only this once.</summary>
public sealed record IssuedCredential
{
    public required string Tenant { get; init; }
    public required string Name { get; init; }
    public required string Principal { get; init; }

    /// <summary>bootstrap.servers by region.</summary>
    public required Dictionary<string, string> Bootstrap { get; init; }

    /// <summary>The region of <see cref="Bootstrap"/> that clients use unless they choose another one. Absent in credentials of older versions.</summary>
    public string? DefaultRegion { get; init; }

    /// <summary>Kafka's security.protocol: SASL_PLAINTEXT or SASL_SSL.</summary>
    public required string SecurityProtocol { get; init; }

    /// <summary>Kafka's sasl.mechanism.</summary>
    public required string Mechanism { get; init; }
    public required string Username { get; init; }
    public required string Password { get; init; }

    /// <summary>The CA certificates that signed the servers' certificates, as PEM. Absent without TLS, or if the system's CA certificates are enough.</summary>
    public string? Ca { get; init; }

    /// <summary>The URL of the tenant's schema registry by region. Absent in credentials of older versions.</summary>
    public Dictionary<string, string>? Registries { get; init; }

    /// <summary>Absent if the principal had no standby when the password was issued.</summary>
    public StandbyRegions? Standby { get; init; }
}

/// <summary>The region that a principal's clients use, and the one in which they continue after its loss.</summary>
public sealed record StandbyRegions(string From, string To);

/// <summary>An ACL of a tenant. The values are Kafka's, in upper or lower case.</summary>
public sealed record AclBody
{
    /// <summary>topic, group, transactionalId or cluster.</summary>
    public string? ResourceType { get; init; }
    public string? Name { get; init; }

    /// <summary>literal or prefixed. Absent: literal.</summary>
    public string? PatternType { get; init; }

    /// <summary>The principal, with or without "User:".</summary>
    public string? Principal { get; init; }

    /// <summary>The client's address. Absent: any.</summary>
    public string? Host { get; init; }

    /// <summary>The operation. A request may have several, separated by commas or spaces: it means one ACL for each of them.</summary>
    public string? Operation { get; init; }

    /// <summary>allow or deny. Absent: allow.</summary>
    public string? Permission { get; init; }
}

/// <summary>Body of `POST /v1/tenants/{tenant}/acls/default`.</summary>
public sealed record AclDefaultBody
{
    /// <summary>What applies to resources without ACLs: allow or deny.</summary>
    public string? Default { get; init; }
}

/// <summary>A tenant's ACLs.</summary>
public sealed record AclList(AclBody[] Acls)
{
    /// <summary>What applies to resources without ACLs: allow or deny. Absent: they are open, and the first ACL sets deny.</summary>
    public string? Default { get; init; }

    /// <summary>With the default allow: the resources that stay closed although ACLs were removed; absent for none.</summary>
    public string[]? Closed { get; init; }

    /// <summary>Only in the answer of GET: the ACLs that cannot match, with the reasons; absent for none.</summary>
    public string[]? Warnings { get; init; }

    /// <inheritdoc cref="PageResource"/>
    public PageResource? Page { get; init; }
}

/// <summary>The JSON of the tenant endpoints.</summary>
[JsonSourceGenerationOptions(
    JsonSerializerDefaults.Web,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow)]
[JsonSerializable(typeof(CreateTenantBody))]
[JsonSerializable(typeof(TenantResource))]
[JsonSerializable(typeof(TenantList))]
[JsonSerializable(typeof(TenantClientList))]
[JsonSerializable(typeof(TenantRemovalResource))]
[JsonSerializable(typeof(TenantRemovalPlan))]
[JsonSerializable(typeof(CreateCredentialBody))]
[JsonSerializable(typeof(RotateCredentialBody))]
[JsonSerializable(typeof(ImportPasswordsBody))]
[JsonSerializable(typeof(CredentialResource[]))]
[JsonSerializable(typeof(IssuedCredential))]
[JsonSerializable(typeof(AclBody))]
[JsonSerializable(typeof(AclDefaultBody))]
[JsonSerializable(typeof(AclList))]
[JsonSerializable(typeof(SetPolicyBody))]
[JsonSerializable(typeof(PolicyList))]
public sealed partial class TenantJson : JsonSerializerContext;

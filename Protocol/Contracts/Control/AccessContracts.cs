using System.Text.Json;
using System.Text.Json.Serialization;

namespace Protocol.Contracts.Control;

/// <summary>Answer of `GET /v1/whoami`: the authenticated operator.</summary>
/// <param name="Name">`anonymous` if the region asks for no token.</param>
/// <param name="Role">viewer or admin.</param>
/// <param name="Tenants">The only tenants that the operator manages; absent for an operator of the whole federation.</param>
/// <param name="IsSignedIn">False if the region asks for no token.</param>
/// <param name="Records">Which <see cref="RecordPassResource"/> the operator gets: write, read, with-reason (it also writes), or none.</param>
/// <param name="Principal">The principal of these passes in the tenants' ACLs, without "User:".</param>
public sealed record OperatorResource(string Name, string Role, string[]? Tenants, bool IsSignedIn, string Records, string Principal)
{
    /// <summary>The id of the sign-in; absent unless a person has used single sign-on.</summary>
    public string? SignIn { get; init; }

    /// <summary>If rules give several roles: the tenants with the role admin. The other members then describe the role viewer.</summary>
    public string[]? AdminOf { get; init; }

    /// <summary>If rules give several roles: the tenants whose records the operator may only read.</summary>
    public string[]? ViewerOf { get; init; }
}

/// <summary>Body of `POST /v1/tenants/{tenant}/passes`.</summary>
/// <param name="Reason">For the audit log, which the tenant's operators see. Operators of the whole federation have to give one.</param>
public sealed record RecordPassBody(string? Reason = null);

/// <summary>A credential with which an operator uses a tenant's records at `/kafka` and its schemas at `/registry` for some minutes, in any region.</summary>
/// <param name="Principal">As the tenant's ACLs name it, without "User:".</param>
/// <param name="Authorization">The value of the header Authorization. It is a secret.</param>
public sealed record RecordPassResource(string Tenant, string Principal, bool MayWrite, DateTimeOffset Expires, string Authorization)
{
    /// <summary>A region that accepts the tenant's clients. Absent if the region that has issued the pass does.</summary>
    public string? UseIn { get; init; }
}

/// <summary>An operator's request that has changed something, has tried to, or has read a tenant's records.</summary>
/// <param name="Region">The region that has received the request.</param>
/// <param name="Tenant">Absent if the request was not about one tenant, or if the operator does not manage it.</param>
/// <param name="Details">The parameters and the members of the body that cannot be secrets.</param>
/// <param name="Status">That of the HTTP answer.</param>
public sealed record AuditEntry(DateTimeOffset Time, string Region, string Operator, string? Tenant, string Method, string Path, string Details, int Status);

/// <summary>Answer of `GET /v1/audit`, the newest entry first.</summary>
/// <param name="Next">The parameter `before` for the next page; absent on the last one.</param>
/// <param name="Troubles">Messages about control nodes whose entries are missing.</param>
public sealed record AuditList(AuditEntry[] Entries, DateTimeOffset? Next, string[] Troubles);

/// <summary>The JSON of operators, passes and the audit log: camelCase, nulls left out.</summary>
[JsonSourceGenerationOptions(JsonSerializerDefaults.Web, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(OperatorResource))]
[JsonSerializable(typeof(RecordPassBody))]
[JsonSerializable(typeof(RecordPassResource))]
[JsonSerializable(typeof(AuditList))]
public sealed partial class AccessJson : JsonSerializerContext;

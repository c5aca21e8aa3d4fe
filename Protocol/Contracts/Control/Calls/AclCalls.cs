namespace Protocol.Contracts.Control;

/// <summary>The routes for a tenant's ACLs.</summary>
internal static class AclCalls
{
    public static ControlCall<AclList> List(string tenant, string? search = null, int? offset = null, int? limit = null) =>
        ControlCall.Get($"/v1/tenants/{tenant}/acls", TenantJson.Default.AclList).With("search", search).With("offset", offset)
            .With("limit", limit);

    public static ControlCall<AclList> Add(string tenant, AclBody body, bool confirm) =>
        ControlCall.Post($"/v1/tenants/{tenant}/acls", TenantJson.Default.AclList).WithBody(body, TenantJson.Default.AclBody)
            .With("confirm", confirm);

    public static ControlCall<AclList> SetDefault(string tenant, string? value, bool confirm) =>
        ControlCall.Post($"/v1/tenants/{tenant}/acls/default", TenantJson.Default.AclList)
            .WithBody(new AclDefaultBody { Default = value }, TenantJson.Default.AclDefaultBody).With("confirm", confirm);

    public static ControlCall<AclList> Remove(string tenant, AclBody body) =>
        ControlCall.Post($"/v1/tenants/{tenant}/acls/remove", TenantJson.Default.AclList).WithBody(body, TenantJson.Default.AclBody);
}

namespace Protocol.Contracts.Control;

/// <summary>The routes for a tenant's credentials.</summary>
internal static class CredentialCalls
{
    public static ControlCall<IssuedCredential> Create(string tenant, CreateCredentialBody body) =>
        ControlCall.Post($"/v1/tenants/{tenant}/credentials", TenantJson.Default.IssuedCredential)
            .WithBody(body, TenantJson.Default.CreateCredentialBody);

    /// <summary>Also gives a new principal its default standby.</summary>
    /// <param name="region">Where its clients run; null for the region of all the tenant's homes.</param>
    public static ControlCall<IssuedCredential> Create(string tenant, CreateCredentialBody body, string? region, bool hasStandby) =>
        Create(tenant, body).With("region", region).With("standby", hasStandby);

    public static ControlCall<IssuedCredential> Rotate(string tenant, string name, RotateCredentialBody body, bool confirm) =>
        ControlCall.Post($"/v1/tenants/{tenant}/credentials/{name}/rotate", TenantJson.Default.IssuedCredential)
            .WithBody(body, TenantJson.Default.RotateCredentialBody).With("confirm", confirm);

    public static ControlCall<TenantResource> Revoke(string tenant, string name) =>
        ControlCall.Delete($"/v1/tenants/{tenant}/credentials/{name}", TenantJson.Default.TenantResource);

    public static ControlCall<CredentialResource[]> ImportPasswords(string tenant, ImportPasswordsBody body) =>
        ControlCall.Post($"/v1/tenants/{tenant}/passwords", TenantJson.Default.CredentialResourceArray)
            .WithBody(body, TenantJson.Default.ImportPasswordsBody);
}

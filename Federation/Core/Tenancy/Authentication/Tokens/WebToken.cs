namespace Federation.Core.Tenancy.Authentication.Tokens;

/// <summary>A verified token that names exactly one tenant. <see cref="TokenRules.Verify"/> also accepts tokens with a list.</summary>
public sealed record WebToken(string Tenant, string Principal, long ExpiresAtMs)
{
    /// <summary>Validates a token. If it is invalid, returns null and the reason.</summary>
    public static WebToken? Check(string token, TokenRules rules, long wallMs, out string? problem)
    {
        var verdict = rules.Verify(token, wallMs);
        var web = verdict is TokenVerdict.Valid { Tenants: [var tenant] } valid ? new WebToken(tenant, valid.Principal, valid.ExpiresAtMs) : null;
        problem = web is not null ? null : (verdict as TokenVerdict.Invalid)?.Reason ?? $"the token's claim '{rules.TenantClaim}' has several values";
        return web;
    }
}

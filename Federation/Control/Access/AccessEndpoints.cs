using Federation.Control.Groups;
using Federation.Control.Http;
using Federation.Core.Homes;
using Federation.Core.SignOn;
using Federation.Core.Tenancy.Authentication;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;

namespace Federation.Control.Access;

/// <summary>`/v1/whoami`: the caller's rights. `/v1/tenants/{tenant}/passes`: an operator's access to a tenant's records and schemas.</summary>
internal static class AccessEndpoints
{
    private static readonly TimeSpan PassLifetime = TimeSpan.FromMinutes(15);

    public static void Map(WebApplication app, RegionHttpOptions options)
    {
        app.MapMethods("/v1/whoami", Reads.Methods, static (Caller caller) => Results.Json(Describe(caller), AccessJson.Default.OperatorResource))
            .Produces<OperatorResource>().For(Scope.Filtered);
        app.MapPost("/v1/tenants/{tenant}/passes", (Caller caller, string tenant, RecordPassBody? body) =>
        {
            caller.Reason = body?.Reason;
            var ledger = options.Control.Tenants.Ledger;
            var image = ledger.Image;
            var account = image.Tenants.Tenants[options.Control.GroupRegions.TenantOf(tenant)];
            new SelfService(options.Control, caller, tenant).CheckContents();
            var expiresMs = options.Clock.WallMs + (long)PassLifetime.TotalMilliseconds;
            expiresMs = Math.Min(expiresMs, caller.SignedOn?.ExpiresMs ?? expiresMs);
            var expires = DateTimeOffset.FromUnixTimeMilliseconds(expiresMs);
            var pass = new RecordPass(tenant, account.Incarnation, caller.Principal, caller.Operator.Role == OperatorRole.Admin, expiresMs)
            {
                SignIn = caller.SignedOn?.SignIn,
            };

            // Release d0d43aa takes every origin of a pass for a sign-in, and would refuse these.
            if (ledger.HasSafeDefaults && pass.SignIn is null)
            {
                pass = pass with { OperatorHash = caller.Operator.Hash, Rule = RuleOf(caller, pass, image) };
            }

            var issued = new RecordPassResource(tenant, pass.Principal, pass.MayWrite, expires, pass.ToHeader(options.Secret.Span))
            {
                UseIn = account.Regions.Contains(options.Region.Name) ? null : account.Regions.FirstOrDefault(),
            };
            return Results.Json(issued, AccessJson.Default.RecordPassResource, statusCode: StatusCodes.Status201Created);
        }).Produces<RecordPassResource>(StatusCodes.Status201Created).For(Scope.Tenant, onlyReads: true);
    }

    /// <summary>Null unless the caller is a pipeline.</summary>
    private static string? RuleOf(Caller caller, RecordPass pass, FederationImage image) => caller.SignedOn is not { } pipeline ? null
        : new GrantedRoles(image, pipeline.Identity, isPipeline: true).Rules.Select(name => image.SignInRules[name])
            .FirstOrDefault(rule => rule.OpensRecords(image, pass.Tenant, pass.MayWrite))?.Fingerprint()
            ?? throw RefusedException.Forbidden($"{caller.Operator.Name} has just lost its role for tenant {pass.Tenant}");

    private static OperatorResource Describe(Caller caller)
    {
        var (who, isAdmin) = (caller.Operator, caller.Operator.Role == OperatorRole.Admin);
        var records = caller.NeedsReason ? (isAdmin ? "with-reason" : "none") : isAdmin ? "write" : "read";
        var several = caller.SignedOn is { HasSeveralRoles: true } ? caller.SignedOn.Roles : null;
        return new(who.Name, isAdmin ? "admin" : "viewer", who.Tenants?.ToArray(), caller.IsSignedIn, records, caller.Principal)
        {
            SignIn = caller.SignedOn?.SignIn,
            AdminOf = several?.AdminOf,
            ViewerOf = several?.Tenants.Except(several.AdminOf).ToArray(),
        };
    }
}

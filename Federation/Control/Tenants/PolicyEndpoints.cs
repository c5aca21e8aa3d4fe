using Federation.Control.Access;
using Federation.Control.Http;
using Federation.Control.Ledger;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;

namespace Federation.Control.Tenants;

/// <summary>`/v1/tenants/{tenant}/policies`: the operator's rules for a tenant's topics.</summary>
internal static class PolicyEndpoints
{
    public static void Map(WebApplication app, ControlNode control)
    {
        var (ledger, access) = (control.Tenants.Ledger, control.Access);
        app.MapMethods("/v1/tenants/{tenant}/policies", Reads.Methods, (string tenant) => Show(ledger, tenant)).Produces<PolicyList>().For(Scope.Tenant);
        app.MapPost("/v1/tenants/{tenant}/policies", (string tenant, SetPolicyBody body, CancellationToken cancel) =>
            SetAsync(control, tenant, body, cancel))
            .Produces<PolicyList>().AddEndpointFilter(access).For(Scope.Federation);
    }

    private static async Task<IResult> SetAsync(ControlNode control, string tenant, SetPolicyBody body, CancellationToken cancel)
    {
        var (command, why) = PolicyText.Read(tenant, body.Topic ?? "", body.Rules ?? []);
        if (command is null)
        {
            return Problems.Result(StatusCodes.Status400BadRequest, why);
        }

        var ledger = control.Tenants.Ledger;
        var reply = await ledger.ExecuteAsync(command, cancel).ConfigureAwait(false);
        if (reply.Error != FederationError.None)
        {
            return Problems.Result(reply.Error, reply.Message);
        }

        return Show(ledger, tenant, await PolicyWarnings.FindAsync(control, command, cancel).ConfigureAwait(false));
    }

    private static IResult Show(IControlLedger ledger, string tenant, params string[] warnings)
    {
        if (ledger.Image.Tenants.Find(tenant) is not { State: not TenantState.Deleted } account)
        {
            return Problems.Result(StatusCodes.Status404NotFound, $"there is no tenant {tenant}");
        }

        var policies = account.Policies.Select(
            static policy => new PolicyResource(policy.Key.Length > 0 ? policy.Key : null, PolicyText.Describe(policy.Value)));
        var list = new PolicyList([.. policies]) { Warnings = warnings.Length > 0 ? warnings : null };
        return Results.Json(list, TenantJson.Default.PolicyList);
    }
}

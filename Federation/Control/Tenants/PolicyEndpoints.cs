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
    public static void Map(WebApplication app, IControlLedger ledger, AccessChanges access)
    {
        app.MapMethods("/v1/tenants/{tenant}/policies", Reads.Methods, (string tenant) => Show(ledger, tenant)).Produces<PolicyList>().For(Scope.Tenant);
        app.MapPost("/v1/tenants/{tenant}/policies", (string tenant, SetPolicyBody body, CancellationToken cancel) => SetAsync(ledger, tenant, body, cancel))
            .Produces<PolicyList>().AddEndpointFilter(access).For(Scope.Federation);
    }

    private static async Task<IResult> SetAsync(IControlLedger ledger, string tenant, SetPolicyBody body, CancellationToken cancel)
    {
        var (command, why) = PolicyText.Read(tenant, body.Topic ?? "", body.Rules ?? []);
        if (command is null)
        {
            return Problems.Result(StatusCodes.Status400BadRequest, why);
        }

        var reply = await ledger.ExecuteAsync(command, cancel).ConfigureAwait(false);
        return reply.Error == FederationError.None ? Show(ledger, tenant) : Problems.Result(reply.Error, reply.Message);
    }

    private static IResult Show(IControlLedger ledger, string tenant) => ledger.Image.Tenants.Find(tenant) is { State: not TenantState.Deleted } account
        ? Results.Json(
            new PolicyList([.. account.Policies.Select(static policy => new PolicyResource(policy.Key.Length > 0 ? policy.Key : null, PolicyText.Describe(policy.Value)))]),
            TenantJson.Default.PolicyList)
        : Problems.Result(StatusCodes.Status404NotFound, $"there is no tenant {tenant}");
}

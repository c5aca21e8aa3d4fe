using Federation.Control.Access;
using Federation.Control.Http;
using Federation.Core.Homes;
using Kernel.Ids;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;
using QuotaService.Core.Quotas;

namespace Federation.Control.Quotas;

/// <summary>`/v1/quotas`: the tenants' limits, and what they use.</summary>
internal static class QuotaEndpoints
{
    private static readonly string DevelopmentTenant = TenantId.Development.Name;

    public static void Map(WebApplication app, RegionHttpOptions options)
    {
        if (options.Quotas is not { } quotas)
        {
            return;
        }

        app.MapMethods("/v1/quotas", Reads.Methods, (Caller caller, int? limit, int? offset, string? search, string? tenant) =>
        {
            var (items, page) = new ListQuery(limit, offset, search).Take(quotas.List(tenant).Where(quota => caller.Sees(quota.Tenant)), static quota => QualifiedName.Of(quota.Tenant, quota.Application ?? ""));
            return Results.Json(new QuotaList(items) { Page = page }, ControlJson.Default.QuotaList);
        }).Produces<QuotaList>().For(Scope.Filtered);
        app.MapMethods("/v1/quotas/usage", Reads.Methods, async (Caller caller, string? tenant, bool? regions, CancellationToken cancel) =>
        {
            var name = tenant ?? DevelopmentTenant;

            // The answer about one region has no further members.
            var usage = regions == true
                ? await quotas.UsageInRegionsAsync(name, cancel).ConfigureAwait(false)
                : new QuotaUsageList(await quotas.UsageAsync(name, cancel).ConfigureAwait(false));

            // A region's capacity shows what all tenants use.
            return Results.Json(usage with { Usage = Array.FindAll(usage.Usage, used => caller.Sees(used.Quota.Tenant)) }, ControlJson.Default.QuotaUsageList);
        }).Produces<QuotaUsageList>().For(Scope.Tenant);
        app.MapPost("/v1/quotas", async (Caller caller, SetQuotasBody body, CancellationToken cancel) =>
        {
            var tenant = body.Tenant ?? DevelopmentTenant;
            caller.Note(tenant);
            if (!options.IsTenant(tenant))
            {
                return Problems.Result(StatusCodes.Status404NotFound, $"there is no tenant {tenant}");
            }

            return await SetAsync(quotas, new QuotaEntity(tenant, body.Application ?? "", body.Client ?? ""), body, cancel).ConfigureAwait(false);
        }).Produces<QuotaList>().For(Scope.Federation);
        app.MapPost("/v1/quotas/capacity", (SetQuotasBody body, CancellationToken cancel) =>
            body is { Tenant: null, Application: null, Client: null }
                ? SetAsync(quotas, QuotaEntity.AllTenants, body, cancel)
                : Task.FromResult(Problems.Result(StatusCodes.Status400BadRequest, "a region's capacity is for all tenants together"))).Produces<QuotaList>().For(Scope.Federation);
    }

    private static async Task<IResult> SetAsync(QuotaControl quotas, QuotaEntity entity, SetQuotasBody body, CancellationToken cancel)
    {
        var reply = await quotas.SetAsync(entity, body.Limits ?? [], cancel).ConfigureAwait(false);
        return reply.Error == FederationError.None
            ? Results.Json(new QuotaList(quotas.List(entity.Tenant)), ControlJson.Default.QuotaList)
            : Problems.Result(reply.Error, reply.Message);
    }
}

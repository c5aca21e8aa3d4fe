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

        app.MapMethods("/v1/quotas", Reads.Methods, (string? tenant) => Results.Json(new QuotaList(quotas.List(tenant)), ControlJson.Default.QuotaList)).Produces<QuotaList>();
        app.MapMethods("/v1/quotas/usage", Reads.Methods, async (string? tenant, bool? regions, CancellationToken cancel) =>
        {
            var name = tenant ?? DevelopmentTenant;

            // Older versions of `fed` ask for one region, and refuse an answer with members that they do not know.
            var usage = regions == true
                ? await quotas.UsageInRegionsAsync(name, cancel).ConfigureAwait(false)
                : new QuotaUsageList(await quotas.UsageAsync(name, cancel).ConfigureAwait(false));
            return Results.Json(usage, ControlJson.Default.QuotaUsageList);
        }).Produces<QuotaUsageList>();
        app.MapPost("/v1/quotas", async (SetQuotasBody body, CancellationToken cancel) =>
        {
            var tenant = body.Tenant ?? DevelopmentTenant;
            if (!options.IsTenant(tenant))
            {
                return Problems.Result(StatusCodes.Status404NotFound, $"there is no tenant {tenant}");
            }

            return await SetAsync(quotas, new QuotaEntity(tenant, body.Application ?? "", body.Client ?? ""), body, cancel).ConfigureAwait(false);
        }).Produces<QuotaList>();
        app.MapPost("/v1/quotas/capacity", (SetQuotasBody body, CancellationToken cancel) =>
            body is { Tenant: null, Application: null, Client: null }
                ? SetAsync(quotas, QuotaEntity.AllTenants, body, cancel)
                : Task.FromResult(Problems.Result(StatusCodes.Status400BadRequest, "a region's capacity is for all tenants together"))).Produces<QuotaList>();
    }

    private static async Task<IResult> SetAsync(QuotaControl quotas, QuotaEntity entity, SetQuotasBody body, CancellationToken cancel)
    {
        var reply = await quotas.SetAsync(entity, body.Limits ?? [], cancel).ConfigureAwait(false);
        return reply.Error == FederationError.None
            ? Results.Json(new QuotaList(quotas.List(entity.Tenant)), ControlJson.Default.QuotaList)
            : Problems.Result(reply.Error, reply.Message);
    }
}

using Federation.Control.Access;
using Federation.Control.Http;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;

namespace Federation.Control.TenantMoves;

/// <summary>The routes for moves of tenants between clusters. Any region answers for all of them.</summary>
internal static class TenantMoveEndpoints
{
    public static void Map(WebApplication app, RegionHttpOptions options)
    {
        var (moves, json) = (options.Control.TenantMoveAdmin, TenantMoveJson.Default);
        app.MapMethods("/v1/tenant-moves", Reads.Methods, async (string? tenant, CancellationToken cancel) =>
            Results.Json(await moves.ListAsync(tenant, cancel).ConfigureAwait(false), json.TenantMoveList)).Produces<TenantMoveList>().For(Scope.Federation);
        app.MapPost("/v1/tenants/{tenant}/moves", async (string tenant, MoveTenantBody body, CancellationToken cancel) =>
        {
            var move = await moves.BeginAsync(tenant, body, cancel).ConfigureAwait(false);
            var status = body.DryRun ? StatusCodes.Status200OK
                : body.TakeOver is true && move.State != "done" ? StatusCodes.Status202Accepted
                : StatusCodes.Status201Created;
            return Results.Json(move, json.TenantMoveResource, statusCode: status);
        }).ProducesChange<TenantMoveResource>(isCreated: true).Produces<TenantMoveResource>().For(Scope.Federation);
        app.MapDelete("/v1/tenants/{tenant}/moves", async (string tenant, string? cluster, CancellationToken cancel) =>
            Results.Json(await moves.CancelAsync(tenant, cluster, cancel).ConfigureAwait(false), json.TenantMoveResource)).Produces<TenantMoveResource>().For(Scope.Federation);
        app.MapDelete("/v1/tenants/{tenant}/old-copies/{cluster}", async (
            string tenant, string cluster, bool? acceptLoss, bool? noWayBack, CancellationToken cancel) =>
        {
            if (noWayBack != true)
            {
                await options.Control.WayBack.CheckOldCopyAsync(tenant, cluster, cancel).ConfigureAwait(false);
            }

            var list = await moves.CleanUpAsync(tenant, cluster, acceptLoss == true, cancel).ConfigureAwait(false);
            return Results.Json(list, json.TenantMoveList);
        }).Produces<TenantMoveList>().For(Scope.Federation);
    }
}

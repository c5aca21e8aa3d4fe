using Federation.Control.Access;
using Federation.Control.Http;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;

namespace Federation.Control.Clusters;

/// <summary>`/v1/clusters`: which clusters the regions have. Any region answers for all of them.</summary>
internal static class MembershipEndpoints
{
    public static void Map(WebApplication app, RegionHttpOptions options)
    {
        var (clusters, json) = (options.Control.Membership, ClusterJson.Default);
        app.MapMethods("/v1/clusters", Reads.Methods, async (CancellationToken cancel) => Results.Json(await clusters.ListAsync(cancel).ConfigureAwait(false), json.MemberClusterList))
            .Produces<MemberClusterList>().For(Scope.Federation);
        app.MapPost("/v1/clusters", async (AddClusterBody body, CancellationToken cancel) => Results.Json(
            await clusters.AddAsync(body, options.Secret, cancel).ConfigureAwait(false), json.ClusterChange,
            statusCode: body.Update || body.DryRun ? StatusCodes.Status200OK : StatusCodes.Status201Created))
            .Produces<ClusterChange>(StatusCodes.Status201Created).Produces<ClusterChange>().For(Scope.Federation);
        app.MapPost("/v1/clusters/{name}/drain", async (string name, CancellationToken cancel) =>
            Results.Json(await clusters.DrainAsync(name, isDraining: true, cancel).ConfigureAwait(false), json.ClusterChange)).Produces<ClusterChange>().For(Scope.Federation);
        app.MapDelete("/v1/clusters/{name}/drain", async (string name, CancellationToken cancel) =>
            Results.Json(await clusters.DrainAsync(name, isDraining: false, cancel).ConfigureAwait(false), json.ClusterChange)).Produces<ClusterChange>().For(Scope.Federation);
        app.MapDelete("/v1/clusters/{name}", async (string name, bool? acceptLoss, bool? dryRun, CancellationToken cancel) =>
        {
            var (change, isComplete) = await clusters.RemoveAsync(name, acceptLoss == true, dryRun == true, cancel).ConfigureAwait(false);
            var status = isComplete ? StatusCodes.Status200OK : StatusCodes.Status202Accepted;
            return Results.Json(change, json.ClusterChange, statusCode: status);
        }).ProducesChange<ClusterChange>().For(Scope.Federation);
    }
}

using Federation.Control.Access;
using Federation.Control.Clusters;
using Federation.Control.Http;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;

namespace Federation.Control.Restoring;

/// <summary>`/v1/restore`: rebuilds the region's topics from its bucket. 202 while some are not finished.</summary>
internal static class RestoreEndpoint
{
    public static void Map(WebApplication app, RegionHttpOptions options)
    {
        if (options is not { Restore: { } restore, Clusters: { } clusters })
        {
            return;
        }

        app.MapPost("/v1/restore", async (RestoreBody body, CancellationToken cancel) =>
        {
            var report = await restore(clusters.Choose(options, body.Cluster, body.Tenant)).RunAsync(body, cancel).ConfigureAwait(false);
            var isUnfinished = !body.DryRun && Array.Exists(report.Topics, static topic => topic.State is "restorable" or "restoring");
            return Results.Json(report, RestoreJson.Default.RestoreReport, statusCode: isUnfinished ? StatusCodes.Status202Accepted : StatusCodes.Status200OK);
        }).ProducesChange<RestoreReport>().For(Scope.Federation);
    }
}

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
            var cluster = clusters.Choose(options, body.Cluster, body.Tenant);
            var finding = body.Topics is [_, ..] ? null : options.Control.Inventory.MissingAsync(options.Region, cluster.Name, cancel);
            var report = await restore(cluster).RunAsync(body, cancel).ConfigureAwait(false);
            var missing = (finding is null ? [] : await finding.ConfigureAwait(false))
                .Where(one => one.Tenant == (body.Tenant ?? one.Tenant))
                .ExceptBy(report.Topics.Select(static one => (one.Tenant, one.Name)), static one => (one.Tenant, one.Name))
                .Select(static one => new MissingTopic(one.Tenant, one.Name, one.Records, one.SeenMs)).ToArray();
            report = report with { Missing = missing is [] ? null : missing };
            var isUnfinished = !body.DryRun && Array.Exists(report.Topics, static topic => topic.State is "restorable" or "restoring");
            return Results.Json(report, RestoreJson.Default.RestoreReport, statusCode: isUnfinished ? StatusCodes.Status202Accepted : StatusCodes.Status200OK);
        }).ProducesChange<RestoreReport>().For(Scope.Federation);
    }
}

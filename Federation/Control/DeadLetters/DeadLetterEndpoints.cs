using Federation.Control.Groups;
using Federation.Control.Http;
using Kernel;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;

namespace Federation.Control.DeadLetters;

/// <summary>`/v1/dead-letters`: dead-letter topics and their records.</summary>
internal static class DeadLetterEndpoints
{
    public static void Map(WebApplication app, GroupRegions regions)
    {
        var topics = new DeadLetterTopics(regions);
        Task<FoundTopic> FindAsync(string name, string? tenant, string? region, CancellationToken cancel) =>
            topics.FindAsync(regions.TenantOf(tenant), name, regions.RegionOf(region), cancel);

        app.MapMethods("/v1/dead-letters", Reads.Methods, async (string? tenant, CancellationToken cancel) =>
            Results.Json(await topics.ListTopicsAsync(tenant is null ? null : regions.TenantOf(tenant), cancel).ConfigureAwait(false), DeadLetterJson.Default.DeadLetterTopicList))
            .Produces<DeadLetterTopicList>();
        app.MapMethods(
            "/v1/dead-letters/{name}",
            Reads.Methods,
            async (string name, string? tenant, string? region, string? group, int? partition, long? offset, int? limit, CancellationToken cancel) =>
            {
                var topic = await FindAsync(name, tenant, region, cancel).ConfigureAwait(false);
                var list = await topics.ListAsync(topic, new(partition ?? 0, offset ?? 0), group, limit ?? Limits.MaxListedDeadLetters, cancel).ConfigureAwait(false);
                return Results.Json(list, DeadLetterJson.Default.DeadLetterList);
            }).Produces<DeadLetterList>();

        // The answer has a tenant's data. With POST, it needs the role admin, and the audit log has the request.
        app.MapPost("/v1/dead-letters/{name}/read", async (string name, string? tenant, string? region, DeadLetterPosition body, CancellationToken cancel) =>
        {
            var topic = await FindAsync(name, tenant, region, cancel).ConfigureAwait(false);
            return Results.Json(await topics.ShowAsync(topic, body, cancel).ConfigureAwait(false), DeadLetterJson.Default.DeadLetterContent);
        }).Produces<DeadLetterContent>();
        app.MapPost("/v1/dead-letters/{name}/replay", async (string name, string? tenant, string? region, ReplayBody body, CancellationToken cancel) =>
        {
            var topic = await FindAsync(name, tenant, region, cancel).ConfigureAwait(false);
            var result = await new DeadLetterReplay(regions, regions.TenantOf(tenant), topic).RunAsync(body, cancel).ConfigureAwait(false);
            return Results.Json(result, DeadLetterJson.Default.ReplayResult, statusCode: result.Failure is null ? StatusCodes.Status200OK : StatusCodes.Status202Accepted);
        }).ProducesChange<ReplayResult>();
    }
}

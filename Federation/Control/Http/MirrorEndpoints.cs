using Federation.Core.Homes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;

namespace Federation.Control.Http;

/// <summary>`/v1/mirrors`, `/v1/regions` and `/v1/nodes`: the lag of mirrors, their comparison with their homes, and the addresses of regions and of their processes.</summary>
internal static class MirrorEndpoints
{
    public static void Map(WebApplication app, RegionHttpOptions options)
    {
        app.MapMethods("/v1/mirrors", Reads.Methods, async (string? tenant, string? topic, CancellationToken cancel) =>
            Results.Json(new MirrorList(await options.Control.MirrorsAsync(tenant, topic, cancel).ConfigureAwait(false)), ControlJson.Default.MirrorList)).Produces<MirrorList>();
        app.MapPost("/v1/mirrors/verify", async (VerifyBody body, CancellationToken cancel) =>
        {
            var (error, message, result) = await options.Control.Verification.RunAsync(body, cancel).ConfigureAwait(false);
            return result is null ? Problems.Result(error, message) : Results.Json(result, VerifyJson.Default.VerifyResult);
        }).Produces<VerifyResult>();
        app.MapMethods("/v1/regions", Reads.Methods, async (CancellationToken cancel) =>
            Results.Json(new RegionList(await options.Control.RegionsAsync(cancel).ConfigureAwait(false)), ControlJson.Default.RegionList)).Produces<RegionList>();
        app.MapMethods("/v1/nodes", Reads.Methods, () => Results.Json(new NodeList(options.Control.Nodes), ControlJson.Default.NodeList)).Produces<NodeList>();
        app.MapDelete("/v1/nodes/{region}/{node}", async (string region, string node, CancellationToken cancel) =>
        {
            var reply = await options.Control.ForgetNodeAsync(region, node, cancel).ConfigureAwait(false);
            return reply.Error == FederationError.None
                ? Results.Json(new NodeList(options.Control.Nodes), ControlJson.Default.NodeList)
                : Problems.Result(reply.Error, reply.Message);
        }).Produces<NodeList>();
    }
}

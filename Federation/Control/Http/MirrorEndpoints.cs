using Federation.Control.Access;
using Federation.Core.Homes;
using Kernel.Ids;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;

namespace Federation.Control.Http;

/// <summary>`/v1/mirrors`, `/v1/regions` and `/v1/nodes`: the lag of mirrors, their comparison with their homes, and the addresses of regions and of their processes.</summary>
internal static class MirrorEndpoints
{
    public static void Map(WebApplication app, RegionHttpOptions options)
    {
        app.MapMethods("/v1/mirrors", Reads.Methods, async (
            Caller caller, int? limit, int? offset, string? search, string? tenant, string? topic, string? source, string? region, string? state, CancellationToken cancel) =>
        {
            var image = options.Control.Tenants.Ledger.Image;
            (source, region) = (Parameters.RegionOf(source, image), Parameters.RegionOf(region, image));
            state = Parameters.OneOf(nameof(state), state, "connecting", "catching-up", "following", "failed");
            var all = (await options.Control.ReadMirrorsAsync(cancel).ConfigureAwait(false)).Partitions(name => caller.Lists(name, tenant), hidesLinkErrors: !caller.SeesAll);
            var (items, page) = new ListQuery(limit, offset, search).Take(
                all.Where(m => (m.Topic, m.Source, m.Region, m.State) == (topic ?? m.Topic, source ?? m.Source, region ?? m.Region, state ?? m.State)), static m => QualifiedName.Of(m.Tenant, m.Topic));
            return Results.Json(new MirrorList(items) { Page = page }, ControlJson.Default.MirrorList);
        }).Produces<MirrorList>().For(Scope.Filtered);
        app.MapMethods("/v1/mirrors/links", Reads.Methods, async (Caller caller, string? tenant, CancellationToken cancel) =>
            Results.Json((await options.Control.ReadMirrorsAsync(cancel).ConfigureAwait(false)).Links(name => caller.Lists(name, tenant)), ControlJson.Default.MirrorLinkList))
            .Produces<MirrorLinkList>().For(Scope.Filtered);
        app.MapPost("/v1/mirrors/verify", async (Caller caller, VerifyBody body, CancellationToken cancel) =>
        {
            // JSON may have null instead of a range.
            Array.ForEach(body.Ranges ?? [], range => caller.Choose(range?.Tenant ?? ""));
            body = body.Ranges is null ? body with { Tenant = caller.Choose(body.Tenant) } : body;
            var (error, message, result) = await options.Control.Verification.RunAsync(body, cancel).ConfigureAwait(false);
            return result is null ? Problems.Result(error, message) : Results.Json(result, VerifyJson.Default.VerifyResult);
        }).Produces<VerifyResult>().For(Scope.Filtered, inAnyState: true);
        app.MapMethods("/v1/regions", Reads.Methods, async (CancellationToken cancel) =>
            Results.Json(new RegionList(await options.Control.RegionsAsync(cancel).ConfigureAwait(false)), ControlJson.Default.RegionList)).Produces<RegionList>().For(Scope.Filtered);
        app.MapMethods("/v1/nodes", Reads.Methods, () => Results.Json(new NodeList(options.Control.Nodes), ControlJson.Default.NodeList)).Produces<NodeList>().For(Scope.Federation);
        app.MapDelete("/v1/nodes/{region}/{node}", async (string region, string node, CancellationToken cancel) =>
        {
            var reply = await options.Control.ForgetNodeAsync(region, node, cancel).ConfigureAwait(false);
            return reply.Error == FederationError.None
                ? Results.Json(new NodeList(options.Control.Nodes), ControlJson.Default.NodeList)
                : Problems.Result(reply.Error, reply.Message);
        }).Produces<NodeList>().For(Scope.Federation);
    }
}

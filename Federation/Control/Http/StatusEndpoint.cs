using Federation.Control.Access;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;

namespace Federation.Control.Http;

/// <summary>`/v1/status`: what `fed status` shows.</summary>
internal static class StatusEndpoint
{
    public static void Map(WebApplication app, RegionHttpOptions options) => app.MapMethods("/v1/status", Reads.Methods, async (Caller caller, CancellationToken cancel) => Results.Json(
            await options.Control.StatusAsync(options.Region, Quorum.QuorumEndpoint.Describe(options.Quorum), cancel, caller.SeesAll ? null : caller.Sees).ConfigureAwait(false),
            StatusJson.Default.StatusResource))
        .Produces<StatusResource>().For(Scope.Filtered);
}

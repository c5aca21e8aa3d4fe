using System.Net.Sockets;
using Broker.Node;
using Federation.Gateway;
using Federation.Standalone.Regions;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.WebUtilities;
using Protocol.Contracts.Control;

namespace Federation.Standalone.Up;

/// <summary>The routes of `fed demo stop` and `fed demo start`. Only `fed up` has them, which listens on loopback.</summary>
internal sealed class DemoRoutes(ProcessRegions regions)
{
    // Less than the minute that `fed` waits.
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(50);

    public void Map(IEndpointRouteBuilder server)
    {
        server.MapPost("/demo/regions/{name}/stop", http => AnswerAsync(http, regions.StopAsync));
        server.MapPost("/demo/regions/{name}/start", http => AnswerAsync(http, StartAsync));
    }

    private static Task RefuseAsync(HttpContext http, int status, string why)
    {
        http.Response.StatusCode = status;
        var problem = new Problem(ReasonPhrases.GetReasonPhrase(status), status, why);
        return http.Response.WriteAsJsonAsync(problem, ControlJson.Default.Problem, "application/problem+json");
    }

    private async Task<string?> StartAsync(RegionContext region)
    {
        using var timeout = new CancellationTokenSource(StartTimeout, region.Clock.Provider);
        try
        {
            return await regions.StartAsync(region, timeout.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            return $"{region.Region} has not started within {StartTimeout.TotalSeconds} s: see the output of `fed up`";
        }
        catch (Exception e) when (e is FederationStartException or BrokerStartException or GatewayStartException
            or IOException or SocketException or InvalidDataException or UnauthorizedAccessException)
        {
            return e.Message;
        }
    }

    private async Task AnswerAsync(HttpContext http, Func<RegionContext, Task<string?>> change)
    {
        if (Kernel.WebOrigin.IsForeign(http.Request.Headers["Sec-Fetch-Site"], http.Request.Headers.Origin, http.Request.Host.Value))
        {
            await RefuseAsync(http, StatusCodes.Status403Forbidden, "a web page cannot stop or start a region").ConfigureAwait(false);
            return;
        }

        var name = (string)http.GetRouteValue("name")!;
        if (regions.Find(name) is not { } region)
        {
            await RefuseAsync(http, StatusCodes.Status404NotFound, $"this `fed up` has no region '{name}'").ConfigureAwait(false);
            return;
        }

        // The region's background work must not inherit the trace of this request.
        System.Diagnostics.Activity.Current = null;
        if (await change(region).ConfigureAwait(false) is { } refusal)
        {
            await RefuseAsync(http, StatusCodes.Status409Conflict, refusal).ConfigureAwait(false);
            return;
        }

        var (at, runs) = (region.Options.Addresses, regions.Running.Any(host => host.Region == region.Region));
        var answer = new RegionResource(name, $"{at.Kafka}", $"{at.Broker}", $"{at.Http?.OriginalString}", runs);
        await http.Response.WriteAsJsonAsync(answer, ControlJson.Default.RegionResource).ConfigureAwait(false);
    }
}

using Federation.Control.Access;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;

namespace Federation.Control.Http;

/// <summary>Health, with the region's problems as messages, and metrics.</summary>
internal static class HealthEndpoints
{
    private const string PrometheusText = "text/plain; version=0.0.4; charset=utf-8";
    private const string LivePath = "/health/live";
    private const string ReadyPath = "/health/ready";

    /// <summary>
    /// Middleware that answers probes before the router sees them. The router builds all endpoints of the control API when it gets its first request, which takes
    /// time and memory. With this middleware, a liveness or readiness probe does not cause that work.
    /// </summary>
    public static Task AnswerProbeAsync(HttpContext context, RequestDelegate next, RegionHttpOptions options) =>
        (HttpMethods.IsGet(context.Request.Method) ? context.Request.Path.Value : null) switch
        {
            LivePath => LiveAsync(context),
            ReadyPath => ReadyAsync(context, options),
            _ => next(context),
        };

    public static void Map(WebApplication app, RegionHttpOptions options)
    {
        // A degraded region still answers 200: load balancers must not remove it because another region is unreachable.
        app.MapMethods("/health", Reads.Methods, async (Caller caller, CancellationToken cancel) =>
            Results.Json(await HealthAsync(options, caller, cancel).ConfigureAwait(false), ControlJson.Default.HealthResource, statusCode: options.IsReady() ? 200 : 503))
            .Produces<HealthResource>().For(Scope.Monitoring);
        app.MapMethods(LivePath, Reads.Methods, LiveAsync).For(Scope.Everyone);
        app.MapMethods(ReadyPath, Reads.Methods, context => ReadyAsync(context, options)).For(Scope.Everyone);
        app.MapMethods("/metrics", Reads.Methods, (Caller caller) =>
        {
            if (!caller.SeesAll)
            {
                return Problems.Result(
                    StatusCodes.Status403Forbidden,
                    "metrics name all tenants: send the token of an operator of the whole federation, as "
                    + "`fed operator prometheus --role viewer` creates it, or use the address in the setting `metrics`");
            }

            var text = new StringWriter();
            options.WriteMetrics(text);
            return Results.Text(text.ToString(), PrometheusText);
        }).For(Scope.Monitoring);
    }

    private static Task LiveAsync(HttpContext context) => WriteAsync(context.Response, StatusCodes.Status200OK, "live");

    private static Task ReadyAsync(HttpContext context, RegionHttpOptions options) => options.IsReady()
        ? WriteAsync(context.Response, StatusCodes.Status200OK, "ready")
        : WriteAsync(context.Response, StatusCodes.Status503ServiceUnavailable, options.NotReadyReason() ?? "starting");

    private static Task WriteAsync(HttpResponse response, int status, string word)
    {
        response.StatusCode = status;
        response.ContentType = "text/plain; charset=utf-8";
        response.ContentLength = word.Length;
        return response.WriteAsync(word);
    }

    private static async Task<HealthResource> HealthAsync(RegionHttpOptions options, Caller caller, CancellationToken cancel)
    {
        var troubles = await options.Control.TroublesAsync(options.Region, cancel).ConfigureAwait(false);
        var status = !options.IsReady() ? "starting" : troubles.Count > 0 ? "degraded" : "ready";
        return new HealthResource(status, options.Region.Name, caller.SeesAll ? [.. troubles] : []);
    }
}

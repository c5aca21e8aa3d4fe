using Microsoft.AspNetCore.Http;

namespace Federation.Gateway.Http;

/// <summary>Answers liveness and readiness probes in a process without a control API. The control API of another process would answer for that one.</summary>
internal sealed class HealthProbes(Func<string?> whyNotReady)
{
    public Task HandleAsync(HttpContext context, RequestDelegate next) =>
        (HttpMethods.IsGet(context.Request.Method) || HttpMethods.IsHead(context.Request.Method) ? context.Request.Path.Value : null) switch
        {
            "/health/live" => WriteAsync(context.Response, StatusCodes.Status200OK, "live"),
            "/health/ready" when whyNotReady() is { } why => WriteAsync(context.Response, StatusCodes.Status503ServiceUnavailable, why),
            "/health/ready" => WriteAsync(context.Response, StatusCodes.Status200OK, "ready"),
            _ => next(context),
        };

    private static Task WriteAsync(HttpResponse response, int status, string word)
    {
        (response.StatusCode, response.ContentType, response.ContentLength) = (status, "text/plain; charset=utf-8", word.Length);
        return response.WriteAsync(word);
    }
}

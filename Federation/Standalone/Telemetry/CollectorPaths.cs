using System.Net;

namespace Federation.Standalone.Telemetry;

/// <summary>
/// A path in `traces.otlp` is usually the base of /v1/traces, but some collectors have a complete path of their own. If the collector
/// refuses spans at one of the two addresses, this sends them to the other, and stays there if that works. One request at a time.
/// </summary>
internal sealed class CollectorPaths(HttpClient client, Uri first, Uri second) : HttpMessageHandler
{
    protected override HttpResponseMessage Send(HttpRequestMessage request, CancellationToken cancellationToken) =>
        SendAsync(request, cancellationToken).GetAwaiter().GetResult();

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var response = await client.SendAsync(Copy(request, first), cancellationToken).ConfigureAwait(false);
        if (response.IsSuccessStatusCode || response.StatusCode >= HttpStatusCode.TooManyRequests)
        {
            return response;
        }

        response.Dispose();
        response = await client.SendAsync(Copy(request, second), cancellationToken).ConfigureAwait(false);
        if (response.IsSuccessStatusCode)
        {
            (first, second) = (second, first);
        }

        return response;
    }

    private static HttpRequestMessage Copy(HttpRequestMessage request, Uri address)
    {
        var copy = new HttpRequestMessage(request.Method, address) { Content = request.Content };
        foreach (var (name, values) in request.Headers.NonValidated)
        {
            copy.Headers.TryAddWithoutValidation(name, values);
        }

        return copy;
    }
}

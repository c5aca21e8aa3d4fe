using Microsoft.AspNetCore.Http;

namespace Federation.Standalone.Telemetry;

/// <summary>Decides which requests to the servers of a process get a span.</summary>
internal static class TracedRequests
{
    private static readonly string[] Probes = ["/health", "/health/live", "/health/ready", "/metrics"];

    // Streams that stay open, and calls that processes repeat all the time. They can have the trace of the request that happened to start them.
    private static readonly string[] BackgroundCalls = ["/Follow", "/Open", "/Watch", "/Ask", "/Join", "/Report", "/NoteLedger", "/NoteClients", "/NoteFindings", "/ShareQuotas", "/Lease"];

    /// <summary>An HTTP request can begin a trace. A gRPC call only continues one: most of them renew leases or check quotas.</summary>
    public static bool Includes(HttpRequest request)
    {
        bool EndsWithAny(string[] ends) => Array.Exists(ends, end => request.Path.Value?.EndsWith(end, StringComparison.OrdinalIgnoreCase) == true);

        return request.ContentType?.StartsWith("application/grpc", StringComparison.OrdinalIgnoreCase) == true
            ? request.Headers.TraceParent.Count > 0 && !EndsWithAny(BackgroundCalls)
            : !(EndsWithAny(Probes) && (HttpMethods.IsGet(request.Method) || HttpMethods.IsHead(request.Method)));
    }
}

using Federation.Gateway.Connections;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Pipeline;

/// <summary>
/// Serves Metadata requests with many topics in parts (<see cref="MetadataParts"/>), so that neither the gateway nor the broker has many objects in memory at the same
/// time. Each tenant has one such request served at a time.
/// </summary>
internal sealed class LongMetadataStep(IRequestStep next) : IRequestStep
{
    /// <summary>Whether a request is served in parts.</summary>
    public static bool IsLong(GatewayRequest r) => r.Key == ApiKey.Metadata && r.Frame.Length >= TenantConnection.LargeBytes;

    public ValueTask<Answer> RunAsync(GatewayRequest r) => IsLong(r) ? ServeAsync(r) : next.RunAsync(r);

    /// <summary>Also throws <see cref="OperationCanceledException"/> if the client closes the connection while the request waits.</summary>
    private async ValueTask<Answer> ServeAsync(GatewayRequest whole)
    {
        // It may have 100,000 names, and other clients would wait for the thread of the event loop. Metadata requests run alone on their connection, so later
        // requests do not overtake this one.
        await Task.Yield();

        // The broker first answers the client's earlier requests, and a fetch may wait long for records. Other clients must not wait for that, too.
        if (whole.Connection.AnyBroker() is { } broker)
        {
            (await whole.AskFirstAsync<ApiVersionsResponse>(broker, new ApiVersionsRequest(), version: 0).ConfigureAwait(false))?.Dispose();
        }

        await whole.Tenant.LongMetadataTurn.WaitAsync(whole.Closed).ConfigureAwait(false);
        try
        {
            using var parts = new MetadataParts(whole.Version);
            foreach (var body in MetadataParts.Split(whole.Body, whole.Version))
            {
                using var part = whole.PartOf(body, parts);
                if (await next.RunAsync(part).ConfigureAwait(false) is { CloseAfter: true } close)
                {
                    return close;
                }

                whole.Refusal ??= part.Refusal ?? part.Access?.Refusal;
            }

            return whole.Write(parts);
        }
        finally
        {
            whole.Tenant.LongMetadataTurn.Release();
        }
    }
}

using Federation.Bridge.Http;
using Federation.Bridge.Rpc;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.Logging;

namespace Federation.Bridge;

/// <summary>
/// Writes and reads records for clients that speak HTTP or gRPC. It is a Kafka client of the gateway in the same process, so the gateway checks credentials, ACLs, policies and
/// quotas, and finds the homes of topics. It has no state that must survive a restart.
/// </summary>
public sealed partial class BridgeNode : IAsyncDisposable
{
    private readonly BridgeServices _services;
    private GrpcServer? _grpc;

    private BridgeNode(BridgeOptions options) => _services = new(options);

    /// <summary>The HTTP routes, for the OpenAPI document.</summary>
    public static IReadOnlyList<BridgeRoute> Routes => BridgeRoutes.All;

    /// <summary>The address for gRPC clients; null if gRPC is not served.</summary>
    public Uri? GrpcUrl => _services.GrpcUrl;

    /// <summary>Returns when gRPC is served. Throws <see cref="IOException"/> if its port is in use.</summary>
    public static async Task<BridgeNode> StartAsync(BridgeOptions options, CancellationToken cancel = default)
    {
        var node = new BridgeNode(options);
        try
        {
            if (options.Grpc is { } listener)
            {
                node._grpc = await GrpcServer.StartAsync(listener, node._services, cancel).ConfigureAwait(false);
                node._services.GrpcUrl = listener.Advertised ?? node._grpc.Url;
                LogServing(options.Logger, node._services.GrpcUrl);
            }

            return node;
        }
        catch
        {
            await node.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Answers all requests below /kafka with an error, in a process that has no gateway.</summary>
    public static void MapAbsent(IEndpointRouteBuilder server) => HttpDoor.MapAbsent(server);

    /// <summary>Adds the routes below /kafka to an HTTP server.</summary>
    public void Map(IEndpointRouteBuilder server) => new HttpDoor(_services).Map(server);

    /// <summary>Ends the streams, so that their clients continue at another gateway. Call it before the HTTP server stops, which waits for them.</summary>
    public Task EndStreamsAsync() => _services.EndStreamsAsync();

    /// <summary>Writes metrics in Prometheus' text format.</summary>
    /// <param name="labels">Put into every metric, as `region="eu"`; empty for none.</param>
    public void WriteMetrics(TextWriter writer, string labels = "") => _services.Metrics.Write(writer, labels, _services.Sessions.Count, _services.Sessions.UsedBytes);

    public async ValueTask DisposeAsync()
    {
        await EndStreamsAsync().ConfigureAwait(false);
        if (_grpc is { } grpc)
        {
            await grpc.DisposeAsync().ConfigureAwait(false);
        }

        _services.Dispose();
    }

    [LoggerMessage(Level = LogLevel.Information, Message = "gRPC is served on {Url}")]
    private static partial void LogServing(ILogger logger, Uri url);
}

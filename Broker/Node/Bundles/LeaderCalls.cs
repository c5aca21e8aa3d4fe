using Broker.Node.Cluster;
using Broker.Node.Metadata;
using Protocol.Transport;
using Protocol.Wire.Codec;

namespace Broker.Node.Bundles;

/// <summary>Sends requests to the leaders of partitions, over one connection to each other broker. Thread-safe.</summary>
internal sealed class LeaderCalls(BrokerOptions options, MetadataStore metadata) : IAsyncDisposable
{
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(5);

    private readonly NodeConnections _connections = new(
        $"broker-{options.NodeId}-commits",
        id => metadata.Image.Brokers.GetValueOrDefault(id)?.EndPointFor(null) is { } at ? new NodeAddress(id, at.Host, at.Port) : null);

    /// <summary>Throws if the leader does not answer in time.</summary>
    /// <param name="local">Answers if this broker is the leader.</param>
    public async Task<TResponse> CallAsync<TRequest, TResponse>(
        int leader, TRequest request, short version, Func<TRequest, Task<TResponse>> local)
        where TRequest : IWireMessage<TRequest>, new()
        where TResponse : IWireMessage<TResponse>, new()
    {
        if (leader == options.NodeId)
        {
            return await local(request).ConfigureAwait(false);
        }

        using var limit = new CancellationTokenSource(RequestTimeout, options.Clock.Provider);
        using var reply = await _connections.CallAsync<TRequest, TResponse>(leader, ConnectionUse.Commands, request, version, limit.Token)
            .ConfigureAwait(false);
        return reply.Message;
    }

    public ValueTask DisposeAsync() => _connections.DisposeAsync();
}

using System.Net;
using Hosting;
using Protocol.Transport;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Federation.Control.Clusters;

/// <summary>Sends requests that Apache Kafka and older brokers do not know.</summary>
internal static class PrivateCalls
{
    /// <summary>
    /// Returns null if the broker does not know the request. Such a broker closes the connection. So does a broker that stops, but it accepts no second connection. The answer
    /// must have no byte fields.
    /// </summary>
    /// <param name="within">The time limit; null: that for requests that a broker answers from memory.</param>
    public static async Task<TResponse?> AskAsync<TRequest, TResponse>(DnsEndPoint broker, TRequest request, Clock clock, CancellationToken cancel, TimeSpan? within = null)
        where TRequest : IWireMessage<TRequest>, new()
        where TResponse : class, IWireMessage<TResponse>, new()
    {
        return await AskOnceAsync().ConfigureAwait(false) ?? await AskOnceAsync().ConfigureAwait(false);

        async Task<TResponse?> AskOnceAsync()
        {
            var connection = new ClusterConnection(broker.Host, broker.Port, ClusterCalls.ClientId, hasFixedVersions: true, time: clock.Provider);
            await using (connection.ConfigureAwait(false))
            {
                // Every broker answers this. A proxy accepts connections also while the broker behind it is down, and then closes them.
                using var versions = await connection.CallAsync<ApiVersionsRequest, ApiVersionsResponse>(new(), maxVersion: 0, cancel: cancel).ConfigureAwait(false);
                try
                {
                    using var reply = await connection.CallAsync<TRequest, TResponse>(request, maxVersion: 0, within: within, cancel: cancel).ConfigureAwait(false);
                    return reply.Message;
                }
                catch (IOException e) when (connection.IsClosedByBroker(e))
                {
                    return null;
                }
            }
        }
    }
}

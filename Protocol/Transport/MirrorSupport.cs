using System.Net;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Protocol.Transport;

/// <summary>Finds out whether a broker knows the requests with which links write mirrors. Only Federation's brokers do.</summary>
public static class MirrorSupport
{
    /// <summary>
    /// Asks a broker. Throws <see cref="IOException"/>, <see cref="System.Net.Sockets.SocketException"/> or <see cref="OperationCanceledException"/> when it
    /// cannot be reached.
    /// </summary>
    public static async Task<bool> AskAsync(ClusterAddress cluster, DnsEndPoint broker, string clientId, CancellationToken cancel)
    {
        // Other brokers close the connection when they receive a request that they do not know. So does a broker that stops, but it accepts no second connection.
        var options = cluster.OptionsFor(clientId);
        return await AnswersAsync(broker, options, cancel).ConfigureAwait(false) || await AnswersAsync(broker, options, cancel).ConfigureAwait(false);
    }

    /// <summary>The same for a broker that needs <see cref="BrokerAccess.OfProcess"/>.</summary>
    public static Task<bool> AskAsync(string host, int port, string clientId, CancellationToken cancel) =>
        AskAsync(ClusterAddress.OfProcess([]), new DnsEndPoint(host, port), clientId, cancel);

    /// <summary>
    /// Whether a broker lists an API that Apache Kafka has and Federation's brokers lack. It must get no private request, because it logs
    /// a stack trace for each. Other brokers show their kind only by closing the connection.
    /// </summary>
    internal static bool IsApacheKafka(ApiVersionsResponse versions) =>
        versions.ApiKeys.Exists(static api => api.ApiKey == (short)ApiKey.CreateDelegationToken);

    private static async Task<bool> AnswersAsync(DnsEndPoint broker, FrameClientOptions options, CancellationToken cancel)
    {
        var client = await FrameClient.ConnectAsync(broker.Host, broker.Port, options, cancel).ConfigureAwait(false);
        await using (client.ConfigureAwait(false))
        {
            // Every broker answers this. A proxy accepts connections also while the broker behind it is down, and then closes them.
            using var versions = await client.CallAsync<ApiVersionsRequest, ApiVersionsResponse>(new(), 0, cancel).ConfigureAwait(false);
            if (IsApacheKafka(versions.Message))
            {
                return false;
            }

            try
            {
                // Without partitions, the request changes nothing.
                using var reply = await client.CallAsync<MirrorAppendRequest, MirrorAppendResponse>(new(), 0, cancel).ConfigureAwait(false);
                return true;
            }
            catch (IOException)
            {
                return false;
            }
        }
    }
}

using System.Net.Sockets;
using Protocol.Transport;
using Protocol.Wire.Codec;

namespace Tests.Harness;

/// <summary>Single requests to one broker or gateway. Client libraries would ask another one if it does not answer.</summary>
internal static class Ask
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(2);

    /// <summary>Sends a request over a new connection. Null: there is no answer in time.</summary>
    public static async Task<TResponse?> OnceAsync<TRequest, TResponse>(string host, int port, TRequest request, short version)
        where TRequest : IWireMessage<TRequest>, new()
        where TResponse : class, IWireMessage<TResponse>, new()
    {
        using var late = new CancellationTokenSource(Limit);
        try
        {
            await using var client = await FrameClient.ConnectAsync(host, port, "test", late.Token);
            using var reply = await client.CallAsync<TRequest, TResponse>(request, version, late.Token);
            return reply.Message;
        }
        catch (Exception e) when (e is IOException or SocketException or OperationCanceledException)
        {
            return null;
        }
    }
}

using System.Net.Sockets;
using Grpc.Core;
using Grpc.Net.Client;
using Protocol.Transport;

namespace Protocol.Channels;

/// <summary>
/// Opens connections to the gRPC services of this product on other machines. A channel connects when it is first used, and again after each failure. It notices a
/// machine that disappeared without closing the connection, and finds the machine's new address.
/// </summary>
public static class ServiceChannel
{
    // HTTP/2's error codes PROTOCOL_ERROR and HTTP_1_1_REQUIRED: the other side speaks another protocol.
    private const long ProtocolError = 0x1;
    private const long Http11Required = 0xd;

    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan PingDelay = TimeSpan.FromSeconds(5);

    /// <summary>Returns a channel that its caller disposes.</summary>
    /// <param name="secure">Sets up TLS; null for connections without it.</param>
    /// <param name="set">Changes settings of the connections, such as their time limits; null to keep them.</param>
    /// <param name="maxMessageBytes">The largest answer that the channel accepts; null for 4 MiB.</param>
    public static GrpcChannel Open(Uri address, Action<SocketsHttpHandler>? secure, Action<SocketsHttpHandler>? set = null, int? maxMessageBytes = null)
    {
        var handler = new SocketsHttpHandler
        {
            // Without this, gRPC connects by itself, and waits up to two minutes between its attempts.
            ConnectCallback = ConnectAsync,
            ConnectTimeout = ConnectTimeout,
            EnableMultipleHttp2Connections = true,
            KeepAlivePingDelay = PingDelay,
            KeepAlivePingTimeout = PingDelay,
            UseProxy = false,
        };
        set?.Invoke(handler);
        secure?.Invoke(handler);
        return GrpcChannel.ForAddress(address, new GrpcChannelOptions
        {
            DisposeHttpClient = true,
            HttpHandler = handler,
            MaxReceiveMessageSize = maxMessageBytes ?? 4 * 1024 * 1024,
        });
    }

    /// <summary>The reason why a call failed, for operators. gRPC's own texts describe its internals.</summary>
    /// <param name="service">What has to be at the address, such as "control node".</param>
    public static string Explain(RpcException e, string service, Uri address)
    {
        var causes = new List<Exception>();
        for (var cause = e.Status.DebugException; cause is not null; cause = cause.InnerException)
        {
            causes.Add(cause);
        }

        var reason = causes.Count > 0 ? causes[^1].Message : e.Status.Detail;
        return e.StatusCode switch
        {
            StatusCode.DeadlineExceeded => $"the {service} {address.Authority} does not answer",
            StatusCode.Unimplemented or StatusCode.Internal when causes.Count == 0 => $"{address.Authority} is no {service} of this federation: {reason}",

            // .NET reports a ping without an answer as PROTOCOL_ERROR too.
            _ when reason.Contains(nameof(SocketsHttpHandler.KeepAlivePingDelay), StringComparison.Ordinal) =>
                $"the {service} {address.Authority} does not answer",
            _ when causes.Exists(static cause => cause is HttpProtocolException { ErrorCode: ProtocolError or Http11Required }) =>
                $"{address.Authority} is no {service} of this federation: another service uses this port",

            // With TLS, the other side has closed the connection because it refuses this machine's certificate.
            _ when address.Scheme == Uri.UriSchemeHttp && causes.Exists(IsEndWithoutAnswer) =>
                $"{address.Authority} does not answer as a {service}: it is starting or stopping, or another service uses this port",
            _ => $"{service} {address.Authority}: {reason}",
        };
    }

    /// <summary>Opens a connection for an HTTP client. While DNS does not answer, it uses the host's last known addresses.</summary>
    public static async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext connection, CancellationToken cancel) => new NetworkStream(
        TcpRetries.Limit(await HostNames.ConnectAsync(connection.DnsEndPoint.Host, connection.DnsEndPoint.Port, cancel).ConfigureAwait(false)), ownsSocket: true);

    /// <summary>
    /// Whether the other side accepted the connection and ended it without an answer in HTTP/2. The exception depends on who notices that first: the reader,
    /// the writer, or the pool that finds its new connection closed.
    /// </summary>
    private static bool IsEndWithoutAnswer(Exception cause) => cause
        is HttpIOException { HttpRequestError: HttpRequestError.InvalidResponse }
        or SocketException { SocketErrorCode: SocketError.ConnectionReset or SocketError.Shutdown }
        or HttpRequestException { HttpRequestError: HttpRequestError.Unknown, InnerException: null };
}

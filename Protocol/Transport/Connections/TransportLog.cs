using System.Net;
using Microsoft.Extensions.Logging;

namespace Protocol.Transport.Connections;

/// <summary>The log lines of the transport.</summary>
internal static partial class TransportLog
{
    [LoggerMessage(1, LogLevel.Warning, "Connection {Remote} closed: it sent {What}")]
    public static partial void LengthRefused(ILogger log, IPEndPoint remote, string what);

    [LoggerMessage(2, LogLevel.Error, "Connection {Remote} closed: handling a request failed")]
    public static partial void ConnectionFailed(ILogger log, IPEndPoint remote, Exception failure);

    [LoggerMessage(3, LogLevel.Error, "Connection {Remote}: cleaning up failed")]
    public static partial void CloseFailed(ILogger log, IPEndPoint remote, Exception failure);

    [LoggerMessage(4, LogLevel.Warning, "Connection {Remote} refused: {Limit} connections are open already")]
    public static partial void TooManyConnections(ILogger log, IPEndPoint remote, int limit);

    [LoggerMessage(5, LogLevel.Error, "Connection {Remote} refused: its handler could not be made")]
    public static partial void AcceptFailed(ILogger log, IPEndPoint remote, Exception failure);

    [LoggerMessage(6, LogLevel.Error, "{EndPoint} accepts no connections for a while: the process is out of descriptors or memory")]
    public static partial void OutOfDescriptors(ILogger log, IPEndPoint endPoint);

    [LoggerMessage(7, LogLevel.Information, "Connection {Remote} closed: the TLS handshake failed: {Problem}")]
    public static partial void HandshakeFailed(ILogger log, IPEndPoint remote, string problem);

    [LoggerMessage(8, LogLevel.Warning, "Connection {Remote} closed: its next request needs more memory than other connections of the same client or tenant leave")]
    public static partial void MemoryShort(ILogger log, IPEndPoint remote);

    [LoggerMessage(9, LogLevel.Information, "{Count} more connections were closed because the TLS handshake failed")]
    public static partial void HandshakesOmitted(ILogger log, int count);

    [LoggerMessage(10, LogLevel.Warning, "Connection {Remote} refused, and perhaps others: too many new connections wait at {EndPoint}. Clients must connect less often, or the maximum connection rate must be raised")]
    public static partial void TooManyWaiting(ILogger log, IPEndPoint remote, IPEndPoint endPoint);

    [LoggerMessage(11, LogLevel.Warning, "Connection {Remote} refused at {EndPoint}, and perhaps others: the process is near its limit of open files. Raise it (ulimit -n), or add gateways")]
    public static partial void FewDescriptors(ILogger log, IPEndPoint remote, IPEndPoint endPoint);

    [LoggerMessage(12, LogLevel.Warning, "Connection {Remote} refused at {EndPoint}, and perhaps others, because of the PROXY header: {Problem}")]
    public static partial void ProxyHeaderRefused(ILogger log, IPEndPoint remote, IPEndPoint endPoint, string problem);

    [LoggerMessage(13, LogLevel.Warning, "Connection {Remote} refused at {EndPoint}, and perhaps others: too many clients from this address have not signed in yet")]
    public static partial void TooManyNotSignedIn(ILogger log, IPEndPoint remote, IPEndPoint endPoint);
}

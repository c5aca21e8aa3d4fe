using System.Net.Sockets;
using Protocol.Wire.Codec;

namespace Protocol.Transport.Clusters;

/// <summary>Tells failures of brokers and of the network from mistakes in this program.</summary>
public static class BrokerFailure
{
    /// <summary>Whether a call failed because the broker or the network did, it took too long, or its connection was closed meanwhile.</summary>
    public static bool Is(Exception e) => e is IOException or SocketException or WireFormatException or OperationCanceledException or ObjectDisposedException;

    /// <summary>A failure because a server refuses the credential, or the credential lacks a permission.</summary>
    public static IOException Denied(string message) => new(message, new UnauthorizedAccessException(message));

    /// <summary>Whether a failure comes from <see cref="Denied"/>. Trying again does not help then.</summary>
    public static bool IsDenied(Exception e) => e.GetBaseException() is UnauthorizedAccessException;
}

using Grpc.Core;
using Grpc.Net.Client;
using Kernel;
using Protocol.Channels;

namespace Federation.Mirror.Destination;

/// <summary>
/// The channels to one process of the source: the main one, and one for each lane. Each has a TCP connection of its own, which is made
/// when it is first used. Thread-safe.
/// </summary>
internal sealed class LinkChannels(MirrorOptions options, Uri address) : IDisposable
{
    /// <summary>With Linux's default buffers, each carries about 4 MiB in a round trip.</summary>
    public const int Lanes = 8;

    // What a field or two more than the records may add to a message.
    private const int MessageOverheadBytes = 1024;
    private const int StreamWindowBytes = 8 * 1024 * 1024;

    private readonly GrpcChannel?[] _channels = new GrpcChannel?[1 + Lanes];
    private bool _isDisposed;

    public Uri Address => address;

    public CallInvoker Main() => Open(Lanes);

    public CallInvoker Lane(int index) => Open(index);

    public void Dispose()
    {
        lock (_channels)
        {
            _isDisposed = true;
        }

        Array.ForEach(_channels, static channel => channel?.Dispose());
    }

    private CallInvoker Open(int index)
    {
        lock (_channels)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            _channels[index] ??= ServiceChannel.Open(
                address,
                options.SecureConnections,
                handler => (handler.ConnectTimeout, handler.InitialHttp2StreamWindowSize) =
                    (options.Settings.ConnectLimit, StreamWindowBytes),
                Limits.MaxLinkMessageBytes + MessageOverheadBytes);
            return _channels[index]!.CreateCallInvoker();
        }
    }
}

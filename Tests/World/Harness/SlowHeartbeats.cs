using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Protocol.Wire;

namespace Tests.World.Harness;

/// <summary>A proxy for one broker on loopback. It delays ConsumerGroupHeartbeat, and gives clients its own address.</summary>
internal sealed class SlowHeartbeats : IDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly int _port = Ports.Free();
    private readonly IPEndPoint _broker;
    private readonly TimeSpan _delay;

    public SlowHeartbeats(string broker, TimeSpan delay)
    {
        (_broker, _delay) = (IPEndPoint.Parse(broker), delay);
        _ = AcceptAsync(_stop.Token);
    }

    public string Bootstrap => $"127.0.0.1:{_port}";

    public bool HasDelayed { get; private set; }

    public void Dispose()
    {
        _stop.Cancel();
        _stop.Dispose();
    }

    private static byte[] AddressOf(int port) => [.. "127.0.0.1"u8, 0, 0, (byte)(port >> 8), (byte)port];

    private async Task AcceptAsync(CancellationToken stop)
    {
        using var listener = new TcpListener(IPAddress.Loopback, _port);
        listener.Start();
        while (true)
        {
            _ = ServeAsync(await listener.AcceptTcpClientAsync(stop), stop);
        }
    }

    private async Task ServeAsync(TcpClient accepted, CancellationToken stop)
    {
        using TcpClient client = accepted, broker = new();
        await broker.ConnectAsync(_broker, stop);
        await Task.WhenAny(PassAsync(client, broker, areRequests: true, stop), PassAsync(broker, client, areRequests: false, stop));
    }

    private async Task PassAsync(TcpClient from, TcpClient to, bool areRequests, CancellationToken stop)
    {
        var length = new byte[sizeof(int)];
        while (true)
        {
            await from.GetStream().ReadExactlyAsync(length, stop);
            var frame = new byte[BinaryPrimitives.ReadInt32BigEndian(length)];
            await from.GetStream().ReadExactlyAsync(frame, stop);
            if (areRequests && (ApiKey)BinaryPrimitives.ReadInt16BigEndian(frame) == ApiKey.ConsumerGroupHeartbeat)
            {
                await Task.Delay(_delay, stop);
                HasDelayed = true;
            }

            while (frame.AsSpan().IndexOf(AddressOf(_broker.Port)) is >= 0 and var at)
            {
                AddressOf(_port).CopyTo(frame, at);
            }

            await to.GetStream().WriteAsync((byte[])[.. length, .. frame], stop);
        }
    }
}

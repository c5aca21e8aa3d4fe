using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace Tests.Harness;

/// <summary>
/// The network between other regions and a region's link. While it is cut, connections stay open and new ones succeed, but no data passes, as when a router fails.
/// </summary>
internal sealed class LinkNetwork : IAsyncDisposable
{
    private readonly TcpListener _listener;
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _accepting;

    // The connections from other regions.
    private readonly ConcurrentDictionary<TcpClient, bool> _others = [];
    private volatile TaskCompletionSource _open = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public LinkNetwork()
    {
        Port = Ports.Free();
        _open.SetResult();
        _listener = new(IPAddress.Loopback, Port);
        _listener.Start();
        _accepting = AcceptAsync();
    }

    /// <summary>Where other regions connect.</summary>
    public int Port { get; }

    /// <summary>Where the link listens.</summary>
    public int LinkPort { get; set; }

    public void Cut()
    {
        if (_open.Task.IsCompleted)
        {
            _open = new(TaskCreationOptions.RunContinuationsAsynchronously);
        }
    }

    /// <summary>Ends <see cref="Cut"/>.</summary>
    public void Join() => _open.TrySetResult();

    /// <summary>Ends all connections. Data that has not arrived is lost, as when the link's machine fails.</summary>
    public void Reset()
    {
        foreach (var other in _others.Keys)
        {
            other.Dispose();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _accepting;
        _listener.Dispose();
    }

    private async Task AcceptAsync()
    {
        try
        {
            while (true)
            {
                _ = ServeAsync(await _listener.AcceptTcpClientAsync(_stop.Token));
            }
        }
        catch (OperationCanceledException)
        {
            // The test is over.
        }
    }

    private async Task ServeAsync(TcpClient other)
    {
        using var link = new TcpClient { NoDelay = true };
        using (other)
        {
            other.NoDelay = true;
            _others[other] = true;
            try
            {
                await link.ConnectAsync(IPAddress.Loopback, LinkPort, _stop.Token);
                await Task.WhenAny(CopyAsync(other, link), CopyAsync(link, other));
            }
            catch (Exception e) when (e is SocketException or OperationCanceledException)
            {
                // The region does not run, or the test is over.
            }
            finally
            {
                _others.TryRemove(other, out _);
            }
        }
    }

    private async Task CopyAsync(TcpClient from, TcpClient to)
    {
        var buffer = new byte[64 * 1024];
        try
        {
            while (await from.GetStream().ReadAsync(buffer, _stop.Token) is > 0 and var count)
            {
                await _open.Task.WaitAsync(_stop.Token);
                await to.GetStream().WriteAsync(buffer.AsMemory(0, count), _stop.Token);
            }
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException or InvalidOperationException or OperationCanceledException)
        {
            // One side has ended.
        }
    }
}

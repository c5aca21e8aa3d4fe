using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Broker.Node;

/// <summary>
/// Serves a process's health and metrics as text over HTTP/1.1, with one request per connection: /health/live, /health/ready, and the metrics for every other path.
/// </summary>
public sealed class MetricsEndpoint : IDisposable
{
    // A scraper's request is a few hundred bytes; more is not read.
    private const int MaxRequestBytes = 8192;
    private const string Ok = "200 OK";
    private const string Unavailable = "503 Service Unavailable";
    private const string Unauthorized = "401 Unauthorized\r\nWWW-Authenticate: Bearer";
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan AcceptPause = TimeSpan.FromMilliseconds(100);

    private readonly TcpListener _listener;
    private readonly Func<string?> _text;
    private readonly Func<string?> _whyNotReady;
    private readonly Func<string, bool>? _admits;
    private readonly CancellationTokenSource _stop = new();

    private MetricsEndpoint(IPEndPoint bind, Func<string?> text, Func<string?> whyNotReady, Func<string, bool>? admits)
    {
        _listener = new TcpListener(bind);
        (_text, _whyNotReady, _admits) = (text, whyNotReady, admits);
    }

    /// <summary>Opens the port for a process that is always ready.</summary>
    public static MetricsEndpoint Start(IPEndPoint bind, Func<string?> text) => Start(bind, text, static () => null);

    /// <summary>Opens the port. Throws <see cref="SocketException"/> when it is taken.</summary>
    /// <param name="text">Returns the metrics; null while the process starts.</param>
    /// <param name="whyNotReady">Returns why the process cannot serve; null if it can.</param>
    /// <param name="admits">Whether a bearer token may read the metrics; null if they need none. Probes never need one.</param>
    public static MetricsEndpoint Start(IPEndPoint bind, Func<string?> text, Func<string?> whyNotReady, Func<string, bool>? admits = null)
    {
        var endpoint = new MetricsEndpoint(bind, text, whyNotReady, admits);
        endpoint._listener.Start();
        _ = endpoint.AcceptAsync();
        return endpoint;
    }

    /// <summary>Where it listens.</summary>
    public IPEndPoint EndPoint => (IPEndPoint)_listener.LocalEndpoint;

    public void Dispose()
    {
        _stop.Cancel();
        _listener.Dispose();
        _stop.Dispose();
    }

    private async Task AcceptAsync()
    {
        while (true)
        {
            TcpClient client;
            try
            {
                client = await _listener.AcceptTcpClientAsync(_stop.Token).ConfigureAwait(false);
            }
            catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException || _stop.IsCancellationRequested)
            {
                return;
            }
            catch (SocketException)
            {
                // The client closed the connection before it was accepted, or the process has no file descriptors left. Then the connection stays in the queue, and without a
                // pause, this loop would use a whole processor.
                await Task.Delay(AcceptPause).ConfigureAwait(false);
                continue;
            }

            _ = AnswerAsync(client);
        }
    }

    private static string? BearerOf(ReadOnlySpan<byte> request)
    {
        const string Header = "Authorization: Bearer ";
        return Encoding.UTF8.GetString(request).Split("\r\n").TakeWhile(static line => line.Length > 0)
            .FirstOrDefault(static line => line.StartsWith(Header, StringComparison.OrdinalIgnoreCase))?[Header.Length..].Trim();
    }

    /// <summary>The status and the body of the answer.</summary>
    private (string Status, string Text) TextFor(ReadOnlySpan<byte> request)
    {
        var target = request[(request.IndexOf((byte)' ') + 1)..];
        var path = target[..Math.Max(0, target.IndexOfAny(" ?\r"u8))];
        if (path.SequenceEqual("/health/live"u8))
        {
            return (Ok, "live");
        }

        if (path.SequenceEqual("/health/ready"u8))
        {
            return _whyNotReady() is { } why ? (Unavailable, why) : (Ok, "ready");
        }

        if (_admits is not null && !(BearerOf(request) is { } token && _admits(token)))
        {
            return (Unauthorized, "metrics name all tenants: send the token of an operator of the whole federation");
        }

        return _text() is { } metrics ? (Ok, metrics) : (Unavailable, "starting");
    }

    private async Task AnswerAsync(TcpClient client)
    {
        using var owned = client;
        try
        {
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token);
            limit.CancelAfter(Patience);
            var stream = client.GetStream();
            var request = new byte[MaxRequestBytes];
            var length = 0;
            while (length < request.Length && request.AsSpan(0, length).IndexOf("\r\n\r\n"u8) < 0)
            {
                var read = await stream.ReadAsync(request.AsMemory(length), limit.Token).ConfigureAwait(false);
                if (read == 0)
                {
                    return;
                }

                length += read;
            }

            var (status, text) = TextFor(request.AsSpan(0, length));
            var body = Encoding.UTF8.GetBytes(text);
            var head = Encoding.ASCII.GetBytes(
                $"HTTP/1.1 {status}\r\nContent-Type: text/plain; version=0.0.4; charset=utf-8\r\n"
                + $"Content-Length: {body.Length}\r\nConnection: close\r\n\r\n");
            await stream.WriteAsync(head, limit.Token).ConfigureAwait(false);
            await stream.WriteAsync(body, limit.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or ObjectDisposedException or SocketException)
        {
            // The client has closed the connection, or the node stops.
        }
    }
}

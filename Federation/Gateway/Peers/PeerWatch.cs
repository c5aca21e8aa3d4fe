using System.Collections.Immutable;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Microsoft.Extensions.Logging;
using Protocol.Transport;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Peers;

/// <summary>The gateways that clients are sent to. Immutable: a change makes a new one.</summary>
/// <param name="Peers">The other gateways that serve clients now.</param>
/// <param name="IsLeaving">Whether this gateway is about to stop.</param>
internal sealed record ServingGateways(ImmutableArray<GatewayPeer> Peers, bool IsLeaving)
{
    public static readonly ServingGateways Alone = new([], IsLeaving: false);
}

/// <summary>
/// Finds out which other gateways of the region serve clients, by asking each of them every second. If the process of a gateway is killed, its connections end,
/// so the other gateways notice it at once. The gateway owns this. Thread-safe.
/// </summary>
internal sealed class PeerWatch(GatewayOptions options) : IAsyncDisposable
{
    /// <summary>The client id of these requests. A gateway that is leaving, or that cannot reach its cluster, does not answer them.</summary>
    public const string ClientId = "federation-gateway-peer";

    /// <summary>After this time, all other gateways have noticed that this one is leaving.</summary>
    public static readonly TimeSpan NoticeTime = TimeSpan.FromMilliseconds(1500);

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ShortestInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>A busy gateway may answer late. It counts as stopped only after it has left this many requests in a row unanswered.</summary>
    private const int MaxUnanswered = 3;

    private readonly CancellationTokenSource _stopping = new();
    private readonly Dictionary<Uri, int> _unanswered = [];
    private readonly Lock _gate = new();
    private volatile ServingGateways _serving = ServingGateways.Alone;
    private Task _loop = Task.CompletedTask;

    public TimeSpan AnswerLimit { get; init; } = TimeSpan.FromSeconds(1);

    public ServingGateways Serving => _serving;

    /// <summary>Starts the watch, if the region can have several gateways.</summary>
    public void Start()
    {
        if (options.Peers is { } peers)
        {
            _loop = Task.Run(() => RunAsync(peers));
        }
    }

    /// <summary>From now on, clients are sent to the other gateways. Returns false if there are none.</summary>
    public bool Leave()
    {
        lock (_gate)
        {
            _serving = _serving with { IsLeaving = true };
            return _serving.Peers.Length > 0;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _loop.ConfigureAwait(false);
        _stopping.Dispose();
    }

    private async Task RunAsync(Func<IReadOnlyList<GatewayPeer>> peers)
    {
        while (!_stopping.IsCancellationRequested)
        {
            List<Stream> connections = [];
            try
            {
                var asked = peers();
                var answers = await Task.WhenAll(asked.Select(AskAsync)).ConfigureAwait(false);
                connections.AddRange(answers.Select(static answer => answer.Connection).OfType<Stream>());
                Publish([.. asked.Where((peer, i) => IsServing(peer, answers[i].Serves))]);
                await UntilNextAsync(connections).ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
            {
                return;
            }
            catch (Exception e)
            {
                options.Logger.LogError(e, "checking the other gateways of the region failed; the next check tries again");
                await Task.Delay(Interval, options.Clock.Provider, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            finally
            {
                foreach (var connection in connections)
                {
                    await connection.DisposeAsync().ConfigureAwait(false);
                }
            }
        }
    }

    private void Publish(ImmutableArray<GatewayPeer> peers)
    {
        lock (_gate)
        {
            var before = _serving.Peers.Select(Describe).ToList();
            var after = peers.Select(Describe).ToList();
            var hasMoved = !_serving.Peers.Select(PlaceOf).SequenceEqual(peers.Select(PlaceOf));
            if (hasMoved || !before.SequenceEqual(after, StringComparer.Ordinal))
            {
                _serving = _serving with { Peers = peers };
                options.Logger.LogInformation("region {Region}: the other gateways are {Gateways}", options.Region, after.Count == 0 ? "none" : string.Join("; ", after));
            }
        }
    }

    private static (string?, DnsEndPoint?) PlaceOf(GatewayPeer peer) => (peer.Zone, peer.Broker);

    private static string Describe(GatewayPeer peer) =>
        $"{peer.NodeId} at {string.Join(", ", peer.Listeners.OrderBy(static listener => listener.Key, StringComparer.Ordinal).Select(static listener => $"{listener.Value.Host}:{listener.Value.Port}"))}";

    /// <param name="answer">Whether the gateway serves clients; null if it did not answer in time.</param>
    private bool IsServing(GatewayPeer peer, bool? answer)
    {
        if (answer is { } serves)
        {
            _unanswered.Remove(peer.Check);
            return serves;
        }

        _unanswered[peer.Check] = _unanswered.GetValueOrDefault(peer.Check) + 1;
        return _unanswered[peer.Check] < MaxUnanswered && _serving.Peers.Any(known => known.Check == peer.Check);
    }

    /// <summary>Asks a gateway whether it serves clients. The connection stays open, because its end is the first sign of a killed process.</summary>
    private async Task<(bool? Serves, Stream? Connection)> AskAsync(GatewayPeer peer)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
        limit.CancelAfter(AnswerLimit);
        Stream? stream = null;
        try
        {
            stream = new NetworkStream(await HostNames.ConnectAsync(peer.Check.IdnHost, peer.Check.Port, limit.Token).ConfigureAwait(false), ownsSocket: true);
            if (peer.Check.Scheme == GatewayPeer.Tls)
            {
                var tls = new SslStream(stream);
                stream = tls;

                // The request contains nothing secret, so this gateway accepts any certificate.
                var accept = new SslClientAuthenticationOptions { TargetHost = peer.Check.IdnHost, RemoteCertificateValidationCallback = static (_, _, _, _) => true };
                await tls.AuthenticateAsClientAsync(accept, limit.Token).ConfigureAwait(false);
            }

            if (peer.Check.Scheme != GatewayPeer.Closed)
            {
                await new FrameStream(stream, ClientId).CallAsync<ApiVersionsRequest, ApiVersionsResponse>(new(), 0, limit.Token).ConfigureAwait(false);
            }

            return (true, stream);
        }
        catch (Exception e) when (e is SocketException or IOException or AuthenticationException or WireFormatException or OperationCanceledException)
        {
            if (stream is not null)
            {
                await stream.DisposeAsync().ConfigureAwait(false);
            }

            _stopping.Token.ThrowIfCancellationRequested();
            return (e is OperationCanceledException ? (bool?)null : false, null);
        }
    }

    /// <summary>Returns when it is time for the next requests, or earlier when a connection has ended.</summary>
    private async Task UntilNextAsync(List<Stream> connections)
    {
        using var enough = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
        var ends = connections.Select(connection => EndOfAsync(connection, enough.Token));
        await Task.WhenAny([.. ends, Task.Delay(Interval, options.Clock.Provider, enough.Token)]).ConfigureAwait(false);
        await enough.CancelAsync().ConfigureAwait(false);

        // A gateway that closes each connection must not be asked without a pause.
        await Task.Delay(ShortestInterval, options.Clock.Provider, _stopping.Token).ConfigureAwait(false);
    }

    private static async Task EndOfAsync(Stream connection, CancellationToken enough)
    {
        try
        {
            var buffer = new byte[1];
            while (await connection.ReadAsync(buffer, enough).ConfigureAwait(false) > 0)
            {
                // Nothing was asked, so nothing should arrive.
            }
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or ObjectDisposedException)
        {
            // Either the connection has ended, or it is not needed any more.
        }
    }
}

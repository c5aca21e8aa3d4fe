using System.Collections.Immutable;
using System.Net;
using Microsoft.Extensions.Logging;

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
    private List<PeerProbe> _probes = [];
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
        KeepProbes([]);
        _stopping.Dispose();
    }

    private async Task RunAsync(Func<IReadOnlyList<GatewayPeer>> peers)
    {
        while (!_stopping.IsCancellationRequested)
        {
            try
            {
                var asked = peers();
                KeepProbes(asked);
                var answers = await Task.WhenAll(_probes.Select(AskAsync)).ConfigureAwait(false);
                _stopping.Token.ThrowIfCancellationRequested();
                Publish([.. asked.Where((peer, i) => IsServing(peer, answers[i]))]);
                await UntilNextAsync().ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
            {
                return;
            }
            catch (Exception e)
            {
                options.Logger.LogError(e, "checking the other gateways of the region failed; the next check tries again");
                KeepProbes([]);
                await Task.Delay(Interval, options.Clock.Provider, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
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

    /// <summary>Gives each gateway a probe, in their order, and closes all other probes.</summary>
    private void KeepProbes(IReadOnlyList<GatewayPeer> peers)
    {
        var unused = _probes;
        _probes = [];
        foreach (var peer in peers)
        {
            _probes.Add(unused.Find(probe => probe.Check == peer.Check) ?? new(peer.Check));
            unused.Remove(_probes[^1]);
        }

        unused.ForEach(static probe => probe.Dispose());
    }

    private async Task<bool?> AskAsync(PeerProbe probe)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
        limit.CancelAfter(AnswerLimit);
        return await probe.AskAsync(limit.Token).ConfigureAwait(false);
    }

    /// <summary>Returns when it is time for the next requests, or earlier when a connection has ended.</summary>
    private async Task UntilNextAsync()
    {
        using var enough = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
        var ends = _probes.FindAll(static probe => probe.IsConnected).ConvertAll(probe => probe.UntilEndAsync(enough.Token));
        await Task.WhenAny([.. ends, Task.Delay(Interval, options.Clock.Provider, enough.Token)]).ConfigureAwait(false);
        await enough.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(ends).ConfigureAwait(false);

        // A gateway that closes each connection must not be asked without a pause.
        await Task.Delay(ShortestInterval, options.Clock.Provider, _stopping.Token).ConfigureAwait(false);
    }
}

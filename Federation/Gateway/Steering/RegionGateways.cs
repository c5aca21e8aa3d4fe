using Federation.Core.Clients;
using Federation.Gateway.Peers;
using Kernel.Ids;
using Kernel.Machines;

namespace Federation.Gateway.Steering;

/// <summary>The gateways of another region, as this one names them to clients. Only one thread calls <see cref="Note"/>.</summary>
internal sealed class RegionGateways : IAsyncDisposable
{
    // A check has a handshake for TCP, one for TLS, and a request.
    private const int RoundTripsPerCheck = 5;
    private static readonly TimeSpan UsualLimit = TimeSpan.FromSeconds(2);

    private readonly Func<IReadOnlyList<GatewayPeer>> _announced;
    private readonly PeerWatch _watch;
    private Instant? _lastAnswer;
    private Instant? _lastSilence;
    private volatile bool _isDown;
    private volatile bool _isSteady;

    public RegionGateways(GatewayOptions options, RegionId region)
    {
        _announced = () => options.GatewaysOf(region);
        _watch = new(options with { Region = region, Peers = _announced })
        {
            AnswerLimit = UsualLimit + (RoundTripsPerCheck * options.MaxRoundTrip),
        };
        _watch.Start();
    }

    /// <summary>Those that answer. If none does, all: clients may reach them although this gateway does not.</summary>
    public IReadOnlyList<GatewayPeer> Named => _watch.Serving.Peers is { IsEmpty: false } serving ? serving : _announced();

    /// <summary>
    /// Whether clients should learn these gateways as their standby. Admin clients ask every broker, so a stopped region would break them.
    /// </summary>
    /// <param name="wasLeft">The clients come from there. A region that has just returned may not know that yet.</param>
    public bool IsListed(bool wasLeft) => wasLeft ? _isSteady : !_isDown;

    /// <param name="hasLedger">Without it, this region may be the one that is cut off, and its clients need their standby.</param>
    public void Note(bool hasLedger, Instant now)
    {
        var answers = !_watch.Serving.Peers.IsEmpty;
        _lastAnswer = answers ? now : _lastAnswer;
        _lastSilence = answers || _lastAnswer is null ? _lastSilence : now;
        _isDown = hasLedger && _lastAnswer is { } answered && now - answered >= CutOffWatch.Patience;
        _isSteady = answers ? _lastSilence is not { } silent || now - silent >= CutOffWatch.Patience : !hasLedger;
    }

    public ValueTask DisposeAsync() => _watch.DisposeAsync();
}

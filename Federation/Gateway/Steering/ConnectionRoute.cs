using Federation.Core.Clients;
using Federation.Gateway.Connections;
using Federation.Gateway.Upstream;
using Kernel.Ids;
using Kernel.Machines;

namespace Federation.Gateway.Steering;

/// <summary>What its tenant's routes mean for a connection. Thread-safe.</summary>
/// <param name="open">Creates the connection's counterpart for another region.</param>
internal sealed class ConnectionRoute(
    GatewayServices services, string tenant, string principal, Func<RegionId, UpstreamCluster, TenantConnection> open)
{
    /// <summary>A busy client learns of its new region from errors within this time. An idle one needs a closed connection.</summary>
    public static readonly TimeSpan Notice = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private volatile Known? _known;
    private TenantConnection? _elsewhere;
    private bool _isClosed;

    /// <summary>Null if the tenant has never had a route. Each request asks, so that case only compares a reference.</summary>
    public ClientPlace? Place => Read().Place;

    /// <summary>Whether the client gets no more records here, and has to leave its groups.</summary>
    public bool IsLeaving => Place is { IsLeaving: true } && !services.Routes.CutOff.IsLedgerLost(Now);

    /// <inheritdoc cref="CutOffWatch.IsCutOff"/>
    public bool IsCutOff => Place is { IsAway: false, Spare: not null } && services.Routes.CutOff.IsCutOff(tenant, Now);

    /// <summary>The members that this connection has asked to leave.</summary>
    public LeavingMembers Members => LazyInitializer.EnsureInitialized(ref field, static () => new());

    /// <summary>The heartbeats of this connection's classic members.</summary>
    public HeartbeatPace Pace => LazyInitializer.EnsureInitialized(ref field, static () => new());

    /// <summary>How long it is until the members of an announced switch leave; null without one.</summary>
    public TimeSpan? UntilDeparture => Read().DepartsAt - Now;

    private Instant Now => services.Options.Clock.Monotonic;

    /// <summary>The counterpart that answers as a gateway of the serving region would; null if that region's address is unknown.</summary>
    public TenantConnection? Elsewhere(ClientPlace place)
    {
        var cluster = services.Homes.Find(new(place.Region), tenant);
        CloseElsewhere(unless: cluster);
        lock (_gate)
        {
            return _isClosed || cluster is null ? null : _elsewhere ??= open(new(place.Region), cluster);
        }
    }

    /// <summary>Ends the requests that wait for a former region. Returns whether the connection has to be closed.</summary>
    public bool Sweep()
    {
        var known = Read();
        CloseElsewhere(unless: known.Place is { IsAway: true } place ? services.Homes.Find(new(place.Region), tenant) : null);
        return known.LeftAt is { } at && Now - at >= Notice;
    }

    public void Close()
    {
        lock (_gate)
        {
            _isClosed = true;
        }

        CloseElsewhere(unless: null);
    }

    private void CloseElsewhere(UpstreamCluster? unless)
    {
        TenantConnection? former;
        lock (_gate)
        {
            former = _elsewhere?.Cluster == unless ? null : _elsewhere;
            _elsewhere = former is null ? _elsewhere : null;
        }

        former?.OnClosed();
    }

    private Known Read()
    {
        var (before, directory) = (_known, services.Directory);
        if (ReferenceEquals(before?.Directory, directory))
        {
            return before;
        }

        var (routing, place) = (directory.Find(tenant)?.Clients, before?.Place);
        if (!ReferenceEquals(routing, place?.Routing))
        {
            place = routing is null ? null : new(routing, principal, services.Options.Region.Name);
        }

        var leftAt = before is { Place: not { IsAway: true } } ? Now : before?.LeftAt;
        return _known = new(directory, place, place is { IsAway: true } ? leftAt : null, DepartureOf(place, before));
    }

    private Instant? DepartureOf(ClientPlace? place, Known? before)
    {
        if (place is not { WillLeave: true })
        {
            return null;
        }

        if (before?.Place?.Routing.Number == place.Routing.Number)
        {
            return before.DepartsAt;
        }

        return place.IsLeaving ? null : Now + HeartbeatPace.Departure;
    }

    /// <param name="LeftAt">When this region has stopped serving the connection; null if it still does, or never did.</param>
    /// <param name="DepartsAt">When its members are to leave; null unless it has seen the announcement of the running change.</param>
    private sealed record Known(object Directory, ClientPlace? Place, Instant? LeftAt, Instant? DepartsAt);
}

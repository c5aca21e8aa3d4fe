using System.Collections.Immutable;
using Federation.Core.Clients;
using Federation.Core.Connections;
using Federation.Core.Homes;
using Federation.Gateway.Upstream;
using Kernel.Ids;
using Kernel.Machines;

namespace Federation.Gateway.Steering;

/// <summary>
/// Follows the routes of all tenants, and keeps the gateway ready to name other regions. It has no work while no tenant has a route. The
/// gateway owns it. Thread-safe.
/// </summary>
/// <param name="sweep">Has each connection look at its route.</param>
internal sealed class RouteWatch(GatewayOptions options, HomeClusters homes, Action sweep) : IAsyncDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly List<Task> _closing = [];
    private volatile ImmutableDictionary<string, RegionGateways> _regions = ImmutableDictionary<string, RegionGateways>.Empty;
    private volatile List<(string Tenant, string Region)> _targets = [];
    private List<(string Tenant, ClientRouting Routing)> _routed = [];
    private List<string> _leased = [];
    private FederationImage _seen = FederationImage.Empty;
    private Instant? _sweepAt;
    private ITimer? _timer;

    public CutOffWatch CutOff { get; } = new(options.Region, options.Clock.Monotonic);

    /// <summary>The API versions of a cluster to whose region clients are sent; null if none is known.</summary>
    public ApiVersionTable? Apis =>
        _targets.Select(target => homes.Find(new(target.Region), target.Tenant)?.Apis).FirstOrDefault(static apis => apis is not null);

    public void Start()
    {
        if (options.Directory is { } directory)
        {
            _timer = options.Clock.Provider.CreateTimer(_ => Look(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
            directory.Changed += OnChanged;
            Look();
        }
    }

    /// <summary>The gateways of another region that a route names.</summary>
    public RegionGateways? GatewaysOf(string region)
    {
        if (!_regions.ContainsKey(region))
        {
            // The caller may have seen the ledger's change first.
            Look();
        }

        return _regions.GetValueOrDefault(region);
    }

    public async ValueTask DisposeAsync()
    {
        options.Directory?.Changed -= OnChanged;
        lock (_gate)
        {
            _timer?.Dispose();
            _timer = null;
            Watch([]);
        }

        await Task.WhenAll(_closing).ConfigureAwait(false);
    }

    private void OnChanged()
    {
        lock (_gate)
        {
            if (_routed.Count > 0 || !ReferenceEquals(options.Directory!.Image.Tenants, _seen.Tenants))
            {
                _timer?.Change(TimeSpan.Zero, Timeout.InfiniteTimeSpan);
            }
        }
    }

    private void Look()
    {
        var hasLedger = options.Directory?.Trouble is null;
        lock (_gate)
        {
            if (_timer is null)
            {
                return;
            }

            var (image, now) = (options.Directory!.Image, options.Clock.Monotonic);
            var hasChanged = !ReferenceEquals(image.Tenants, _seen.Tenants) && ReadRoutes(image);
            if (hasChanged || !ReferenceEquals(image.Topics, _seen.Topics))
            {
                bool IsLeased(string tenant) => image.TopicsOf(new TenantId(tenant)).Any(one => one.IsLeased && one.Home == options.Region);
                _leased = [.. _routed.Where(static one => one.Routing.Routes.StopsWithLease()).Select(one => one.Tenant).Where(IsLeased)];
            }

            _seen = image;
            CutOff.Note(image, _leased, hasLedger, now, isRepeated: _routed.Count > 0);
            _regions.Values.ToList().ForEach(region => region.Note(hasLedger, now));
            if (hasChanged || now >= _sweepAt)
            {
                _sweepAt = hasChanged ? now + ConnectionRoute.Notice + Interval : null;
                sweep();
            }

            _timer.Change(_routed.Count > 0 ? Interval : Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        }
    }

    /// <summary>Returns whether a tenant's routes have changed.</summary>
    private bool ReadRoutes(FederationImage image)
    {
        List<(string Tenant, ClientRouting Routing)> routed =
            [.. image.Tenants.Tenants.Where(static one => one.Value.Clients is not null).Select(one => (one.Key, one.Value.Clients!))];
        if (routed.SequenceEqual(_routed))
        {
            return false;
        }

        string[] here = [options.Region.Name];
        _routed = routed;
        _targets =
        [
            .. routed.SelectMany(one => one.Routing.Routes.Targets(here).Concat(one.Routing.Change?.Next.Targets(here) ?? [])
                .Except(here).Select(region => (one.Tenant, region))),
        ];
        Watch([.. _targets.Select(static target => target.Region)]);

        // The first connection to another region's cluster takes several round trips.
        _targets.ForEach(target => homes.Find(new(target.Region), target.Tenant));
        return true;
    }

    private void Watch(HashSet<string> regions)
    {
        var before = _regions;
        _regions = regions.ToImmutableDictionary(static name => name, name => before.GetValueOrDefault(name) ?? new(options, new(name)));
        _closing.RemoveAll(static closed => closed.IsCompleted);
        _closing.AddRange(before.Where(one => !regions.Contains(one.Key)).Select(static one => one.Value.DisposeAsync().AsTask()));
    }
}

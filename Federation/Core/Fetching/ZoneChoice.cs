using Federation.Core.Routing;
using Kernel.Machines;

namespace Federation.Core.Fetching;

/// <summary>How zones affect one fetch. The default reads all partitions from their leaders.</summary>
/// <param name="Zone">The zone of both the client and the gateway; null if they do not share one.</param>
/// <param name="NearerGateway">Finds another gateway in the client's rack for a partition; null if the client stays here.</param>
internal readonly record struct FetchZones(Instant Now, string? Zone, Func<PartitionKey, int?>? NearerGateway = null);

/// <summary>Decides where one client reads one partition (decision 50). Not thread-safe.</summary>
internal sealed class ZoneChoice(Instant start)
{
    /// <summary>For so long after a follower's error, the leader is asked.</summary>
    public static readonly TimeSpan Backoff = TimeSpan.FromSeconds(5);

    /// <summary>A follower without records for so long may be cut off, and the metadata may be its own.</summary>
    public static readonly TimeSpan MaxSilence = TimeSpan.FromSeconds(30);

    /// <summary>A client that returns sooner cannot use the other gateway. Above the 5 s for which librdkafka may then wait.</summary>
    public static readonly TimeSpan RedirectInterval = TimeSpan.FromSeconds(10);

    private Instant _lastRecords = start;
    private Instant? _failed;
    private Instant? _redirected;

    /// <summary>The in-sync follower to read from; -1 for the leader.</summary>
    public int FollowerOf(PartitionRoute route, RouteTable routes, FetchZones zones)
    {
        var isDoubted = zones.Now - _lastRecords >= MaxSilence || (_failed is { } failed && zones.Now - failed < Backoff);
        var near = zones.Zone is null || isDoubted || route.Leader < 0 ? -1 : routes.FindIn(zones.Zone, route.Leader, route.InSync);
        return near == route.Leader ? -1 : near;
    }

    /// <summary>The gateway to which the client is sent now; null if it is served here.</summary>
    public int? Redirect(PartitionKey key, FetchZones zones)
    {
        var gateway = _redirected is { } last && zones.Now - last < RedirectInterval ? null : zones.NearerGateway?.Invoke(key);
        _redirected = gateway is null ? _redirected : zones.Now;
        return gateway;
    }

    public void OnRecords(Instant now) => _lastRecords = now;

    public void OnFollowerFailed(Instant now) => _failed = now;
}

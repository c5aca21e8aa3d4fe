using Federation.Core.Connections;
using Federation.Core.Homes;
using Kernel.Ids;

namespace Federation.Core.Clients;

/// <summary>Whether an application would continue after a loss and a failover. The control API has these names.</summary>
internal enum LossOutcome
{
    No,

    /// <summary>Only if its region's gateways still run.</summary>
    Cluster,

    /// <summary>Only when an operator sends it, because none of its tenant's topics would fail over.</summary>
    Manual,

    /// <summary>It depends on its library.</summary>
    Maybe,
    Yes,
}

/// <summary>What a planned switch and a loss would mean for a connected application.</summary>
/// <param name="To">The target of the switch; null if the tenant has no other region.</param>
internal sealed record ClientOutlook(ClientApplication Client, string Region, string? To)
{
    public bool FollowsSwitch { get; init; }

    public bool HasStandby { get; init; }

    public LossOutcome Loss { get; init; }

    /// <summary>Why it would not follow a loss although its tenant's rules ask for that; else null.</summary>
    public string? Problem { get; init; }

    /// <summary>See <see cref="FollowCheck.ObstaclesOf"/>.</summary>
    public IReadOnlyList<string> Obstacles { get; init; } = [];

    /// <summary>The other reasons and risks. They refuse no switch.</summary>
    public IReadOnlyList<string> Remarks { get; init; } = [];
}

/// <summary>Forecasts whether the applications of one principal in one region would continue in another. Pure.</summary>
internal sealed class FollowForecast
{
    private readonly FederationImage _image;
    private readonly Func<string, IReadOnlyList<string>?> _listenersOf;
    private readonly string _region;
    private readonly string? _to;
    private readonly string? _afterLoss;
    private readonly bool _hasStandby;
    private readonly bool _hasHome;
    private readonly bool _failsOverByItself;

    /// <param name="to">The target of a switch, and the new home after a loss. Null, or the region itself: the most likely one.</param>
    /// <param name="listenersOf">Returns null for a region whose listeners are not known.</param>
    public FollowForecast(
        FederationImage image, (string Tenant, string Principal, string Region) whose, string? to,
        Func<string, IReadOnlyList<string>?> listenersOf)
    {
        var (tenant, principal, region) = whose;
        var routes = ClientRouting.Of(image, tenant).Routes.WithoutReturns();
        (_image, _listenersOf, _region) = (image, listenersOf, region);
        _to = to is null || to == region ? RegionWishes.TargetOf(image, tenant, principal, region) : to;
        _hasStandby = routes.SpareOf(principal, region) is not null;
        _hasHome = image.TopicsOf(new TenantId(tenant)).Any(topic => topic.Home.Name == region && !topic.Mirrors.IsEmpty);
        _failsOverByItself = image.TopicsOf(new TenantId(tenant)).Any(topic => topic.Home.Name == region && topic.IsLeased);
        var after = _to is null ? routes : ClientRules.AfterLoss(routes, ClientRules.RegionsOf(image, tenant), region, _to);
        _afterLoss = after.Serves(principal, region) ? null : after.RegionOf(principal, region);
    }

    public ClientOutlook Of(ClientApplication client)
    {
        if (_to is null)
        {
            return new(client, _region, null) { Obstacles = [$"tenant {client.Tenant} has no other region"] };
        }

        var obstacles = ObstaclesIn(_to, client);
        var outlook = new ClientOutlook(client, _region, _to) { Obstacles = obstacles, HasStandby = _hasStandby };
        if (client.Software.IsOwn())
        {
            return outlook with { Remarks = ["HTTP and gRPC clients have to call the other region themselves"] };
        }

        var afterLoss = _afterLoss is null ? [] : ObstaclesIn(_afterLoss, client);
        var (loss, why) = afterLoss.Count > 0 ? (LossOutcome.No, null) : OutcomeOf(client);

        // A gateway cannot see a client's bootstrap servers.
        var mayForgetStandby = loss is LossOutcome.Yes or LossOutcome.Manual && !_failsOverByItself && client.Software.ForgetsBrokers();
        string?[] remarks =
        [
            why,
            mayForgetStandby ? $"if the failover comes more than five minutes after the loss, it needs {_afterLoss} in bootstrap.servers, "
                + "as `fed client-config` prints it" : null,
            client.LacksIdempotence ? "it writes without idempotence, so a retry can store records twice" : null,
        ];
        var isWanted = _hasStandby || ClientRouting.Of(_image, client.Tenant).Routes.FollowsHomes;
        var problem = _hasStandby && loss == LossOutcome.Cluster ? why : afterLoss.FirstOrDefault();
        return outlook with
        {
            FollowsSwitch = obstacles.Count == 0,
            Loss = loss,
            Problem = isWanted ? problem : null,
            Obstacles = [.. obstacles.Union(afterLoss)],
            Remarks = [.. remarks.OfType<string>()],
        };
    }

    /// <summary>An application that was connected when its region last answered, and that no other region serves.</summary>
    public ClientOutlook OfStranded(ClientApplication client)
    {
        var outlook = Of(client with { Connections = 0 });
        var isSent = !ClientRouting.Of(_image, client.Tenant).Routes.Serves(client.Principal, _region);
        string[] remarks = isSent ? [$"it has not arrived: restart it with the addresses of {_afterLoss ?? _to}"] : [.. outlook.Remarks];
        return outlook with { FollowsSwitch = false, Remarks = [$"stranded in {_region}, which does not answer", .. remarks] };
    }

    private List<string> ObstaclesIn(string region, ClientApplication client) =>
        ClientRules.RegionsOf(_image, client.Tenant).Contains(region)
            ? FollowCheck.ObstaclesOf(_image, client, new(region), _listenersOf(region))
            : [ClientRules.NotOfTenant(_image, client.Tenant, region)];

    private (LossOutcome, string? Why) OutcomeOf(ClientApplication client)
    {
        if (_afterLoss is null || (!_hasStandby && !_hasHome))
        {
            return (LossOutcome.No, "it has no standby");
        }

        if (!_hasStandby)
        {
            return (LossOutcome.Cluster, $"it has no standby, so only a gateway of {_region} can send it to {_afterLoss}");
        }

        var usesStandby = client.Software.IsLibrdkafka() ? true : ClientLibrary.Of(client.Software, client.ClientId).UsesStandby;
        if (usesStandby == false)
        {
            return (LossOutcome.Cluster, "its library does not turn to a standby when its gateways are lost");
        }

        if (!_hasHome)
        {
            return (LossOutcome.Manual, $"no topic would fail over, so it needs `fed failover --region {_region}`");
        }

        return usesStandby is null
            ? (LossOutcome.Maybe, "its library is not known, and may ask only its bootstrap servers: list both regions there")
            : (LossOutcome.Yes, null);
    }
}

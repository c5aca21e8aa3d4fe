using Federation.Core.Clients;
using Federation.Core.Homes;

namespace Tests.Simulation.Federated.Following;

/// <summary>What a gateway knew when a follower sent it a request. Only checks use it.</summary>
internal sealed class GatewayView(World world, Machine machine)
{
    private readonly string _cluster = world.ClusterIn(machine.Region).Name;

    public Machine Machine => machine;

    public string Region => machine.Region;

    public long SentMs { get; } = World.NowMs;

    public ClientRouting Routing { get; } = ClientRouting.Of(machine.Ledger ?? FederationImage.Empty, "demo");

    /// <summary>Whether it had the routes that still apply.</summary>
    public bool IsCurrent => Routing.ChangedMs == ClientRouting.Of(world.Ledger, "demo").ChangedMs;

    /// <summary>Whether the tenant has got another cluster there since then. Members of groups do not move with it.</summary>
    public bool HasTenantMoved => world.ClusterIn(Region).Name != _cluster;
}

namespace Federation.Core.Clients;

/// <summary>What a tenant's routes mean for one principal at the gateways of one region. Immutable.</summary>
internal sealed class ClientPlace
{
    public ClientPlace(ClientRouting routing, string principal, string gateway)
    {
        var routes = routing.Routes;
        (Routing, Region) = (routing, routes.RegionOf(principal, gateway));
        (IsAway, IsLeaving, IsGuest) = (Region != gateway, routing.IsLeaving(principal, gateway), routes.IsGuest(principal, Region));
        WillLeave = routing.WillLeave(principal, gateway);
        Spare = routes.SpareOf(principal, Region);
        HasLeftSpare = Spare is not null && Spare == routes.StandbyOf(principal)!.Region;
    }

    public ClientRouting Routing { get; }

    /// <summary>The region that serves the principal.</summary>
    public string Region { get; }

    /// <summary>That is not the gateway's.</summary>
    public bool IsAway { get; }

    /// <inheritdoc cref="ClientRouting.WillLeave"/>
    public bool WillLeave { get; }

    /// <inheritdoc cref="ClientRouting.IsLeaving"/>
    public bool IsLeaving { get; }

    /// <inheritdoc cref="ClientRoutes.IsGuest"/>
    public bool IsGuest { get; }

    /// <inheritdoc cref="ClientRoutes.SpareOf"/>
    public string? Spare { get; }

    /// <summary>That is the usual region, which may be lost or stopped.</summary>
    public bool HasLeftSpare { get; }
}

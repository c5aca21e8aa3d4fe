using Federation.Core.Routing;

namespace Federation.Gateway.Zones;

/// <summary>What a connection shows about its client's zone. Thread-safe.</summary>
/// <param name="own">The gateway's zone.</param>
/// <param name="byAddress">The zone of the client's network.</param>
internal sealed class ConnectionZone(string? own, string? byAddress)
{
    private volatile Named _last = new(null, null);

    /// <summary>The gateway's zone; null for none.</summary>
    public string? Own => own;

    /// <summary>The client.rack of the last fetch; null for none. Other requests do not have it.</summary>
    public string? Rack { get; set; }

    /// <summary>The zone that all of the client's connections show; null if it is not known.</summary>
    public string? Of(string? clientId)
    {
        var last = _last;
        if (last.ClientId != clientId)
        {
            _last = last = new(clientId, ZoneTable.InClientId(clientId));
        }

        return last.Zone ?? byAddress;
    }

    private sealed record Named(string? ClientId, string? Zone);
}

using System.Net;

namespace Protocol.Transport;

/// <summary>Finds the address of a client behind HTTP load balancers.</summary>
public static class ForwardedFor
{
    /// <summary>The header to which each load balancer appends the address that it sees.</summary>
    public const string Header = "X-Forwarded-For";

    /// <summary>
    /// The last address that is not a trusted load balancer's. The client may have invented those before it.
    /// <see cref="IPAddress.None"/> if a load balancer has written something that is no address.
    /// </summary>
    /// <param name="peer">The other end of the connection.</param>
    /// <param name="header">All values of <see cref="Header"/>, separated by commas.</param>
    /// <param name="trusted">The networks of the load balancers; empty: the header is ignored.</param>
    public static IPAddress? ClientOf(IPAddress? peer, string? header, IReadOnlyList<IPNetwork> trusted)
    {
        if (peer is null || header is null)
        {
            return peer;
        }

        var hops = header.Split(',', StringSplitOptions.TrimEntries);
        var client = Plain(peer);
        for (var i = hops.Length - 1; i >= 0 && trusted.Any(network => network.Contains(client)); i--)
        {
            // Some load balancers add the port.
            if (!IPEndPoint.TryParse(hops[i], out var hop))
            {
                return IPAddress.None;
            }

            client = Plain(hop.Address);
        }

        return client;
    }

    private static IPAddress Plain(IPAddress address) => address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
}

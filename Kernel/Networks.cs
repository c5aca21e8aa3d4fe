using System.Net;
using System.Net.Sockets;

namespace Kernel;

/// <summary>Reads IP networks in CIDR notation. Pure.</summary>
public static class Networks
{
    /// <summary>Tells a user how to write a network.</summary>
    public const string Form = "write its first address and the length of its prefix, as 10.0.0.0/8 or fd00::/8";

    /// <summary>Null for an invalid text. The runtime alone would read 10/8 as 0.0.0.0/8, and 10.1.2.3/8 as 10.0.0.0/8.</summary>
    public static IPNetwork? Parse(string text) =>
        IPNetwork.TryParse(text, out var network) && IPAddress.TryParse(text.Split('/')[0], out var first)
        && first.Equals(network.BaseAddress) && (first.AddressFamily == AddressFamily.InterNetworkV6 || network.ToString() == text)
            ? network
            : null;
}

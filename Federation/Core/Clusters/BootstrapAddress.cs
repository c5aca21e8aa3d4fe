using System.Globalization;
using System.Net;

namespace Federation.Core.Clusters;

/// <summary>Reads the addresses of <see cref="Homes.FederatedCluster.Addresses"/>.</summary>
public static class BootstrapAddress
{
    /// <summary>Reads host:port, with brackets around an IPv6 address; null if the text is something else.</summary>
    public static DnsEndPoint? Parse(string text)
    {
        var colon = text.LastIndexOf(':');
        if (colon < 1 || text.Length > ClusterLimits.MaxAddressChars
            || !ushort.TryParse(text.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var port) || port == 0)
        {
            return null;
        }

        var isBracketed = text[0] == '[' && text[colon - 1] == ']';
        var host = isBracketed ? text[1..(colon - 1)] : text[..colon];
        return Uri.CheckHostName(host) is not UriHostNameType.Unknown and var type && isBracketed == (type == UriHostNameType.IPv6) ? new(host, port) : null;
    }
}

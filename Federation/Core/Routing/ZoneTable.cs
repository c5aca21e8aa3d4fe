using System.Net;
using Kernel;

namespace Federation.Core.Routing;

/// <summary>Finds the availability zone of a client. Immutable.</summary>
internal sealed class ZoneTable(IEnumerable<(IPNetwork Network, string Zone)> networks)
{
    private const string ClientIdKey = "zone=";

    private readonly (IPNetwork Network, string Zone)[] _networks = [.. networks.OrderByDescending(static one => one.Network.PrefixLength)];

    /// <summary>A table without networks.</summary>
    public static ZoneTable Empty { get; } = new([]);

    /// <summary>The zone in a client id such as `billing,zone=az1`; null if it names none.</summary>
    public static string? InClientId(string? clientId)
    {
        var text = clientId.AsSpan();
        foreach (var part in text.Split(','))
        {
            if (text[part].StartsWith(ClientIdKey, StringComparison.Ordinal))
            {
                var zone = text[part][ClientIdKey.Length..].ToString();
                return ZoneNetworks.WhyInvalidName(zone) is null ? zone : null;
            }
        }

        return null;
    }

    /// <summary>The zone of the smallest network that has the address; null if none has it.</summary>
    public string? Find(IPAddress address)
    {
        var plain = address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
        return Array.Find(_networks, one => one.Network.Contains(plain)).Zone;
    }
}

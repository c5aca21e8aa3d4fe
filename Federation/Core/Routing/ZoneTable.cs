using System.Net;

namespace Federation.Core.Routing;

/// <summary>Finds the availability zone of a client. Immutable.</summary>
internal sealed class ZoneTable(IEnumerable<(IPNetwork Network, string Zone)> networks)
{
    /// <summary>Kubernetes gives each node a network, and a cluster has at most 5,000 nodes.</summary>
    public const int MaxNetworks = 10_000;

    /// <summary>The longest value of a label in Kubernetes.</summary>
    public const int MaxNameChars = 63;

    private const string ClientIdKey = "zone=";

    private readonly (IPNetwork Network, string Zone)[] _networks = [.. networks.OrderByDescending(static one => one.Network.PrefixLength)];

    /// <summary>A table without networks.</summary>
    public static ZoneTable Empty { get; } = new([]);

    /// <summary>Why a text is not the name of a zone; null if it is one.</summary>
    public static string? WhyInvalidName(string zone) =>
        zone.Length is > 0 and <= MaxNameChars && zone.All(static c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-')
            ? null
            : $"a zone's name has 1 to {MaxNameChars} letters, digits, '.', '_' or '-'";

    /// <summary>The zone in a client id such as `billing,zone=az1`; null if it names none.</summary>
    public static string? InClientId(string? clientId)
    {
        var text = clientId.AsSpan();
        foreach (var part in text.Split(','))
        {
            if (text[part].StartsWith(ClientIdKey, StringComparison.Ordinal))
            {
                var zone = text[part][ClientIdKey.Length..].ToString();
                return WhyInvalidName(zone) is null ? zone : null;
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

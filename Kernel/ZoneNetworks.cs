using System.Net;

namespace Kernel;

/// <summary>Collects and checks the networks of a region's zones, as an operator has written them. Not thread-safe.</summary>
public sealed class ZoneNetworks
{
    /// <summary>The most networks of all zones together.</summary>
    public const int MaxNetworks = 10_000;

    /// <summary>The limit of a label's value in Kubernetes.</summary>
    public const int MaxNameChars = 63;

    private readonly OrderedDictionary<IPNetwork, string> _zones = [];

    /// <summary>Each network once, in the order in which they were added.</summary>
    public IEnumerable<(IPNetwork Network, string Zone)> Entries => _zones.Select(static entry => (entry.Key, entry.Value));

    /// <summary>Whether a network was refused because there are too many.</summary>
    public bool HasOverflowed { get; private set; }

    /// <summary>Why a zone cannot have this name; null if it can.</summary>
    public static string? WhyInvalidName(string zone) =>
        zone.Length is > 0 and <= MaxNameChars && zone.All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.')
            ? null
            : $"'{zone}' is not a zone's name: 1 to {MaxNameChars} of A-Z, a-z, 0-9, '-', '_' and '.'";

    /// <summary>Adds a network to a zone. Returns why that is not possible, or null.</summary>
    public string? Add(string zone, string text)
    {
        if (Networks.Parse(text) is not { } network || text.Contains('%', StringComparison.Ordinal))
        {
            return $"'{text}' is not a network; {Networks.Form}";
        }

        if (network.BaseAddress.IsIPv4MappedToIPv6)
        {
            return $"'{text}' has IPv4 addresses; write it as an IPv4 network, as 10.0.0.0/8";
        }

        if (_zones.TryGetValue(network, out var other))
        {
            return other == zone ? null : $"'{text}' is already in zone {other}; a network belongs to one zone";
        }

        if (_zones.Count == MaxNetworks)
        {
            HasOverflowed = true;
            return $"'{text}' exceeds the limit of {MaxNetworks} networks in all zones; use shorter prefixes";
        }

        _zones.Add(network, zone);
        return null;
    }
}

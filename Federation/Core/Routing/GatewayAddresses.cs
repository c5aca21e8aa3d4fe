using System.Collections.Immutable;
using System.Globalization;
using Federation.Core.Homes;
using Federation.Core.Regions;
using Kernel.Ids;

namespace Federation.Core.Routing;

/// <summary>
/// A gateway's addresses, as its process announces them in the control ledger. The other gateways of the region need them to show each other to clients as
/// brokers. Immutable.
/// </summary>
/// <param name="Number">Unique within the region.</param>
/// <param name="Check">A URI at which the other gateways check whether this one serves clients.</param>
/// <param name="Listeners">The advertised addresses of its listeners by name, as host:port.</param>
public sealed record GatewayAddresses(int Number, string Check, ImmutableSortedDictionary<string, string> Listeners)
{
    private const string NumberKey = "gateway";
    private const string CheckKey = "gateway-check";
    private const string ListenerPrefix = "gateway/";
    private const string ZoneKey = "gateway-zone";
    private const string BrokerKey = "gateway-broker";

    /// <inheritdoc cref="VirtualBroker.Zone"/>
    internal string? Zone { get; init; }

    /// <inheritdoc cref="VirtualBroker.Broker"/>
    internal string? Broker { get; init; }

    /// <summary>The entries for the announcement of the process.</summary>
    public IEnumerable<KeyValuePair<string, string>> Entries =>
    [
        new(NumberKey, Number.ToString(CultureInfo.InvariantCulture)),
        new(CheckKey, Check),
        .. Optional(ZoneKey, Zone),
        .. Optional(BrokerKey, Broker),
        .. Listeners.Select(static listener => new KeyValuePair<string, string>(ListenerPrefix + listener.Key, listener.Value)),
    ];

    /// <summary>The announced gateways of a region. Some of them may not run any more.</summary>
    public static IReadOnlyList<GatewayAddresses> Of(FederationImage image, RegionId region) =>
        [.. image.Nodes.Values.Where(node => node.Region == region).Select(Read).OfType<GatewayAddresses>()];

    /// <summary>The names of the region's processes that have announced a gateway.</summary>
    public static IEnumerable<string> NodesOf(FederationImage image, RegionId region) =>
        image.Nodes.Values.Where(node => node.Region == region && Read(node) is not null).Select(static node => node.Name);

    private static KeyValuePair<string, string>[] Optional(string key, string? value) => value is null ? [] : [new(key, value)];

    private static GatewayAddresses? Read(RegionNode node) =>
        int.TryParse(node.Addresses.GetValueOrDefault(NumberKey), NumberStyles.None, CultureInfo.InvariantCulture, out var number)
        && node.Addresses.GetValueOrDefault(CheckKey) is { } check
            ? new(number, check, node.Addresses.Where(static entry => entry.Key.StartsWith(ListenerPrefix, StringComparison.Ordinal))
                .ToImmutableSortedDictionary(static entry => entry.Key[ListenerPrefix.Length..], static entry => entry.Value, StringComparer.Ordinal))
            {
                Zone = node.Addresses.GetValueOrDefault(ZoneKey), Broker = node.Addresses.GetValueOrDefault(BrokerKey),
            }
            : null;
}

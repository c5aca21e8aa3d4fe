using System.Collections.Immutable;
using Federation.Core.Homes;
using Kernel.Ids;

namespace Federation.Core.Regions;

/// <summary>A process of a region, and its addresses under the names that <see cref="RegionAddresses"/> defines.</summary>
public sealed record RegionNode(RegionId Region, string Name, ImmutableSortedDictionary<string, string> Addresses)
{
    /// <summary>Identifies the process in the federation.</summary>
    public string Key => KeyOf(Region.Name, Name);

    /// <summary>The <see cref="Key"/> of a process.</summary>
    public static string KeyOf(string region, string name) => $"{region}/{name}";
}

/// <summary>What clients need to connect to a listener with SASL authentication.</summary>
/// <param name="Address">host:port.</param>
/// <param name="SecurityProtocol">Value for the client's security.protocol: SASL_PLAINTEXT or SASL_SSL.</param>
/// <param name="Ca">The CA certificates of the server's certificate, as PEM; null if clients trust it by default.</param>
public sealed record SignInAddress(string Address, string SecurityProtocol, string? Ca = null)
{
    /// <summary>The address for the federation's own machines, host:port; null if they use <see cref="Address"/> too.</summary>
    public string? Inside { get; init; }

    /// <summary>The addresses of all gateways of the region, separated by commas, for the client's bootstrap.servers: a client can then start while one of them is down.</summary>
    public string Bootstrap { get; init; } = Address;

    internal SignInAddress With(string? bootstrap) =>
        bootstrap is null ? this : this with { Bootstrap = string.Join(',', bootstrap.Split(',').Prepend(Address).Distinct()) };
}

/// <summary>The addresses of a region's services for other machines. A service that no process of the region runs is null. Immutable.</summary>
public sealed record RegionAddresses(RegionId Region)
{
    /// <summary>The entry with which a node of a further cluster announces the cluster's name.</summary>
    public const string FurtherCluster = "cluster";

    /// <summary>The entry with which such a node announces that it accepts only machines of the federation.</summary>
    public const string OnlyForMachines = "cluster-mtls";

    /// <summary>The Kafka listener without authentication, host:port.</summary>
    public string? Kafka { get; init; }

    /// <summary>The Kafka listener with SASL authentication, for clients of all tenants.</summary>
    public SignInAddress? SignIn { get; init; }

    /// <summary>A broker of the region's default cluster, host:port.</summary>
    public string? Broker { get; init; }

    /// <summary>A controller of the region's cluster, host:port. It may be a broker too.</summary>
    public string? Controller { get; init; }

    /// <summary>The region's HTTP address.</summary>
    public Uri? Http { get; init; }

    /// <summary>The HTTP address for the federation's own machines; null if they use <see cref="Http"/> too.</summary>
    public Uri? HttpInside { get; init; }

    /// <summary>The HTTP address with TLS; null if there is none.</summary>
    public Uri? Https { get; init; }

    /// <summary>The control API itself, without the HTTP front end.</summary>
    public Uri? Control { get; init; }

    /// <summary>The schema registry, without the HTTP front end.</summary>
    public Uri? Registry { get; init; }

    /// <summary>Where other regions send schema requests with tenants' passwords, encrypted; null if the region's machines have no certificates.</summary>
    public Uri? Schemas { get; init; }

    /// <summary>The listener for mirror links from other regions.</summary>
    public Uri? Link { get; init; }

    /// <summary>The quota service, for the region's own processes.</summary>
    public Uri? Quota { get; init; }

    /// <summary>The listener for other control nodes.</summary>
    public Uri? Peers { get; init; }

    /// <summary>The roles that run in the region, under the names used in configuration files.</summary>
    public IReadOnlyList<string> Roles =>
    [
        .. new (string Name, bool Runs)[]
        {
            ("broker", Broker is not null), ("controller", Controller is not null), ("gateway", Kafka is not null || SignIn is not null), ("control", Control is not null),
            ("link", Link is not null), ("registry", Registry is not null), ("http", Http is not null), ("quota", Quota is not null),
        }.Where(static role => role.Runs).Select(static role => role.Name),
    ];

    /// <summary>Fills missing addresses from another set.</summary>
    public RegionAddresses Or(RegionAddresses other) => this with
    {
        Kafka = Kafka ?? other.Kafka,
        SignIn = SignIn?.With(other.SignIn?.Bootstrap) ?? other.SignIn,
        Broker = Broker ?? other.Broker,
        Controller = Controller ?? other.Controller,
        Http = Http ?? other.Http,
        HttpInside = Http is null ? other.HttpInside : HttpInside,
        Https = Https ?? other.Https,
        Control = Control ?? other.Control,
        Registry = Registry ?? other.Registry,
        Schemas = Schemas ?? other.Schemas,
        Link = Link ?? other.Link,
        Quota = Quota ?? other.Quota,
        Peers = Peers ?? other.Peers,
    };

    /// <summary>The addresses as a process announces them.</summary>
    public IReadOnlyDictionary<string, string> ToDictionary() =>
        new (string Name, string? Value)[]
        {
            ("kafka", Kafka), ("broker", Broker), ("controller", Controller), ("http", Http?.OriginalString), ("control", Control?.OriginalString),
            ("sign-in", SignIn?.Address), ("sign-in-protocol", SignIn?.SecurityProtocol), ("sign-in-ca", SignIn?.Ca), ("sign-in-inside", SignIn?.Inside),
            ("http-inside", HttpInside?.OriginalString), ("https", Https?.OriginalString),
            ("registry", Registry?.OriginalString), ("schemas", Schemas?.AbsoluteUri), ("link", Link?.OriginalString), ("quota", Quota?.OriginalString), ("peers", Peers?.OriginalString),
        }.Where(static pair => pair.Value is not null).ToDictionary(static pair => pair.Name, static pair => pair.Value!, StringComparer.Ordinal);

    /// <summary>
    /// The addresses of all regions, in the order in which the regions joined. If several processes of a region run the same service, this uses the holder of that role, else
    /// the active control node, else the first by name.
    /// </summary>
    public static ImmutableArray<RegionAddresses> Of(FederationImage image) =>
        [.. image.Regions.OrderBy(static region => region.Value).Select(region => Of(image, new(region.Key)))];

    private static RegionAddresses Of(FederationImage image, RegionId region)
    {
        bool Holds(RegionNode node, string role) => ActiveRoles.HolderOf(image, region.Name, role)?.Node == node.Name;
        var nodes = image.Nodes.Values.Where(node => node.Region == region && !node.Addresses.ContainsKey(FurtherCluster))
            .OrderByDescending(node => Holds(node, ActiveRoles.Control)).ToList();
        string? Text(string name) =>
            nodes.OrderByDescending(node => Holds(node, name)).Select(node => node.Addresses.GetValueOrDefault(name)).FirstOrDefault(static value => value is not null);
        Uri? Url(string name) => Uri.TryCreate(Text(name), UriKind.Absolute, out var url) ? url : null;
        return new(region)
        {
            SignIn = Text("sign-in") is { } signIn
                ? new(signIn, Text("sign-in-protocol") ?? "SASL_SSL", Text("sign-in-ca"))
                {
                    Inside = Text("sign-in-inside"), Bootstrap = string.Join(',', nodes.Select(static node => node.Addresses.GetValueOrDefault("sign-in")).OfType<string>().Distinct()),
                }
                : null,
            HttpInside = Url("http-inside"), Https = Url("https"),
            Kafka = Text("kafka"), Broker = Text("broker"), Controller = Text("controller"), Http = Url("http"), Control = Url("control"), Registry = Url("registry"), Schemas = Url("schemas"), Link = Url("link"), Quota = Url("quota"), Peers = Url("peers"),
        };
    }
}

using System.Net;
using Broker.Stores;
using Federation.Standalone.Regions;

namespace Federation.Standalone.Up;

/// <summary>The options of the regions of `fed up`: all roles, on loopback, with ports that depend on the region's number. Pure.</summary>
internal static class UpRegions
{
    public static IReadOnlyList<RegionOptions> Of(UpOptions options) => [.. options.Regions.Select((_, number) => Describe(options, number))];

    /// <summary>A table of the endpoints.</summary>
    /// <param name="isNarrow">Leaves out `http://` and the brokers, for a terminal of 80 columns. Scripts may expect both.</param>
    public static string Table(UpOptions options, bool isNarrow)
    {
        string[][] rows =
        [
            ["REGION", "KAFKA (tenant demo)", "BROKER", "HTTP", "SCHEMA REGISTRY"],
            .. Of(options).Select(r => new[]
            {
                r.Region.Name, $"{r.Gateways[0].Listeners[0].Address}", $"{r.Brokers[0].Listeners[0].Address}", Url(r.Http!.Listener),
                $"{Url(r.Http.Listener)}/registry",
            }),
        ];
        rows = isNarrow ? Array.ConvertAll(rows, static string[] (row) => [.. row[..2], .. row[3..]]) : rows;
        return string.Join(Environment.NewLine, rows.Select(row => string.Join("  ", row.Select((cell, at) => cell.PadRight(rows.Max(other => other[at].Length)))).TrimEnd()));

        string Url(ListenerOptions listener) => isNarrow ? $"{listener.Address}" : listener.Url.OriginalString;
    }

    /// <summary>The address of the first region's web console.</summary>
    public static string ConsoleUrl(UpOptions options) => $"{Describe(options, 0).Http!.Listener.Url.OriginalString}{ConsoleRoute.Path}";

    private static RegionOptions Describe(UpOptions options, int number)
    {
        var region = options.Regions[number];
        var ports = new Ports(number, options.PortOffset);
        var folder = Path.Combine(options.DataFolder, region.Name);
        var signIn = ListenerOptions.Loopback("sign-in", ports.KafkaSignIn) with { Security = ListenerSecurity.SaslPlaintext };
        return new RegionOptions
        {
            Region = region,
            Cluster = Bootstrap(options, ports.Broker),
            Brokers =
            [
                .. Brokers(options, ports.Broker, folder, TieringOf(options, region.Name)),
                .. Enumerable.Range(2, options.Clusters - 1).SelectMany(cluster => Further(options, $"{region}-{cluster}", ports.BrokerOf(cluster))),
            ],
            Gateways = [new GatewayRole { Listeners = [ListenerOptions.Loopback("clients", ports.Kafka), signIn] }],
            Link = new(ListenerOptions.Loopback("link", ports.Link)) { Distance = options.Distance },
            Control = new(ListenerOptions.Loopback("control", ports.Control)),
            Registry = new(ListenerOptions.Loopback("registry", ports.Registry), Path.Combine(folder, "registry")),
            Http = new(ListenerOptions.Loopback("http", ports.Http)) { Grpc = ListenerOptions.Loopback("grpc", ports.Grpc), Origins = options.Origins },
            Quotas = new(ListenerOptions.Loopback("quotas", ports.Quotas)),
        };
    }

    private static DnsEndPoint[] Bootstrap(UpOptions options, int port) => [.. Enumerable.Range(port, options.Brokers).Select(static each => new DnsEndPoint("127.0.0.1", each))];

    private static IEnumerable<BrokerRole> Further(UpOptions options, string name, int port) =>
        Brokers(options, port, FurtherCluster.FolderIn(options.DataFolder, name), TieringOf(options, name))
            .Select(broker => broker with { Cluster = new(name, Bootstrap(options, port)), ClusterId = name });

    /// <summary>The folder is outside the region's own, so that it survives when that is deleted. No region can have the name of the folder above it.</summary>
    private static TieringRole TieringOf(UpOptions options, string region) =>
        new(new FolderLocation(Path.Combine(options.DataFolder, "tiered_storage", region))) { IsOwnFolder = true };

    /// <summary>The first broker has the same folder and port as a single broker, so that a single broker can become a cluster and keep its data.</summary>
    private static IReadOnlyList<BrokerRole> Brokers(UpOptions options, int port, string folder, TieringRole tiering)
    {
        // Kafka's 30 s between two rounds of uploads are too long for trying things out.
        var properties = new Dictionary<string, string>(options.Properties, StringComparer.Ordinal);
        properties.TryAdd("remote.log.manager.task.interval.ms", "1000");
        IReadOnlyList<(int, DnsEndPoint)> controllers = options.Brokers == 1
            ? []
            : [.. Enumerable.Range(0, options.Brokers).Select(n => (n + 1, new DnsEndPoint("127.0.0.1", port + n)))];
        return [.. Enumerable.Range(0, options.Brokers).Select(n => new BrokerRole
        {
            NodeId = n + 1,
            DataFolder = n == 0 ? folder : Path.Combine(folder, $"broker-{n + 1}"),
            Listeners = [ListenerOptions.Loopback("PLAINTEXT", port + n)],
            Controllers = controllers,
            Flush = options.Flush,
            Properties = properties,
            Tiering = tiering,
        })];
    }
}

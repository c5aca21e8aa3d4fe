using System.Collections;
using Federation.Standalone;
using Federation.Standalone.Run;
using Microsoft.Extensions.Logging.Abstractions;

namespace Tests.Unit.Operations;

/// <summary>The configuration file of `fed run`. <see cref="ConfigCheckTests"/> tests the messages about mistakes in it.</summary>
public class RegionFileTests
{
    private const string Good = "region: eu-west\nhost: eu-west.example\nbind: \"*\"\n";

    [Fact]
    public void All_mistakes_are_reported_at_once_in_the_order_of_the_lines()
    {
        var (_, mistakes) = Read("region: eu-west\nbroker:\n  flush: never\n  idd: 3\nhtp: {}\n", ("FED_BROKER_FLUHS", "os"));
        Assert.Equal(["region.yaml:3", "region.yaml:4", "region.yaml:5", "FED_BROKER_FLUHS"], mistakes.Select(static mistake => mistake.Place));
        Assert.EndsWith("did you mean FED_BROKER_FLUSH?", mistakes[^1].Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("600ms", 600)]
    [InlineData("1s", 1000)]
    [InlineData("2s", null)]
    [InlineData("0", null)]
    [InlineData("600", null)]
    [InlineData("far", null)]
    public void The_largest_round_trip_has_a_unit_and_a_bound(string text, int? ms)
    {
        var (options, mistakes) = Read($"region: eu-west\nmax-round-trip: {text}");
        Assert.Equal((ms, ms is null ? 1 : 0), ((int?)options?.MaxRoundTrip.TotalMilliseconds, mistakes.Count));
    }

    [Fact]
    public void A_region_needs_only_its_name()
    {
        var (options, mistakes) = Read("region: eu-west");
        Assert.Empty(mistakes);
        var region = options!.Regions[0];
        Assert.Null(options.ControlNode);
        Assert.Equal(["broker", "controller", "gateway", "control", "link", "registry", "http", "quota"], region.Addresses.Roles);
        Assert.Equal(("127.0.0.1:9092", "http://127.0.0.1:18080", 8), (region.Addresses.Kafka, region.Addresses.Link?.OriginalString.TrimEnd('/'), region.Listeners.Count()));
    }

    [Theory]
    [InlineData("'::1'", "[::1]:9092", "[::1]:9092")]
    [InlineData(
        "'::'\nhost: 'fd00::7'\nroles: [broker, gateway]\ncontrol-nodes: {eu-west: a}\nbroker: {listeners: {internal: {security: open}}}"
        + "\ngateway: {listeners: {clients: {security: open}}}",
        "[::]:9092", "[fd00::7]:9092")]
    public void The_local_address_can_be_an_IPv6_address(string bind, string listens, string advertised)
    {
        var (options, mistakes) = Read($"region: eu-west\nbind: {bind}\n");
        Assert.Empty(mistakes);
        var region = options!.Regions[0];
        Assert.Equal((listens, advertised), (region.Gateways[0].Listeners[0].Bind.ToString(), region.Addresses.Kafka));
    }

    [Fact]
    public void A_broker_beside_the_regions_control_node_needs_its_id_and_the_controllers()
    {
        var (options, mistakes) = Read(
            "region: eu-west\nhost: b2.example\nbind: '*'\nroles: [broker]\nmetrics: '*:9100'\ncontrol-nodes: {eu-west: b1.example}\n"
            + "broker: {id: 2, controllers: ['1@b1.example:19092', '2@b2.example:19092', '3@b3.example:19092'], properties: {default.replication.factor: 3}, "
            + "listeners: {internal: {security: open}}}\n");
        Assert.Empty(mistakes);
        var broker = Assert.Single(options!.Regions[0].Brokers);
        Assert.Equal(["broker", "controller"], options.Regions[0].Addresses.Roles);
        Assert.Equal(("eu-west-2", "eu-west", 3, 9100), (options.Node, broker.ClusterId, broker.Controllers.Count, options.Regions[0].Metrics?.Bind.Port));
    }

    [Theory]
    [InlineData("cluster: kafka\nkafka: ")]
    [InlineData("roles: [gateway, control, link, registry, http, quota]\ncluster: ")]
    public void A_region_can_use_Apache_Kafka_with_TLS_and_a_credential(string cluster)
    {
        var (options, mistakes) = Read($"region: eu-west\n{cluster}{{bootstrap: ['kafka-1:9093'], security: sasl, user: federation, password: abc}}\n");
        Assert.Empty(mistakes);
        var region = options!.Regions[0];
        Assert.Empty(region.Brokers);
        Assert.NotNull(region.Control);
        Assert.Equal("kafka-1", Assert.Single(region.Cluster).Host);
        Assert.Equal("TLS, user federation", region.Access?.ToString());
    }

    [Fact]
    public void The_data_of_one_region_are_refused_to_another()
    {
        var folder = Directory.CreateTempSubdirectory("region-mark-").FullName;
        try
        {
            RegionMark.Check(folder, new("us-east"));
            RegionMark.Write(folder, new("eu-west"));
            RegionMark.Check(folder, new("eu-west"));
            var refused = Assert.Throws<FederationStartException>(() => RegionMark.Check(folder, new("us-east")));
            Assert.Contains("has the data of region eu-west, but the configuration is for region us-east", refused.Message, StringComparison.Ordinal);

            // A missing folder causes an IOException, as a full disk does.
            RegionMark.Write(Path.Combine(folder, "missing"), new("eu-west"));
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    [Fact]
    public async Task A_second_process_is_told_which_setting_names_another_data_folder()
    {
        var folder = Directory.CreateTempSubdirectory("folder-lock-").FullName;
        try
        {
            using var held = FolderLock.Take(folder, FolderLock.OfFile);
            var (options, _) = Read("region: eu-west");
            var refused = await Assert.ThrowsAsync<FederationStartException>(
                () => FederationHost.StartAsync(options! with { DataFolder = folder }, NullLoggerFactory.Instance, CancellationToken.None));
            Assert.EndsWith("choose another folder with `data`", refused.Message, StringComparison.Ordinal);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    [Theory]
    [InlineData("node: one", "eu", "a")]
    [InlineData("node: eu-2", "eu-2", "b")]
    [InlineData("node: eu-3\ncontrol: {standby: true}", "eu-3", null)]
    public void A_control_node_has_the_vote_of_its_own_name_or_else_that_of_its_region_unless_it_is_a_standby(string settings, string name, string? host)
    {
        var (options, mistakes) = Read($"region: eu\ncontrol-nodes: {{eu: a, eu-2: b, us: c}}\n{settings}");
        Assert.Empty(mistakes);
        Assert.Equal((name, host), (options!.ControlName, options.OwnControlNode?.Host));
    }

    [Theory]
    [InlineData("control-nodes: {eu: a, us: b, ap: c}", "needs a name for this process")]
    [InlineData("node: eu-2", "needs the control nodes")]
    [InlineData("node: eu-2\ncontrol-nodes: {eu: a, us: b}", "cannot take over from eu")]
    [InlineData("node: eu-2\ncontrol-nodes: {us: b}\nroles: [broker]", "is for a process with the role control")]
    public void A_standby_that_could_not_take_over_is_a_mistake(string settings, string mistake) =>
        Assert.Contains(mistake, Assert.Single(Read($"region: eu\ncontrol: {{standby: true}}\n{settings}").Mistakes).Message, StringComparison.Ordinal);

    [Fact]
    public void The_environment_overrides_the_file()
    {
        var (options, mistakes) = Read(
            Good + "control-nodes: {us-east: us-east.example}\n", ("FED_REGION", "ap-south"), ("FED_HOST", "fd00::7"), ("FED_ROLES", "gateway"),
            ("FED_CLUSTER_BOOTSTRAP", "b1:9092, [fd00::8]:9092"), ("FED_GATEWAY_LISTENERS_CLIENTS_ADVERTISE", "[fd00::9]:1234"),
            ("FED_TOKEN", "secret"), ("FED_GATEWAY_LISTENERS_CLIENTS_SECURITY", "open"));
        Assert.Empty(mistakes);
        var region = options!.Regions[0];
        Assert.Equal(("ap-south", "[fd00::9]:1234", "http://us-east.example:18082/"), (region.Region.Name, region.Addresses.Kafka, options.ControlNode?.AbsoluteUri));
        Assert.Equal([("b1", 9092), ("fd00::8", 9092)], region.Cluster.Select(static broker => (broker.Host, broker.Port)));
        Assert.Null(region.Control);
    }

    [Fact]
    public void Variables_that_Kubernetes_sets_for_services_are_no_mistakes()
    {
        var (_, mistakes) = Read(
            "region: eu-west", ("FED_SERVICE_HOST", "10.0.0.1"), ("FED_SERVICE_PORT", "80"), ("FED_SERVICE_PORT_HTTP", "80"), ("FED_PORT", "tcp://10.0.0.1:80"),
            ("FED_PORT_80_TCP", "tcp://10.0.0.1:80"), ("FED_PORT_80_TCP_PROTO", "tcp"), ("FED_GATEWAY_PORT_9092_TCP_ADDR", "10.0.0.1"), ("FED_PORTS", "80"));
        Assert.Equal("FED_PORTS", Assert.Single(mistakes).Place);
    }

    private static (FederationOptions? Options, IReadOnlyList<ConfigMistake> Mistakes) Read(string text, params (string Name, string Value)[] environment) =>
        RegionFile.Read(ConfigFile.Parse("region.yaml", text, environment.ToDictionary(static pair => pair.Name, static pair => pair.Value)));
}

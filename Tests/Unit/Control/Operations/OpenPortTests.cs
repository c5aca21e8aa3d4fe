using System.Collections;
using Federation.Cli.Machines;
using Federation.Standalone;
using Federation.Standalone.Regions;
using Federation.Standalone.Run;

namespace Tests.Unit.Operations;

/// <summary>`fed run` opens no port that gives strangers the data of tenants, unless the configuration says so.</summary>
public sealed class OpenPortTests : IDisposable
{
    private const string Outside = "region: eu\nhost: eu.example\nbind: '*'\nbroker: {listeners: {internal: {security: open}}}\n";

    private static readonly string[] OfProcesses = ["link.listeners.link", "control.listeners.peers", "quota.listeners.quota"];

    private static readonly string[] OfClients =
        ["gateway.listeners.clients", "http.listeners.http", "control.listeners.api", "registry.listeners.registry"];

    private readonly string _folder = Directory.CreateTempSubdirectory("open-ports-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData(Outside, "control.listeners.peers link.listeners.link quota.listeners.quota")]
    [InlineData(Outside + "roles: [broker, link]\nnode: l\ncontrol-nodes: {eu: a}", "link.listeners.link")]
    [InlineData("region: w\nhost: w\nbind: '*'\nroles: [witness]\ncontrol-nodes: {eu: a, us: b, w: w}", "control.listeners.peers")]
    [InlineData("region: eu\ncontrol: {listeners: {peers: {bind: '[::]:18082'}}}", "control.listeners.peers")]
    public void Without_tls_a_listener_for_the_federations_processes_is_refused(string text, string listeners)
    {
        var (options, mistakes) = Read(text, open: OfClients);
        Assert.Null(options);
        Assert.Equal(listeners, ListenersIn(mistakes));
        Assert.All(mistakes, static one => Assert.Contains("`fed cert`", one.Message, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(Outside, "control.listeners.api gateway.listeners.clients http.listeners.http registry.listeners.registry")]
    [InlineData(Outside + "roles: [broker, gateway]\ncontrol-nodes: {eu: a}", "gateway.listeners.clients")]
    [InlineData("region: eu\ngateway: {listeners: {more: {bind: '*:9095'}}}", "gateway.listeners.more")]
    [InlineData("region: eu\nhttp: {listeners: {grpc: {bind: '[::]:8084'}}}", "http.listeners.grpc")]
    public void A_listener_for_clients_needs_its_security_with_and_without_tls(string text, string listeners)
    {
        foreach (var tls in new[] { "", Tls() })
        {
            var (options, mistakes) = Read($"{text}\n{tls}", open: OfProcesses);
            Assert.Null(options);
            Assert.Equal(listeners, ListenersIn(mistakes));
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_address_with_tls_needs_the_registrys_tenants(bool hasFile)
    {
        var file = Path.Combine(_folder, "tenants.json");
        File.WriteAllText(file, MachineConfig.RegistryTenants);
        var https = "http: {listeners: {https: {bind: '*:8443', advertise: eu.example}}}";
        var (_, mistakes) = Read($"region: eu\n{https}\n{Tls()}\n{(hasFile ? $"registry: {{tenants: {file}}}" : "")}");
        Assert.Equal(hasFile ? [] : ["registry.tenants is missing"], mistakes.Select(static one => one.Message.Split(',')[0]));
    }

    [Fact]
    public void A_network_that_protects_the_ports_is_the_users_choice() =>
        Assert.Empty(Read(Outside, open: [.. OfProcesses, .. OfClients]).Mistakes);

    [Fact]
    public void With_tls_these_listeners_require_a_certificate()
    {
        var (options, mistakes) = Read(Outside + Tls(), open: OfClients);
        Assert.Empty(mistakes);
        var region = options!.Regions[0];
        Assert.All(
            [region.Link!.Listener, region.Control!.Peers!, region.Quotas!.Listener],
            static listener => Assert.Equal(ListenerSecurity.Mtls, listener.Security));
    }

    [Theory]
    [InlineData("", false)]
    [InlineData(", proxy-networks: [10.0.0.0/24]", true)]
    [InlineData(", proxy-networks: [0.0.0.0/0, '::/0']", true)]
    public void The_PROXY_protocol_needs_the_networks_that_may_send_it(string networks, bool starts) =>
        Assert.Equal(
            starts, Read($"region: eu\ngateway: {{listeners: {{clients: {{proxy-protocol: true{networks}}}}}}}").Options is not null);

    private static string ListenersIn(IEnumerable<ConfigMistake> mistakes) =>
        string.Join(' ', mistakes.Select(static one => one.Message.Split(".security is missing")[0]).Order());

    /// <param name="open">The listeners that get `security: open`.</param>
    private static (FederationOptions? Options, IReadOnlyList<ConfigMistake> Mistakes) Read(string text, params string[] open)
    {
        var variables = open.ToDictionary(static one => $"FED_{one.Replace('.', '_').ToUpperInvariant()}_SECURITY", static _ => "open");
        return RegionFile.Read(ConfigFile.Parse("region.yaml", text, new Hashtable(variables) { ["FED_CONTROL_ADMIN_TOKEN"] = "dummy" }));
    }

    private string Tls()
    {
        using var authority = DevelopmentAuthority.OpenOrCreate(_folder);
        var own = Path.Combine(_folder, "eu");
        authority.Issue(own, "eu.example", TimeSpan.FromDays(365));
        return $"tls: {{certificate: {own}/certificate.pem, key: {own}/key.pem, authority: {own}/authority.pem}}";
    }
}

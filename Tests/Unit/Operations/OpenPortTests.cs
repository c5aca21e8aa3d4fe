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

    private readonly string _folder = Directory.CreateTempSubdirectory("open-ports-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData(Outside, "control.listeners.peers link.listeners.link quota.listeners.quota")]
    [InlineData(Outside + "roles: [broker, link]\nnode: l\ncontrol-nodes: {eu: a}", "link.listeners.link")]
    [InlineData("region: w\nhost: w\nbind: '*'\nroles: [witness]\ncontrol-nodes: {eu: a, us: b, w: w}", "control.listeners.peers")]
    [InlineData("region: eu\ncontrol: {listeners: {peers: {bind: '[::]:18082'}}}", "control.listeners.peers")]
    public void Without_tls_a_listener_for_the_federations_processes_is_refused(string text, string listeners)
    {
        var (options, mistakes) = Read(text);
        Assert.Null(options);
        Assert.Equal(listeners, string.Join(' ', mistakes.Select(static one => one.Message.Split(".security is missing")[0]).Order()));
        Assert.All(mistakes, static one => Assert.Contains("`fed cert`", one.Message, StringComparison.Ordinal));
    }

    [Fact]
    public void A_network_that_protects_the_ports_is_the_users_choice() => Assert.Empty(Read(
        Outside + "link: {listeners: {link: {security: open}}}\ncontrol: {listeners: {peers: {security: open}}}\n"
        + "quota: {listeners: {quota: {security: open}}}").Mistakes);

    [Fact]
    public void With_tls_these_listeners_require_a_certificate()
    {
        using var authority = DevelopmentAuthority.OpenOrCreate(_folder);
        var own = Path.Combine(_folder, "eu");
        authority.Issue(own, "eu.example", TimeSpan.FromDays(365));
        var (options, mistakes) = Read(
            Outside + $"tls: {{certificate: {own}/certificate.pem, key: {own}/key.pem, authority: {own}/authority.pem}}");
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

    private static (FederationOptions? Options, IReadOnlyList<ConfigMistake> Mistakes) Read(string text) =>
        RegionFile.Read(ConfigFile.Parse("region.yaml", text, new Hashtable { ["FED_CONTROL_ADMIN_TOKEN"] = "dummy" }));
}

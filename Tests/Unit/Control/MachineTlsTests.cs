using System.Net;
using Federation.Cli.Machines;
using Federation.Control.Ledger;
using Federation.Control.Peers;
using Federation.Core.Homes;
using Grpc.Core;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging.Abstractions;
using Tests.Unit.HttpDoor;
using Tests.Unit.Transport;

namespace Tests.Unit.Control;

/// <summary>Machines recognise each other with the files that `fed cert` creates.</summary>
public sealed class MachineTlsTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("machines-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Only_machines_with_a_valid_certificate_of_the_federation_connect()
    {
        using var authority = DevelopmentAuthority.OpenOrCreate(Path.Combine(_folder, "ours"));
        using var other = DevelopmentAuthority.OpenOrCreate(Path.Combine(_folder, "theirs"));
        var (server, client, stranger) = (Issue(authority, "server", "127.0.0.1"), Issue(authority, "client", "eu"), Issue(other, "stranger", "eu"));
        using var store = ControlStore.Open(Path.Combine(_folder, "ledger"), Clock.System);
        await using var listener = await ListenAsync(store, server);
        var url = new Uri($"https://127.0.0.1:{listener.Url.Port}");

        // NotFound comes from the control node, which does not serve this region. So TLS has accepted the client.
        Assert.Equal(StatusCode.NotFound, (await AskAsync(url, client)).Status);
        Assert.Contains("is not signed by an authority in", (await AskAsync(url, stranger)).Why, StringComparison.Ordinal);

        // The server refuses a client with another authority's certificate, even if the client trusts the server.
        Assert.NotEqual(StatusCode.NotFound, (await AskAsync(url, stranger with { Authority = client.Authority })).Status);
        Assert.Contains("for another host: CN=127.0.0.1", (await AskAsync(new Uri($"https://localhost:{url.Port}"), client)).Why, StringComparison.Ordinal);
    }

    /// <summary>Clients of Apache Kafka read a key and its certificate from one file. `cat` creates it.</summary>
    [Fact]
    public void The_files_of_a_machine_can_be_put_one_after_the_other()
    {
        using var authority = DevelopmentAuthority.OpenOrCreate(Path.Combine(_folder, "ours"));
        var machine = Issue(authority, "tools", "127.0.0.1");
        var both = File.ReadAllText(machine.Key) + File.ReadAllText(machine.Certificate);
        Assert.Contains("-----END PRIVATE KEY-----\n-----BEGIN CERTIFICATE-----\n", both, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_renewed_certificate_is_sent_on_new_connections_with_its_intermediate_certificates()
    {
        using var authority = DevelopmentAuthority.OpenOrCreate(Path.Combine(_folder, "ours"));
        var (server, client) = (Issue(authority, "server", "127.0.0.1"), Issue(authority, "client", "eu"));
        var (renewed, root) = TestCertificates.NewChain(_folder);
        using var store = ControlStore.Open(Path.Combine(_folder, "ledger"), Clock.System);
        await using var listener = await ListenAsync(store, server with { Authority = root });
        using var channel = new PeerChannel(new Uri($"https://127.0.0.1:{listener.Url.Port}"), new MachineTls(client, NullLogger.Instance).Connect);
        Assert.NotEqual(StatusCode.NotFound, (await AskAsync(channel)).Status);

        // The server knows only the root certificate.
        File.Copy(renewed.Key, client.Key, overwrite: true);
        File.Copy(renewed.Certificate, client.Certificate, overwrite: true);
        await Wait.UntilAsync(async () => (await AskAsync(channel)).Status == StatusCode.NotFound);
    }

    [Fact]
    public async Task Schema_requests_of_other_regions_are_encrypted_and_reach_the_HTTP_address()
    {
        using var authority = DevelopmentAuthority.OpenOrCreate(Path.Combine(_folder, "ours"));
        var (server, client) = (Issue(authority, "server", "127.0.0.1"), Issue(authority, "client", "eu"));
        await using var http = await FakeService.StartAsync("answer");
        using var store = ControlStore.Open(Path.Combine(_folder, "ledger"), Clock.System);
        await using var listener = await ListenAsync(store, server, http.Url);
        using var handler = new SocketsHttpHandler();
        new MachineTls(client, NullLogger.Instance).Connect(handler);
        using var machine = new HttpClient(handler);
        using var request = new HttpRequestMessage(HttpMethod.Post, $"https://127.0.0.1:{listener.Url.Port}/registry/subjects/a%2Fb/versions") { Content = new StringContent("{}") };
        request.Headers.TryAddWithoutValidation("Authorization", "Basic YTpi");
        using var answer = await machine.SendAsync(request);
        Assert.Equal("answer", await answer.Content.ReadAsStringAsync());
        var arrived = Assert.Single(http.Requests);
        Assert.Equal(("POST", "/registry/subjects/a%2Fb/versions", "Basic YTpi", "{}"), (arrived.Method, arrived.Target, arrived.Headers["Authorization"], arrived.Body));

        using var deleted = await machine.DeleteAsync(new Uri($"https://127.0.0.1:{listener.Url.Port}/registry/subjects/s"));
        arrived = http.Requests.Last();
        Assert.Equal(("DELETE", "/registry/subjects/s", "", false), (arrived.Method, arrived.Target, arrived.Body, arrived.Headers.ContainsKey("Transfer-Encoding")));
    }

    [Fact]
    public async Task Schema_requests_are_encrypted_when_another_region_answers_for_an_unhealthy_registry()
    {
        using var authority = DevelopmentAuthority.OpenOrCreate(Path.Combine(_folder, "ours"));
        var (server, client) = (Issue(authority, "server", "127.0.0.1"), Issue(authority, "client", "eu"));
        await using var http = await FakeService.StartAsync("encrypted");
        using var store = ControlStore.Open(Path.Combine(_folder, "ledger"), Clock.System);
        await using var listener = await ListenAsync(store, server, http.Url);
        var schemas = new Uri($"https://127.0.0.1:{listener.Url.Port}/registry");
        await using var world = await DoorWorld.OpenAsync(options =>
        {
            var regions = (FakeRegions)options.Regions;
            regions.Table = regions.Table with { Regions = [.. regions.Table.Regions.Select(region => region with { Schemas = schemas })] };
            return options with { SecureConnections = new MachineTls(client, NullLogger.Instance).Connect };
        });
        world.Http.DefaultRequestHeaders.TryAddWithoutValidation("Authorization", "Basic YTpi");
        Assert.Equal((200, "eu"), await world.SendAsync("GET", "/registry/subjects"));
        await world.Eu.StopAsync();
        Assert.Equal((200, "encrypted"), await world.SendAsync("GET", "/registry/subjects"));
        var arrived = Assert.Single(http.Requests, static request => request.Target != "/registry/health");
        Assert.Equal(("/registry/subjects", "Basic YTpi", "true"), (arrived.Target, arrived.Headers["Authorization"], arrived.Headers["Federation-Relayed"]));
        Assert.Equal((0, 0), (world.Us.Probes, world.Us.Requests.Count));
    }

    private static Task<PeerServer> ListenAsync(ControlStore store, TlsFiles files, Uri? http = null)
    {
        store.Execute(new FederationCommand.JoinRegion(new RegionId("eu")));
        var peers = new PeerOptions { Ledger = store, Region = () => null, Secret = new byte[32], Http = () => http, Logger = NullLogger.Instance };
        return PeerServer.StartAsync(new(IPAddress.Loopback, 0), peers, new MachineTls(files, NullLogger.Instance).Listen, CancellationToken.None);
    }

    private TlsFiles Issue(DevelopmentAuthority authority, string folder, string host)
    {
        var path = Path.Combine(_folder, folder);
        authority.Issue(path, host, TimeSpan.FromDays(1));
        return new(Path.Combine(path, "certificate.pem"), Path.Combine(path, "key.pem"), Path.Combine(path, "authority.pem"));
    }

    private static async Task<(StatusCode Status, string Why)> AskAsync(Uri url, TlsFiles files)
    {
        using var channel = new PeerChannel(url, new MachineTls(files, NullLogger.Instance).Connect);
        return await AskAsync(channel);
    }

    private static async Task<(StatusCode Status, string Why)> AskAsync(PeerChannel channel)
    {
        var e = await Assert.ThrowsAsync<RpcException>(async () => await channel.Client.ReportAsync(new() { Region = "eu" }, deadline: DateTime.UtcNow.AddSeconds(20)));
        return (e.StatusCode, channel.Explain(e));
    }
}

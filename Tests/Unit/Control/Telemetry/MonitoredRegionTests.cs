using System.Collections;
using System.Net;
using System.Net.Sockets;
using Federation.Standalone;
using Federation.Standalone.Run;
using Microsoft.Extensions.Logging.Abstractions;

namespace Tests.Unit.Telemetry;

/// <summary>A region in this process, as Prometheus and a load balancer see it.</summary>
public sealed class MonitoredRegionTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("monitored-").FullName;
    private readonly int _port = Ports.Free();

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task A_finding_is_a_metric_although_no_client_asks_for_the_status()
    {
        await using var region = await StartAsync("FED_EVENTS_RABBITMQ", $"amqp://user:dummy@127.0.0.1:{Ports.Free()}");
        using var http = new HttpClient();
        await Wait.UntilAsync(async () => (await http.GetStringAsync($"http://127.0.0.1:{_port}/metrics")).Split('\n')
            .Contains("""federation_findings{region="eu",code="events-not-published",severity="warning"} 1"""));
    }

    [Fact]
    public async Task An_idle_connection_is_closed_after_the_configured_time()
    {
        await using var region = await StartAsync("FED_HTTP_IDLE_TIMEOUT", "1s");
        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, _port);
        var reading = client.GetStream().ReadAsync(new byte[1]).AsTask();
        await Wait.UntilAsync(() => reading.IsCompleted, "the connection stays open");
    }

    private static string Bind() => $"{{bind: '127.0.0.1:{Ports.Free()}'}}";

    private Task<FederationHost> StartAsync(string variable, string value)
    {
        var text = $$"""
            region: eu
            roles: [broker, control, link, http]
            data: {{_folder}}
            broker: {listeners: {internal: {{Bind()}} } }
            link: {listeners: {link: {{Bind()}} } }
            control: {listeners: {api: {{Bind()}}, peers: {{Bind()}} } }
            http: {listeners: {http: {bind: '127.0.0.1:{{_port}}'} } }
            """;
        var (options, mistakes) = RegionFile.Read(ConfigFile.Parse("region.yaml", text, new Hashtable { [variable] = value }));
        Assert.Empty(mistakes);
        return FederationHost.StartAsync(options!, NullLoggerFactory.Instance, default);
    }
}

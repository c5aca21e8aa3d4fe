using System.Net.Http.Json;
using System.Net.Sockets;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>With `connections.max.idle.ms` of a second, all connections of the federation's own parts end again and again.</summary>
public sealed class SilenceTests
{
    private static readonly HttpClient Http = new() { Timeout = TimeSpan.FromSeconds(60) };

    [Fact(Explicit = true)]
    public async Task Silent_clients_are_let_go_and_the_federations_own_parts_connect_again()
    {
        await using var federation = new FederationProcess(["eu", "us"], "--set", "connections.max.idle.ms=1000");
        await federation.StartAsync();
        for (var round = 0; round < 3; round++)
        {
            var topic = await Http.PostAsJsonAsync(
                $"{federation.Url("eu")}/v1/topics", new { name = $"t{round}", partitions = 1, home = "eu", mirrors = (string[])["us"] });
            Assert.True(topic.IsSuccessStatusCode, await topic.Content.ReadAsStringAsync());
            foreach (var region in federation.Regions)
            {
                using var registry = new RegistryCalls(new Uri(federation.Registry(region)));
                var (id, _) = await registry.RegisterAsync($"{region}-{round}", new { schema = $$"""{"type":"record","name":"R{{round}}{{region}}","fields":[]}""" });
                Assert.InRange(id, 1, int.MaxValue);
            }

            foreach (var region in federation.Regions)
            {
                await Wait.UntilAsync(
                    async () =>
                    {
                        using var health = await Http.GetAsync($"{federation.Url(region)}/health/ready");
                        return health.IsSuccessStatusCode;
                    },
                    () => $"{region} is not ready:\n{federation.Output}");
            }

            await Task.WhenAll(federation.Regions.SelectMany(region => (string[])[federation.Gateway(region), federation.Broker(region)]).Select(EndsAsync));
        }

        // On a busy machine, a request may time out. The message then says "within" some seconds, and is allowed.
        Assert.DoesNotContain(
            federation.Output.Split('\n'),
            static line => line.Contains("cannot be reached", StringComparison.Ordinal) && !line.Contains(" within ", StringComparison.Ordinal));
    }

    /// <summary>Returns when the server has closed an idle connection, twice. Then it has also closed connections that were idle before.</summary>
    private static async Task EndsAsync(string address)
    {
        for (var i = 0; i < 2; i++)
        {
            var (host, port) = (address.Split(':')[0], int.Parse(address.Split(':')[1]));
            using var silent = new TcpClient();
            await silent.ConnectAsync(host, port);
            Assert.Equal(0, await silent.GetStream().ReadAsync(new byte[1]).AsTask().WaitAsync(Wait.Limit));
        }
    }
}

using System.Net;
using System.Net.Sockets;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>What only `fed up` does: it takes its size from its folder, and `fed demo` stops and starts its regions.</summary>
public sealed class UpTests
{
    [Fact]
    public async Task It_starts_what_its_folder_has_or_names_the_option()
    {
        await using var federation = new FederationProcess(["ap"], "--clusters", "2");
        await federation.StartAsync();
        Assert.Equal(0, await federation.StopAsync());

        await using (var grown = await StartAsync("--brokers", "3"))
        {
            using var thirdBrokerOfSecondCluster = new TcpClient("127.0.0.1", 19104 + federation.PortOffset);
            Assert.DoesNotContain("cluster-unreachable", await federation.FedAsync("status"), StringComparison.Ordinal);
            Assert.DoesNotContain("is not started", grown.ToString(), StringComparison.Ordinal);
            Assert.DoesNotContain("Z info ap.gateway", grown.ToString().Split("ready in")[0], StringComparison.Ordinal);
            Assert.Equal(0, await grown.StopAsync());
        }

        await using var smaller = await StartAsync("--clusters", "1");
        Assert.Contains($"is not started: use --clusters 2{Environment.NewLine}", smaller.ToString(), StringComparison.Ordinal);

        async Task<ServerProcess> StartAsync(params string[] options)
        {
            string[] place = ["--data", federation.DataFolder, "--port-offset", $"{federation.PortOffset}"];
            var up = new ServerProcess("Federation.Standalone.dll", ["up", .. place, .. options]);
            await up.UntilReadyAsync(() => Task.FromResult(up.ToString().Contains("ready in", StringComparison.Ordinal)), "fed up");
            return up;
        }
    }

    [Fact]
    public async Task A_stopped_region_is_unreachable_until_it_is_started()
    {
        await using var federation = new FederationProcess(["eu", "us"]);
        await federation.StartAsync();
        await federation.CreateTopicAsync("orders");
        using var http = new HttpClient();
        using var fromWebPage = new HttpRequestMessage(HttpMethod.Post, $"{federation.Url("eu")}/demo/regions/us/stop");
        fromWebPage.Headers.Add("Origin", "http://other.example");
        Assert.Equal(HttpStatusCode.Forbidden, (await http.SendAsync(fromWebPage)).StatusCode);

        Assert.Contains($"FED_URL={federation.Url("us")}", await federation.FedAsync("demo", "stop", "eu"), StringComparison.Ordinal);
        Assert.Contains("region-unreachable", await http.GetStringAsync($"{federation.Url("us")}/v1/status"), StringComparison.Ordinal);
        Assert.Contains("stopped by", await http.GetStringAsync($"{federation.Url("us")}/console"), StringComparison.Ordinal);
        await RefusesAsync("stop", "us", "the only region that runs");
        await RefusesAsync("start", "ap", "not a region");
        using (var other = new TcpListener(IPEndPoint.Parse(federation.Gateway("eu"))))
        {
            other.Start();
            await RefusesAsync("start", "eu", "is taken");
        }

        await Run.FedAsync(federation.Url("us"), "demo", "start", "eu");
        await federation.FedAsync("demo", "stop", "US");
        using var written = await http.PostAsync($"{federation.Url("eu")}/kafka/topics/orders/records", new StringContent("a"));
        Assert.True(written.IsSuccessStatusCode, await written.Content.ReadAsStringAsync());
        Assert.Equal(0, await federation.StopAsync());

        async Task RefusesAsync(string verb, string region, string reason)
        {
            var ended = await Run.AsyncToEnd("dotnet", [Run.Fed, "demo", verb, region, "--url", federation.Url("us")], Run.Limit);
            Assert.True(ended.ExitCode != 0 && ended.Errors.Contains(reason, StringComparison.Ordinal), $"{ended}");
        }
    }
}

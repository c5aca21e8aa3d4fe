using System.Collections;
using System.Net;
using Broker.Core.Metadata;
using Broker.Node.Cluster;
using Federation.Standalone;
using Federation.Standalone.Run;
using Microsoft.Extensions.Logging.Abstractions;
using Tests.Unit.HttpDoor;

namespace Tests.Unit.Operations;

/// <summary>/health/live and /health/ready of processes without a control API.</summary>
public sealed class HealthTests
{
    [Fact]
    public void A_broker_is_ready_when_it_is_in_the_ISRs_that_it_can_join()
    {
        var behind = PartitionImage.New([1, 2, 3], [1, 2]);
        Assert.True(InSyncCheck.HasJoined([behind], 2));
        Assert.False(InSyncCheck.HasJoined([PartitionImage.On(3), behind], 3));
        Assert.True(InSyncCheck.HasJoined([PartitionImage.On(1), behind with { Leader = PartitionImage.NoLeader }, behind with { Adding = [3] }], 3));
    }

    [Fact]
    public async Task A_process_that_waits_for_its_control_node_is_live_and_not_ready()
    {
        var (folder, port) = (Directory.CreateTempSubdirectory("health-"), Ports.Block(3));
        var text = $$"""
            region: eu
            roles: [broker]
            metrics: 127.0.0.1:{{port}}
            broker: {listeners: {internal: {bind: "127.0.0.1:{{port + 1}}"} } }
            control-nodes: {eu: "127.0.0.1:{{port + 2}}"}
            """;
        var options = RegionFile.Read(ConfigFile.Parse("region.yaml", text, new Hashtable())).Options! with { DataFolder = folder.FullName };
        using var stop = new CancellationTokenSource();
        using var http = new HttpClient { BaseAddress = new($"http://127.0.0.1:{port}") };
        var starting = FederationHost.StartAsync(options, NullLoggerFactory.Instance, stop.Token);
        try
        {
            Assert.Equal("live", await http.GetStringAsync("/health/live?probe=1"));
            using var ready = await http.GetAsync("/health/ready");
            Assert.Equal((HttpStatusCode.ServiceUnavailable, "starting"), (ready.StatusCode, await ready.Content.ReadAsStringAsync()));
            Assert.Equal(HttpStatusCode.ServiceUnavailable, (await http.GetAsync("/metrics")).StatusCode);
        }
        finally
        {
            await stop.CancelAsync();
            await ((Task)starting).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            folder.Delete(recursive: true);
        }
    }

    [Fact]
    public async Task An_HTTP_listener_answers_for_its_own_process()
    {
        string? why = "gateway: does not reach its cluster";
        await using var world = await DoorWorld.OpenAsync(options => options with { NotReadyReason = () => why });
        Assert.Equal((200, "live"), await world.SendAsync("GET", "/health/live"));
        Assert.Equal((503, why), await world.SendAsync("GET", "/health/ready"));
        why = null;
        Assert.Equal((200, "ready"), await world.SendAsync("GET", "/health/ready"));
        Assert.Empty(world.Control.Requests);
    }
}

using System.Net;
using Federation.Control.Peers;
using Federation.Control.Regions;
using Federation.Core.Homes;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Tests.Unit.Control;

namespace Tests.Unit.Cli;

/// <summary>A command that takes access away is done only when every process that clients connect to knows it.</summary>
public sealed class AccessChangesTests
{
    private const string Acl = "--tenant acme --principal app --topic orders --operation";

    [Theory]
    [InlineData("credential revoke app --tenant acme")]
    [InlineData("credential rotate app --tenant acme --overlap 0")]
    [InlineData("tenant suspend acme")]
    [InlineData($"acl add {Acl} write --deny")]
    [InlineData($"acl remove {Acl} read")]
    [InlineData("policy set acme topic-names=orders")]
    public async Task A_region_that_is_cut_off_is_named(string command)
    {
        await using var api = await ControlApi.StartAsync();
        await api.FedAsync("credential create app --tenant acme");
        Assert.Equal(0, (await api.FedAsync($"acl add {Acl} read")).Code);
        api.Regions["us"] = new FakeRegion("us") { Lagging = null };
        var run = await api.FedAsync(command);
        Assert.Equal(8, run.Code);
        Assert.Contains("but us did not confirm it", run.Errors, StringComparison.Ordinal);
        Assert.Contains("stop these processes", run.Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_process_of_a_region_on_another_machine_is_named()
    {
        await using var api = await ControlApi.StartAsync();
        var us = new FakeRegion("us") { Lagging = ["gateway-2"] };
        var peers = new PeerOptions { Ledger = api.Ledger, Region = () => us, Secret = default, Logger = NullLogger.Instance };
        await using var server = await PeerServer.StartAsync(new IPEndPoint(IPAddress.Loopback, Ports.Free()), peers, secure: null, CancellationToken.None);
        using var remote = new RemoteRegion(us.Region, new PeerChannel(server.Url), Clock.System);
        await Wait.UntilAsync(() => remote.Latest is { SilentSinceMs: null, Troubles.Count: 0 });
        api.Regions["us"] = remote;
        var run = await api.FedAsync("tenant suspend acme");
        Assert.Equal(8, run.Code);
        Assert.Contains("but us/gateway-2 did not confirm it", run.Errors, StringComparison.Ordinal);

        await remote.NoteLedgerAsync("gateway-2", 7, CancellationToken.None);
        Assert.Equal(7, us.Versions["gateway-2"]);
    }

    [Fact]
    public async Task A_region_waits_for_its_own_ledger_and_for_its_gateways_but_not_for_its_brokers()
    {
        var (time, ledger) = (new FakeTimeProvider(), new MemoryLedger(Clock.System));
        ledger.Execute(new FederationCommand.JoinRegion(new RegionId("us")));
        foreach (var (node, address) in new[] { ("control", "http"), ("gateway-1", "sign-in"), ("gateway-2", "kafka"), ("broker", "broker"), ("link-1", "link"), ("link-2", "link") })
        {
            ledger.Execute(new FederationCommand.AnnounceNode("us", node, new Dictionary<string, string> { [address] = $"{node}:1" }));
        }

        var versions = new ReportedVersions(new("us"), "control", ledger, new Clock(time));
        var present = ledger.Image.Version;
        versions.Note("gateway-1", present + 1);
        versions.Note("gateway-2", present);
        Assert.Empty(await versions.AwaitAsync(present, CancellationToken.None));

        var waiting = versions.AwaitAsync(present + 1, CancellationToken.None);
        versions.Note("link-1", present);
        var beforeSweep = versions.AwaitWritersAsync(present, CancellationToken.None);
        Assert.False(waiting.IsCompleted);
        time.Advance(ReportedVersions.Timeout);
        Assert.Equal(["control", "gateway-2"], await waiting);
        Assert.Equal(["link-2"], await beforeSweep);
    }
}

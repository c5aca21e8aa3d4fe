using Federation.Control.Ledger;
using Federation.Core.Homes;
using Federation.Core.Regions;
using Federation.Standalone;
using Federation.Standalone.Regions;
using Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace Tests.Unit.Control;

public sealed class AnnouncementTests : IDisposable
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);
    private readonly string _folder = Directory.CreateTempSubdirectory("federation-announcement-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task A_lowered_round_trip_stays_in_the_ledger_until_its_leases_have_ended()
    {
        var time = new FakeTimeProvider();
        var (ledger, begin) = (new MemoryLedger(new(time)), time.GetUtcNow());
        ledger.Execute(new FederationCommand.JoinRegion(new("eu")));
        var region = new RegionOptions { Region = new("eu"), Cluster = [], Control = new(ListenerOptions.Loopback("api", 8082), null) };
        Announcement Start(int ms) => new("eu", [region], ledger, new(time), NullLogger.Instance, new(TimeSpan.FromMilliseconds(ms)));
        await using (Start(900))
        {
            await Wait.UntilAsync(() => RoundTrip.Shortest(ledger.Image).Ms == 900);
        }

        await using var lowered = Start(300);
        await Wait.UntilAsync(() => RoundTrip.Shortest(ledger.Image).Ms == 300);
        await Wait.UntilAsync(() =>
        {
            time.Advance(TimeSpan.FromSeconds(1));
            return RoundTrip.Longest(ledger.Image).Ms == 300;
        });
        Assert.True(time.GetUtcNow() - begin >= 3 * HomeLease.Duration);
    }

    /// <summary>An operator may remove the addresses of a process that runs, because a cut network made it look lost.</summary>
    [Fact]
    public async Task A_process_that_runs_announces_its_addresses_again_after_they_were_removed()
    {
        using var ledger = ControlStore.Open(_folder, Clock.System);
        ledger.Execute(new FederationCommand.JoinRegion(new("eu")));
        var region = new RegionOptions { Region = new("eu"), Cluster = [], Link = new(ListenerOptions.Loopback("link", 18080)) };
        await using var announcement = new Announcement("eu-1", [region], ledger, Clock.System, NullLogger.Instance);
        await ledger.UntilAsync(static image => image.Nodes.ContainsKey("eu/eu-1"), default).WaitAsync(Limit);
        Assert.Equal(FederationError.None, ledger.Execute(new FederationCommand.RemoveNode("eu", "eu-1")).Error);
        await ledger.UntilAsync(static image => image.Nodes.ContainsKey("eu/eu-1"), default).WaitAsync(Limit);
        Assert.Equal("http://127.0.0.1:18080", ledger.Image.Nodes["eu/eu-1"].Addresses["link"]);
    }
}

using System.Net;
using Hosting;
using Kernel.Machines;
using Microsoft.Extensions.Logging.Abstractions;
using QuotaService.Core.Quotas;
using QuotaService.Core.Regions;
using QuotaService.Holder;
using QuotaService.Service;
using QuotaService.Service.Regions;

namespace Tests.Unit.Quotas;

/// <summary>The quotas for connections, which the gateways of all regions share.</summary>
public class ConnectionAllocatorTests
{
    private const int Quota = 100;
    private static readonly QuotaRule Rule = new(new QuotaKey(new QuotaEntity("acme"), QuotaDimension.Connections), Quota);
    private static readonly QuotaTable Limits = new(1, [Rule]);

    [Fact]
    public void Processes_can_use_the_whole_quota_but_never_more()
    {
        var prng = new Prng(1);
        var allocator = new ConnectionAllocator(ShareTimes.Default, default);
        var processes = Enumerable.Range(0, 6).Select(static _ => New()).ToArray();
        var open = new int[processes.Length];
        var highest = new int[processes.Length];
        for (var step = 0; step < 18_000; step++)
        {
            // The clients move from one process to the next every 30 seconds.
            var busy = step / 3_000;
            var i = prng.Next(2) == 0 ? busy : prng.Next(processes.Length);
            if (i == busy && processes[i].Open(Limits, "acme", "app") is null)
            {
                open[i]++;
            }
            else if (i != busy && open[i] > 0)
            {
                processes[i].Close("acme", "app");
                open[i]--;
            }

            highest[busy] = Math.Max(highest[busy], open[busy]);
            Assert.InRange(open.Sum(), 0, Quota);
            var now = At(seconds: 10 + (step * 0.01));
            for (var process = 0; process < processes.Length && step % 8 == 0; process++)
            {
                Exchange(allocator, processes[process], process, now, isLost: prng.Chance(0.1));
            }
        }

        Assert.All(highest, static most => Assert.Equal(Quota, most));
    }

    [Fact]
    public void A_new_allocator_gives_nothing_away_until_it_knows_what_the_processes_have()
    {
        var (first, second) = (New(), New());
        var before = new ConnectionAllocator(ShareTimes.Default, default);
        first.Open(Limits, "acme", "app");
        Exchange(before, first, 0, At(10));
        while (first.Open(Limits, "acme", "app") is null)
        {
        }

        var after = new ConnectionAllocator(ShareTimes.Default, At(11));
        Assert.NotNull(second.Open(Limits, "acme", "app"));
        Exchange(after, second, 1, At(11));
        Assert.NotNull(second.Open(Limits, "acme", "app"));
        Exchange(after, first, 0, At(12));
        Exchange(after, second, 1, At(15));
        Assert.Null(second.Open(Limits, "acme", "app"));
    }

    [Fact]
    public void The_connections_of_a_process_that_has_ended_count_for_some_seconds()
    {
        var (ended, other) = (New(), New());
        var allocator = new ConnectionAllocator(ShareTimes.Default, default);
        while (ended.All().All(static entity => entity.Value < Quota))
        {
            ended.Open(Limits, "acme", "app");
            Exchange(allocator, ended, 0, At(10));
        }

        Assert.NotNull(other.Open(Limits, "acme", "app"));
        Exchange(allocator, other, 1, At(11));
        Assert.NotNull(other.Open(Limits, "acme", "app"));
        Exchange(allocator, other, 1, At(14));
        Assert.Null(other.Open(Limits, "acme", "app"));
    }

    [Fact]
    public void Without_the_allocator_a_process_uses_an_equal_part_or_what_it_has()
    {
        var held = New();
        held.UseAlone(0.02);
        Assert.Null(held.Open(Limits, "acme", "app"));
        Assert.Null(held.Open(Limits, "acme", "app"));
        Assert.Equal((new QuotaEntity("acme"), 2L, (long)Quota), held.Open(Limits, "acme", "app"));
        held.Answer([new ConnectionPart(new QuotaEntity("acme"), 3)]);
        held.UseAlone(0.02);
        Assert.Null(held.Open(Limits, "acme", "app"));

        // The allocator does not divide the quota.
        held.Answer([]);
        Assert.Null(held.Open(Limits, "acme", "app"));
    }

    [Fact]
    public async Task A_process_gets_its_part_with_the_requests_of_its_quota_service()
    {
        var limits = new TestLimits();
        limits.Set(Rule);
        var times = new ShareTimes { Lease = TimeSpan.FromMilliseconds(100) };
        var allocator = new RegionAllocator(static () => ["eu"], limits, Clock.System, times);
        var link = new RegionLink("eu", static () => 1, (request, _) => Task.FromResult(allocator.Take(request)));
        var held = new HeldConnections();
        var options = new QuotaNodeOptions { Name = "q", Bind = new IPEndPoint(IPAddress.Loopback, 0), Limits = limits, Connections = held, ShareTimes = times };
        await using (var shares = new RegionShares(options, link, new UsageBook(options.Clock), static () => TimeSpan.Zero, NullLogger.Instance))
        {
            Assert.NotNull(held.Open(limits.Table, "acme", "app"));
            await shares.StartAsync();
            await Wait.UntilAsync(() => held.Open(limits.Table, "acme", "app") is null);
        }

        // Without a quota service, the gateways apply the quotas alone.
        Assert.False(held.IsShared);
    }

    /// <summary>In a federation with one region, the processes ask less often, because only the quotas for connections are divided.</summary>
    [Fact]
    public async Task A_process_of_the_only_region_uses_an_equal_part_while_the_allocator_is_lost()
    {
        var limits = new TestLimits();
        limits.Set(Rule);
        var times = new ShareTimes { Patience = TimeSpan.FromMilliseconds(50), Lease = TimeSpan.FromMilliseconds(50) };
        var link = new RegionLink("eu", static () => 1, static (_, _) => throw new IOException("the machine is lost"));
        var held = new HeldConnections();
        Assert.Null(held.Open(limits.Table, "acme", "app"));
        var options = new QuotaNodeOptions { Name = "q", Bind = new IPEndPoint(IPAddress.Loopback, 0), Limits = limits, Connections = held, ShareTimes = times };
        await using var shares = new RegionShares(options, link, new UsageBook(options.Clock), static () => TimeSpan.Zero, NullLogger.Instance);
        await shares.StartAsync();
        await Wait.UntilAsync(() => !held.IsShared);
        Assert.True(held.IsCutOff);
        Assert.Null(held.Open(limits.Table, "acme", "app"));
    }

    private static HeldConnections New()
    {
        var held = new HeldConnections();
        held.UseAlone(0);
        return held;
    }

    private static Instant At(double seconds) => default(Instant) + TimeSpan.FromSeconds(seconds);

    private static void Exchange(ConnectionAllocator allocator, HeldConnections held, int process, Instant now, bool isLost = false)
    {
        var uses = held.Ask(Limits, now);
        var parts = allocator.Take(new ShareAsk("eu", $"{process}", 1, 0, 1, []) { Connections = uses }, Limits, now);
        if (uses.Count > 0 && !isLost)
        {
            held.Answer(parts);
        }
    }
}

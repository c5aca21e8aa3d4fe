using Kernel.Machines;
using QuotaService.Core.Quotas;
using QuotaService.Core.Regions;

namespace Tests.Simulation.Quotas;

/// <summary>
/// Regions share one quota, over a network that delays and loses messages and cuts regions off, while processes restart. The regions' shares must never add up to
/// more than the quota. RUNS sets the number of runs (default 300), SEED the seed of the first one.
/// </summary>
public sealed class RegionShareTests(ITestOutputHelper output)
{
    private const int StepMs = 20;
    private static readonly string[] Regions = ["ap", "eu", "us"];
    private static readonly QuotaKey Key = SimulatedRegion.Key;

    [Fact]
    public void Parts_in_use_never_exceed_the_whole()
    {
        var runs = int.Parse(Environment.GetEnvironmentVariable("RUNS") ?? "60");
        var seed = SeedRuns.Wanted(1).From;
        double highest = 0;
        for (var run = 0; run < runs; run++)
        {
            var prng = new Prng(seed + (ulong)run);
            var federation = Start(prng, isCalm: false);
            while (federation.Ms < 60_000)
            {
                Disturb(federation, prng);
                federation.Step(StepMs, 1);
                var total = Enumerable.Range(0, Regions.Length).Sum(region => PartOf(federation, region));
                highest = Math.Max(highest, total);
                Assert.True(total <= 1 + 1e-9, $"SEED={seed + (ulong)run}: the regions use {total:0.000} of the quota after {federation.Ms} ms");
            }
        }

        output.WriteLine($"{runs} runs of a minute; at most {highest:0.000} of the quota was in use");
    }

    [Theory]
    [InlineData(1, 0, 0, 0.98)]
    [InlineData(1, 1, 1, 0.333)]
    [InlineData(1, 0.1, 0.1, 0.79)]
    public void Demand_decides_who_gets_how_much(double first, double second, double third, double least)
    {
        var federation = Start(new Prng(1), isCalm: true);
        Run(federation, first, second, third);
        Assert.True(PartOf(federation, 0) >= least, $"{PartOf(federation, 0):0.000} for a demand of {first} beside {second} and {third}");
    }

    [Fact]
    public void A_region_without_contact_gets_its_equal_part_back()
    {
        var federation = Start(new Prng(1), isCalm: true);
        Run(federation, 1, 0, 0);
        Assert.True(PartOf(federation, 2) < 0.01);
        federation.IsCut[2] = true;
        Run(federation, 1, 0, 1);
        Assert.Equal(1.0 / 3, PartOf(federation, 2), 3);
        federation.IsCut[2] = false;
        Run(federation, 1, 0, 1);
        Assert.Equal(0.5, PartOf(federation, 0), 1);
        Assert.Equal(0.5, PartOf(federation, 2), 1);
    }

    [Fact]
    public void A_region_gives_back_in_time_what_a_silent_region_lent_it()
    {
        var allocator = new ShareAllocator(ShareTimes.Default, default);
        var held = NewShares();
        for (var ms = 0; ms <= 16_000; ms += 200)
        {
            // Region ap needs nothing from 8.6 s on, but no longer receives answers, and so keeps its part.
            Ask(allocator, held[0], ms <= 8_400 ? 0.3 : 0, ms, isAnswered: ms <= 8_400);

            // Region eu borrows the part of region us, which is cut off after 6 s and uses its equal part again 7.6 s later.
            if (ms <= 11_200)
            {
                Ask(allocator, held[1], 1, ms);
            }

            if (ms <= 6_000)
            {
                Ask(allocator, held[2], 0, ms);
            }

            AssertWhole(held, ms);
        }
    }

    [Fact]
    public void A_restarted_allocator_expects_that_a_region_has_been_silent_for_long()
    {
        var allocator = new ShareAllocator(ShareTimes.Default, default);
        var held = NewShares();
        for (var ms = 0; ms <= 16_000; ms += 200)
        {
            if (ms == 8_600)
            {
                allocator = new ShareAllocator(ShareTimes.Default, At(ms));
            }

            // Region us receives no answers after 6 s, and uses its equal part again 7.6 s later. Region eu has borrowed it.
            Ask(allocator, held[2], 0, ms, isAnswered: ms <= 6_000);
            Ask(allocator, held[0], 0, ms);
            if (ms <= 11_400)
            {
                Ask(allocator, held[1], 1, ms);
            }

            AssertWhole(held, ms);
        }
    }

    /// <summary>Three regions without gateways: the test sets their demand.</summary>
    private static SimulatedFederation Start(Prng prng, bool isCalm) =>
        new(prng, [.. SimulatedFederation.NamesOf(Regions.Length).Select(name => new SimulatedRegion(name, Regions.Length, prng, 1, 0, default, 0) { Demand = 0 })])
        {
            AllocatorRegion = null,
            DelayMs = (20, 159),
            Loss = isCalm ? 0 : 0.05,
            Late = isCalm ? 0 : 0.03,
        };

    /// <summary>Runs for ten seconds with these demands.</summary>
    private static void Run(SimulatedFederation federation, params double[] demands)
    {
        for (var region = 0; region < demands.Length; region++)
        {
            federation.Regions[region].Demand = demands[region];
        }

        for (var ms = 0; ms < 10_000; ms += StepMs)
        {
            federation.Step(StepMs, 1);
        }
    }

    private static double PartOf(SimulatedFederation federation, int region) =>
        federation.Regions[region].Processes[0].Shares.Part(Key, federation.Regions[region].Now);

    private static void Disturb(SimulatedFederation federation, Prng prng)
    {
        var region = prng.Next(Regions.Length);
        switch (prng.Next(400))
        {
            case < 12:
                federation.Regions[region].Demand = prng.Next(3) / 2.0;
                break;
            case 12:
                federation.IsCut[region] = !federation.IsCut[region];
                break;
            case 13:
                federation.Regions[region].Crash(0);
                break;
            case 14 when prng.Next(4) == 0:
                federation.StartAllocator();
                break;
        }
    }

    private static HeldShares[] NewShares()
    {
        var held = Regions.Select(region => new HeldShares(region, "a", 1, ShareTimes.Default, default)).ToArray();
        Array.ForEach(held, region => region.SetRegions(Regions.Length));
        return held;
    }

    /// <summary>A region asks the allocator, and receives the answer at once or never.</summary>
    private static void Ask(ShareAllocator allocator, HeldShares region, double demand, int ms, bool isAnswered = true)
    {
        var answer = allocator.Take(Regions, region.Ask(new Dictionary<QuotaKey, double> { [Key] = demand }, At(ms)), At(ms));
        if (isAnswered)
        {
            region.Answer(answer, At(ms));
        }
    }

    private static void AssertWhole(HeldShares[] held, int ms)
    {
        var total = held.Sum(region => region.Part(Key, At(ms)));
        Assert.True(total <= 1 + 1e-9, $"the regions use {total:0.000} of the quota after {ms} ms");
    }

    private static Instant At(long ms) => new(ms * TimeSpan.TicksPerMillisecond);
}

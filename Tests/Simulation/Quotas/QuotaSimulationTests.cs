using System.Diagnostics;
using Kernel.Machines;
using QuotaService.Core.Quotas;

namespace Tests.Simulation.Quotas;

/// <summary>
/// Whatever breaks, all gateways of all regions together admit at most Q·Δ + B in every time window of length Δ, where Q is the quota and B the burst. Only a window
/// in which a store fails over may have more, see <see cref="Fault"/>. SEED repeats one run, SEEDS sets the number of runs (default 100).
/// </summary>
public class QuotaSimulationTests(ITestOutputHelper output)
{
    private const double Rate = 1_000_000;
    private const int StepMs = 5;

    /// <summary>One run in this many cuts a region off for five minutes.</summary>
    private const int LongCuts = 16;

    /// <summary>One run in this many stops a region's store for three minutes. After two minutes, the gateways use equal shares.</summary>
    private const int LongOutages = 100;

    /// <summary>When a long fault begins.</summary>
    private const int LongFaultMs = 5_000;

    [Fact]
    public void Admitted_in_every_window_stays_within_the_quota_whatever_breaks()
    {
        var watch = Stopwatch.StartNew();
        var runs = SeedRuns.Seeds(32).AsParallel().AsOrdered().Select(Run).ToList();
        output.WriteLine(
            $"{runs.Count} runs in {watch.Elapsed.TotalSeconds:F0} s, {runs.Sum(run => run.Faults)} faults; the highest burst was {runs.Max(run => run.Highest / run.Burst):P0} of the allowed one");
        var broken = runs.Where(run => run.Highest > run.Burst).ToList();
        Assert.True(
            broken.Count == 0,
            $"{broken.Count} runs admitted too much:\n{string.Join('\n', broken.Take(3).Select(run => $"SEED={run.Seed}: {run.Highest - run.Burst:N0} above Q·Δ + B and what failovers may add; {run.History}"))}");
    }

    /// <summary>
    /// Compares the admitted amount with what one ideal bucket would admit, in per cent. The limits are those of the simulation that was made for the design.
    /// </summary>
    [Theory]
    [InlineData("half the quota on all gateways", 0.5, 4, false, 99.5)]
    [InlineData("twice the quota on all gateways", 2, 4, false, 99.5)]
    [InlineData("twice the quota on one gateway", 2, 1, false, 99.5)]
    [InlineData("90 % of the quota on one gateway", 0.9, 1, false, 99.5)]
    [InlineData("twice the quota while the store is down for 5 s", 2, 4, true, 94.5)]
    public void Little_of_the_quota_is_lost(string load, double factor, int gateways, bool isDown, double atLeast)
    {
        var limit = new BucketLimit(Rate, Rate / 10);
        var region = new SimulatedRegion("r0", 1, new Prng(3), 4, 1, limit, 0);
        var ideal = new Ideal(limit);
        region.Offered.AsSpan(0, gateways).Fill(factor * Rate / 1000 / gateways);
        double admitted = 0, possible = 0;
        for (var ms = 0; ms < 15_000; ms++)
        {
            region.IsDown = isDown && ms is >= 7000 and < 12_000;
            var taken = region.Step(1, 100);
            var best = ideal.Take(factor * Rate / 1000, 1);
            if (ms >= 6000)
            {
                admitted += taken;
                possible += best;
            }
        }

        output.WriteLine($"{load}: {100 * admitted / possible:N2} %");
        Assert.True(100 * admitted / possible >= atLeast, $"{load}: {100 * admitted / possible:N2} %");
    }

    /// <summary>
    /// Three regions with four gateways each, and a burst of 100 ms. The load changes every ten seconds, as in the simulation that was made for the design. Prints what part of
    /// the possible amount is admitted, beside the design's figure with a floor of 2 % and the same delay. The table of the design has whole numbers, so ours are rounded too.
    /// </summary>
    /// <remarks>
    /// With 20 ms between regions, the design reached 38 % while the load moved every 250 ms. Here it is 33 %. Before one region gets more, the others must give it up, and
    /// that takes longer than 250 ms, so each of them keeps a third of the quota. The design's allocator knows the load of all regions at once and needs no confirmation. If only
    /// the reports of the load take 20 ms, it reaches 34 %.
    /// </remarks>
    /// <param name="delayMs">How long a message between two regions takes.</param>
    /// <param name="quota">In units per second.</param>
    /// <param name="moved">What the design reached while one region had all the load.</param>
    /// <param name="hopping">What it reached while the load moved every 250 ms.</param>
    /// <param name="leastHopping">What is required here for that load.</param>
    [Theory]
    [InlineData(75, 1_000_000, 95, 24, 24)]
    [InlineData(20, 1_000_000, 97, 38, 30)]
    [InlineData(75, 1_000, 95, 24, 24)]
    public void The_quota_follows_the_load_from_region_to_region(int delayMs, int quota, int moved, int hopping, int leastHopping)
    {
        (string Load, int Design, int AtLeast)[] phases =
        [
            ("half the quota everywhere", 100, 100), ("twice the quota everywhere", 100, 100), ("twice the quota in one region", moved, moved),
            ("then in another region", moved, moved), ("90 % of the quota on one gateway there", 100, 100),
            ("1.5 times the quota on another gateway every 250 ms", hopping, leastHopping),
        ];

        // When a region gets more depends on when it sends its next request. So this is the average of runs in which the load changes at different times.
        var runs = Enumerable.Range(0, 8).AsParallel().AsOrdered().Select(run => FollowLoad(delayMs, quota, 10_000 - (run * 41), phases.Length)).ToList();
        var below = new List<string>();
        for (var phase = 0; phase < phases.Length; phase++)
        {
            var (load, design, atLeast) = phases[phase];
            var reached = runs.Average(run => run[phase]);
            output.WriteLine($"{delayMs} ms between regions, {quota:N0} units/s, {load}: {reached:N1} %, in the design's simulation {design} %");
            if (Math.Round(reached) < atLeast)
            {
                below.Add($"{load}: {reached:N1} %, expected {atLeast} %");
            }
        }

        Assert.Empty(below);
    }

    [Fact]
    public void One_seed_gives_one_history() => Assert.Equal(Run(7), Run(7));

    /// <summary>Returns for each load what part of the possible amount three regions admit, in per cent.</summary>
    /// <param name="warmUpMs">The time before the first load, which is not measured.</param>
    private static double[] FollowLoad(int delayMs, int quota, int warmUpMs, int phases)
    {
        var limit = new BucketLimit(quota, quota / 10.0);
        var prng = new Prng(3);
        var world = new SimulatedFederation(prng, [.. SimulatedFederation.NamesOf(3).Select(name => new SimulatedRegion(name, 3, prng, 1, 4, limit, 0))])
        {
            DelayMs = (delayMs, delayMs),
        };
        var ideal = new Ideal(limit);
        var gateways = new double[12];
        var reached = new double[phases];
        for (var phase = -1; phase < phases; phase++)
        {
            double admitted = 0, possible = 0;
            for (var ms = 0; ms < (phase < 0 ? warmUpMs : 10_000); ms++)
            {
                Array.Clear(gateways);
                switch (phase)
                {
                    case < 2:
                        Array.Fill(gateways, (phase < 1 ? 0.5 : 2) / 12);
                        break;
                    case < 4:
                        gateways.AsSpan(4 * (phase - 2), 4).Fill(2.0 / 4);
                        break;
                    case 4:
                        gateways[5] = 0.9;
                        break;
                    default:
                        gateways[ms / 250 * 5 % 12] = 1.5;
                        break;
                }

                for (var i = 0; i < gateways.Length; i++)
                {
                    world.Regions[i / 4].Offered[i % 4] = gateways[i] * quota / 1000;
                }

                admitted += world.Step(1, Math.Max(1, quota / 10_000));
                possible += ideal.Take(gateways.Sum() * quota / 1000, 1);
            }

            if (phase >= 0)
            {
                reached[phase] = 100 * admitted / possible;
            }
        }

        return reached;
    }

    /// <param name="Highest">The most that was admitted above Q·Δ in any window, without what failovers of stores may add to it.</param>
    private sealed record Outcome(ulong Seed, double Burst, double Highest, double Admitted, int Faults, string History);

    private static Outcome Run(ulong seed)
    {
        var prng = new Prng(seed);
        var burst = Rate * (0.1 + (0.4 * prng.NextDouble()));
        var limit = new BucketLimit(Rate, burst);
        var names = SimulatedFederation.NamesOf(1 + prng.Next(3));
        var world = new SimulatedFederation(prng, [.. names.Select(name => new SimulatedRegion(name, names.Length, prng, 1 + prng.Next(3), 1, limit, prng.Next(2) * 5000))])
        {
            DelayMs = (10, 10 + prng.Next(150)),
            Loss = prng.Next(3) * 0.02,
        };
        var isLong = seed % LongCuts == 0 && names.Length > 1;
        var isOutage = seed % LongOutages == 1;
        var windows = new AdmittedWindows(Rate);
        var admitted = 0.0;
        var history = new List<string>();

        // One fault at a time in each region, and one between the regions.
        var active = new Fault?[names.Length + 1];
        for (var ms = 0; ms < (isLong ? 330_000 : isOutage ? 200_000 : 20_000); ms += StepMs)
        {
            if (ms % 500 == 0)
            {
                Demand(prng, world);
            }

            for (var place = 0; place < active.Length; place++)
            {
                if (active[place] is { } fault)
                {
                    if (ms >= fault.EndsAt)
                    {
                        fault.End();
                        active[place] = null;
                        if (fault.Forgotten > 0)
                        {
                            windows.FailOver(fault.Forgotten);
                        }
                    }
                }
                else if ((isLong && place == names.Length) || (isOutage && place == 0 && ms <= LongFaultMs) ? ms == LongFaultMs : prng.Chance(0.001 * StepMs))
                {
                    var begun = place == names.Length ? BreakBetween(prng, world, ms, isLong)
                        : isOutage && place == 0 && ms == LongFaultMs ? StopStore(world.Regions[place], ms)
                        : Break(prng, world.Regions[place], ms, burst);
                    active[place] = begun;
                    history.Add($"{ms}-{begun.EndsAt} {(place < names.Length ? names[place] : "")} {begun.What}");
                }
            }

            var taken = world.Step(StepMs, 100 + prng.Next(900));
            admitted += taken;
            windows.Add(taken, StepMs);
        }

        return new Outcome(seed, burst, windows.Highest, admitted, history.Count, $"burst {burst:N0}, {names.Length} regions: {string.Join(", ", history)}");
    }

    private static void Demand(Prng prng, SimulatedFederation world)
    {
        foreach (var region in world.Regions)
        {
            // Often, a whole region has no load, so that the other regions use its part of the quota.
            var isQuiet = prng.Next(3) == 0;
            for (var i = 0; i < region.Offered.Length; i++)
            {
                region.Offered[i] = isQuiet ? 0 : prng.Next(4) switch { 0 => 0, 1 => Rate / 1000 * 0.3 * prng.NextDouble(), _ => Rate / 1000 * 3 * prng.NextDouble() };
            }
        }
    }

    /// <param name="Forgotten">
    /// What a failover may add to the burst. Redis replicates asynchronously, so the new store may not know the last debits of the old one, and grants these tokens again.
    /// The design allows the quota of the time that the new store does not know, and at most one burst for each failover.
    /// </param>
    private sealed record Fault(string What, int EndsAt, Action End, double Forgotten = 0);

    private static Fault Break(Prng prng, SimulatedRegion region, int ms, double burst)
    {
        var endsAt = ms + prng.Next(5000);
        var process = region.Processes[prng.Next(region.Processes.Length)];
        switch (prng.Next(7))
        {
            case 0:
                region.IsFrozen = true;
                return new("store frozen", endsAt, () => region.IsFrozen = false);
            case 1:
                region.IsDown = true;
                return new("store down", endsAt, () => region.IsDown = false);
            case 2:
                region.IsDown = true;
                region.LoseStore();
                return new("store lost", endsAt, () => region.IsDown = false);
            case 3:
                // If the clock of the new store is ahead, it also adds tokens for time that has not passed. The failover comes up to one step after the lag.
                var lag = prng.Next(1000);
                var ahead = (prng.Next(3) - 1) * 5000;
                region.StopReplication();
                return new(
                    $"failover, {lag} ms lost, the new clock is {ahead} ms ahead", ms + lag, () => region.FailOver(region.StoreClockMs + ahead),
                    Math.Min(burst, Rate * (lag + StepMs + Math.Max(0, ahead)) / 1000));
            case 4:
                region.Crash(Array.IndexOf(region.Processes, process));
                return new("process crashed", endsAt, static () => { });
            case 5:
                process.IsIsolated = true;
                return new("process isolated from the store", endsAt, () => process.IsIsolated = false);
            default:
                region.Loss = prng.NextDouble() * 0.5;
                return new($"loss {region.Loss:P0}", endsAt, () => region.Loss = 0);
        }
    }

    /// <summary>The quota also holds during this fault. The store has no state afterwards, because it removes buckets that did not change for two minutes.</summary>
    private static Fault StopStore(SimulatedRegion region, int ms)
    {
        region.IsDown = true;
        return new("store down for long", ms + 180_000, () =>
        {
            region.LoseStore();
            region.IsDown = false;
        });
    }

    private static Fault BreakBetween(Prng prng, SimulatedFederation world, int ms, bool isLong)
    {
        var endsAt = ms + (isLong ? 300_000 : prng.Next(12_000));
        if (!isLong && prng.Next(3) == 0)
        {
            world.KillAllocator();
            return new("allocator killed", endsAt, world.StartAllocator);
        }

        var region = prng.Next(world.Regions.Length);
        world.IsCut[region] = true;
        return new($"r{region} cut off", endsAt, () => world.IsCut[region] = false);
    }

    private sealed class Ideal(BucketLimit limit)
    {
        private double _tokens = limit.Burst;

        public double Take(double amount, int ms)
        {
            _tokens = Math.Min(limit.Burst, _tokens + (limit.Rate * ms / 1000));
            var taken = Math.Min(amount, _tokens);
            _tokens -= taken;
            return taken;
        }
    }
}

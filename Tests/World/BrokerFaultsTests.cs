using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using Kernel.Machines;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>
/// One of three broker processes has a fault, while idempotent producers write to a topic with replication factor 3. The two other brokers continue, and the broker
/// rejoins the ISR after the fault. No acknowledged record is lost, duplicated or reordered. The tests print what they measure, for
/// docs/internals/benchmarks.md.
/// <para>BROKER_FAULTS sets how often each fault happens, PAUSE_SECONDS how long a broker is paused, and RECORDS_PER_SECOND the load. RUNS, RUN_SECONDS, AT_ONCE and
/// SEED are for the rotating faults.</para>
/// </summary>
public sealed class BrokerFaultsTests(ITestOutputHelper output)
{
    private static readonly int RecordsPerSecond = TestSettings.Number("RECORDS_PER_SECOND", 600);

    [Theory]
    [InlineData(Fault.CutOff, Explicit = true)]
    [InlineData(Fault.CannotSend, Explicit = true)]
    [InlineData(Fault.CannotReceive, Explicit = true)]
    [InlineData(Fault.ControllerCutOff)]
    [InlineData(Fault.Paused)]
    [InlineData(Fault.SlowDisk, Explicit = true)]
    [InlineData(Fault.FullDisk, Explicit = true)]
    [InlineData(Fault.FailingDisk, Explicit = true)]
    public async Task The_others_continue_and_the_broker_comes_back(Fault fault)
    {
        // A follower with a slow disk leaves the ISR only if it is further behind than this.
        string[] settings = fault == Fault.SlowDisk ? ["--set", "replica.lag.time.max.ms=2000"] : [];
        await using var cluster = await FaultyCluster.StartAsync([fault], RecordsPerSecond, settings);
        var duration = TimeSpan.FromSeconds(fault == Fault.Paused ? TestSettings.Number("PAUSE_SECONDS", 0) : 0);
        List<FaultTimes> times = [];
        for (var i = 0; i < TestSettings.Number("BROKER_FAULTS", 1); i++)
        {
            times.Add(await cluster.RunAsync(fault, duration));
        }

        output.WriteLine($"{await cluster.CheckAsync()} records acknowledged");
        Print(fault, times);
    }

    [Fact(Explicit = true)]
    public async Task Rotating_faults_cost_no_acknowledged_record()
    {
        var seed = (ulong)RandomSeed.Choose();
        var times = new ConcurrentQueue<(Fault Fault, FaultTimes Times)>();
        await Parallel.ForEachAsync(
            Enumerable.Range(0, TestSettings.Number("RUNS", 1)),
            new ParallelOptions { MaxDegreeOfParallelism = TestSettings.Number("AT_ONCE", 1) },
            async (run, _) => await RotateAsync(seed + (ulong)run, TestSettings.Number("RUN_SECONDS", 20), times));
        foreach (var fault in times.GroupBy(static each => each.Fault, static each => each.Times).OrderBy(static each => each.Key))
        {
            Print(fault.Key, [.. fault]);
        }
    }

    private async Task RotateAsync(ulong seed, int seconds, ConcurrentQueue<(Fault Fault, FaultTimes Times)> times)
    {
        output.WriteLine(
            $"To repeat this run: REQUIRE_REAL=1 SEED={seed} RUN_SECONDS={seconds} RECORDS_PER_SECOND={RecordsPerSecond} "
            + "dotnet test --project Tests/World -c Release -- --filter-method \"*Rotating_faults*\"");
        var chance = new Prng(seed);
        var faults = Enum.GetValues<Fault>();

        // These times are shorter than the defaults, so that more faults happen in one run.
        await using var cluster = await FaultyCluster.StartAsync(
            faults, RecordsPerSecond,
            "--set", "broker.session.timeout.ms=3000", "--set", "broker.heartbeat.interval.ms=500", "--set", "replica.lag.time.max.ms=3000");
        var since = Stopwatch.GetTimestamp();
        while (Stopwatch.GetElapsedTime(since).TotalSeconds < seconds)
        {
            var fault = faults[chance.Next(faults.Length)];
            var duration = TimeSpan.FromSeconds(chance.Next(10));
            output.WriteLine($"run {seed}, {Stopwatch.GetElapsedTime(since).TotalSeconds:0} s: {fault}");
            times.Enqueue((fault, await cluster.RunAsync(fault, duration)));
        }

        output.WriteLine($"run {seed}: {await cluster.CheckAsync()} records acknowledged");
    }

    private void Print(Fault fault, IReadOnlyList<FaultTimes> times)
    {
        output.WriteLine($"{fault}");
        output.WriteLine($"  longest time without an acknowledgement: {Durations.Describe(times.Select(static t => t.Gap))}");
        output.WriteLine($"  p99 of produce before the fault: {Durations.Describe(times.Select(static t => t.Before))}");
        output.WriteLine($"  p99 of produce while the fault lasts: {Durations.Describe(times.Select(static t => t.Latency))}");
        output.WriteLine($"  until the broker is in the ISR again: {Durations.Describe(times.Select(static t => t.Return))}");
    }
}

using Federation.Core.Mirroring;
using Kernel.Machines;

namespace Tests.Simulation.Mirroring;

/// <summary>Several processes in both regions, with the real machines. SEED repeats one history, SEEDS says how many are tried.</summary>
public class SharedLinkSimulationTests
{
    private const int Limit = 100_000;
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(100);

    /// <summary>The mirror's broker checks every append against the source.</summary>
    [Fact]
    public void Mirrors_become_equal_after_handovers_with_two_owners_and_changing_limits()
    {
        foreach (var seed in SeedRuns.Seeds(5))
        {
            try
            {
                RunHistory(seed);
            }
            catch (Exception e)
            {
                Assert.Fail($"SEED={seed}: {e}");
            }
        }
    }

    [Fact]
    public void Tenants_share_a_limit_over_all_processes_and_a_backlog_delays_no_small_tenant()
    {
        var (world, prng) = (new SimulatedRoutes(1, new MirrorSettings()), new Prng(1));
        var (wide, narrow, small) = (world.AddTopic("wide", "t", 12), world.AddTopic("narrow", "t", 1), world.AddTopic("small", "t", 2));
        world.Limit = Limit;
        world.Time.Run(TimeSpan.FromSeconds(1));
        wide.Logs.ForEach(log => Write(world, log, batches: 120, prng));
        Write(world, narrow.Logs[0], batches: 600, prng);

        // The small tenant writes a tenth of the limit, and has no lag at the next tick. Returns what the tenants got per second.
        double[] Run(int seconds, bool checksSmall = true)
        {
            var before = Array.ConvertAll([wide, narrow, small], topic => Mirrored(world, topic));
            for (var i = 0; i < seconds * 10; i++)
            {
                Write(world, small.Logs[i % 2], batches: 1, prng);
                world.Time.Run(Tick);
                Assert.True(!checksSmall || Mirrored(world, small) == small.Logs.Sum(static log => log.End) * 1000, $"the small tenant waits at {world.Time.Ticks}");
            }

            return [.. new[] { wide, narrow, small }.Select((topic, i) => (Mirrored(world, topic) - before[i]) / (double)seconds / Limit)];
        }

        Assert.InRange(Run(2).Sum(), 0.5, 1.75);
        var shared = Run(10);
        Assert.InRange(shared.Sum(), 0.95, 1.05);
        Assert.InRange(shared[0], 0.4, 0.5);
        Assert.InRange(shared[1], 0.4, 0.5);

        // Partitions that wait still know where their source ends: a loss report needs that.
        Write(world, wide.Logs[5], batches: 1, prng);
        world.Time.Run(Tick);
        Assert.Equal(wide.Logs.Select(static log => log.End), world.Status().Where(s => s.Topic == wide.Name).OrderBy(static s => s.Partition).Select(static s => s.SourceLogEnd));

        // The share of a tenant that has caught up goes to the other one.
        Run(4);
        Assert.Equal(600_000, Mirrored(world, narrow));
        Assert.InRange(Run(4)[0], 0.8, 0.98);

        world.Limit = null;
        Run(1, checksSmall: false);
        Assert.All(world.Status(), static status => Assert.Equal(0, status.LagRecords));
    }

    /// <summary>Batches of one record and 1000 bytes.</summary>
    private static void Write(SimulatedRoutes world, SourceLog log, int batches, Prng prng)
    {
        for (var i = 0; i < batches; i++)
        {
            log.Append(1, 1000 - Protocol.Wire.Records.RecordBatchHeader.SizeBytes, world.Time.Now.WallMs, prng);
        }

        log.CommitAll();
    }

    private static long Mirrored(SimulatedRoutes world, SourceTopicState topic) => 1000 * topic.Logs.Select((_, p) => world.Copies.Find(topic.Name, p)?.End ?? 0).Sum();

    private static void RunHistory(ulong seed)
    {
        var (world, prng) = (new SimulatedRoutes(seed), new Prng(seed * 7919));
        List<SourceTopicState> topics = [world.AddTopic("a", "t", 1 + prng.Next(8)), world.AddTopic("b", "t", 1 + prng.Next(3))];
        for (var i = 0; i < 300; i++)
        {
            Happen(world, topics[prng.Next(topics.Count)], prng);
            world.Time.Run(TimeSpan.FromMilliseconds(prng.Next(40)));
        }

        world.CutOff.Clear();
        world.Limit = prng.Chance(0.5) ? null : 500_000;
        world.Publish(world.Image);
        world.Time.Run(TimeSpan.FromSeconds(15));
        foreach (var topic in topics)
        {
            Assert.All(topic.Logs.Index(), log => world.Copies.Find(topic.Name, log.Index)!.AssertEqualToSource($"{topic.Name}-{log.Index}"));
            Assert.Equal(Enumerable.Range(0, topic.Logs.Count), world.Status().Where(s => s.Topic == topic.Name).Select(static s => s.Partition).Order());
        }

        Assert.All(world.Status(), static s => Assert.True(s is { State: MirrorState.Following, LagMs: 0, LagRecords: 0, Error: null }, s.ToString()));
        Assert.All(world.Routes.Values.Where(link => link.Machine.Status(world.Time.Now).Count > 0), static link => Assert.InRange(link.LiveBytes, 0, 3 * link.Settings.WindowBytes));
    }

    private static void Happen(SimulatedRoutes world, SourceTopicState topic, Prng prng)
    {
        var log = topic.Logs[prng.Next(topic.Logs.Count)];
        var link = world.Routes.Values.ElementAt(prng.Next(world.Routes.Count));
        IEnumerable<string> Some(string[] processes) => processes.Where(_ => prng.Chance(0.6)).DefaultIfEmpty(processes[prng.Next(processes.Length)]);
        switch (prng.Next(100))
        {
            case < 70:
                for (var i = prng.Next(6); i >= 0; i--)
                {
                    log.Append(1 + prng.Next(20), prng.Next(3000), world.Time.Now.WallMs, prng);
                }

                log.CommitAll();
                break;
            case < 73:
                log.DeleteBefore(log.Start + prng.Next((int)(log.HighWatermark - log.Start) + 1));
                break;
            case < 79:
                world.Share("us", Some(SimulatedRoutes.Receivers));
                break;
            case < 83:
                world.Share("eu", Some(SimulatedRoutes.Senders));
                break;
            case < 86:
                world.CutOff.SymmetricExceptWith([SimulatedRoutes.Receivers[prng.Next(3)]]);
                break;
            case < 89:
                world.Limit = prng.Chance(0.3) ? null : 1000 + prng.Next(300_000);
                break;
            case < 91:
                link.Break(isNoticed: prng.Chance(0.7));
                break;
            case < 93:
                link.RestartDestination();
                break;
            case < 95:
                world.Copies.Restart(TimeSpan.FromMilliseconds(prng.Next(500)));
                break;
            case < 96:
                world.Cluster.Restart(prng.Next(2), TimeSpan.FromMilliseconds(prng.Next(500)));
                break;
            case < 98:
                topic.Leaders[prng.Next(topic.Leaders.Count)] = prng.Next(2);
                log.LeaderEpoch++;
                break;
            case < 99:
                topic.Logs.Add(new());
                topic.Leaders.Add(prng.Next(2));
                world.Declare(topic);
                break;
        }
    }
}

using Confluent.Kafka;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>
/// Regions of an earlier release are upgraded one after the other, as docs/operate/upgrade.md describes, while applications write and read.
/// EARLIER_RELEASE names the folder
/// with that release's Federation.Standalone.dll. <see cref="RegionBrokersTests"/> upgrades the processes of one region.
/// </summary>
public sealed class UpgradeTests
{
    private const string Topic = "orders";
    private const int Partitions = 2;

    /// <param name="names">With two regions, the first one is the only control node that votes. Three have a quorum.</param>
    /// <param name="order">The order of the upgrades.</param>
    [Theory]
    [InlineData("eu us", "us eu")]
    [InlineData("eu us", "eu us")]
    [InlineData("eu us ap", "us eu ap")]
    public async Task Regions_with_both_versions_move_topics_and_change_the_ledger_without_losing_a_record(string names, string order)
    {
        var earlier = Environment.GetEnvironmentVariable("EARLIER_RELEASE");
        Assert.SkipWhen(earlier is null, "set EARLIER_RELEASE to the programs of the last release");
        var regions = names.Split(' ');
        await using var federation = TestFederation.OfSingleMachines(regions);
        foreach (var machine in federation.Machines)
        {
            machine.Programs = earlier;
        }

        await federation.StartAsync();
        string[] mirrors = [.. regions[1..].SelectMany(static region => new[] { "--mirror", region })];
        if (regions.Length > 2)
        {
            await federation.UntilAllVoteAsync();
            mirrors = [.. mirrors, "--failover", "auto"];
        }

        await federation.FedAsync("eu", ["topic", "create", Topic, "--partitions", $"{Partitions}", "--home", "eu", .. mirrors]);
        await using var load = new CheckedLoad(federation.Gateway("us"), Topic, Partitions, perSecond: 50);
        var (home, step) = ("eu", 0);
        foreach (var upgraded in order.Split(' '))
        {
            await load.ContinuesAsync(() => federation.Output);
            if (home != upgraded)
            {
                await federation.FedAsync(home, "topic", "move", Topic, "--to", upgraded);
            }

            await federation.FedAsync(upgraded, "region", "drain", upgraded);
            var machine = federation[upgraded][1];
            Assert.Equal(0, await machine.StopAsync());
            machine.Programs = null;
            await machine.StartAsync();
            await Wait.UntilAsync(
                async () => (await Task.WhenAll(regions.Select(region => federation.FedAsync(region, "status", "-o", "json"))))
                    .All(static status => !status.Contains("unreachable", StringComparison.Ordinal)),
                () => federation.Output);
            await federation.FedAsync(upgraded, "topic", "move", Topic, "--to", upgraded);
            home = upgraded;
            foreach (var (region, next) in regions.Zip([.. regions[1..], regions[0]]))
            {
                await ChangesArriveAsync(federation, region, next, $"step{++step}");
            }
        }

        await load.GroupCommitsAsync(() => federation.Output);
        await load.CheckAsync([.. regions.OrderBy(region => region != home).Select(federation.Gateway)]);
    }

    /// <summary>Creates a topic, a schema and a committed offset in one region, and waits until another one has them.</summary>
    private static async Task ChangesArriveAsync(TestFederation federation, string from, string to, string name)
    {
        await federation.FedAsync(from, "topic", "create", name, "--partitions", "1", "--home", from, "--mirror", to);

        using var source = new RegistryCalls(new Uri($"http://{federation[from][1].Address(ListenerKind.Registry)}"));
        using var destination = new RegistryCalls(new Uri($"http://{federation[to][1].Address(ListenerKind.Registry)}"));
        await source.RegisterAsync(name, new { schema = "\"int\"" });
        await Wait.UntilAsync(async () => (await destination.GetAsync("/subjects")).Contains(name, StringComparison.Ordinal), () => $"{to} lacks a schema:\n{federation.Output}");

        IConsumer<Ignore, Ignore> ConsumerIn(string region) =>
            new ConsumerBuilder<Ignore, Ignore>(new ConsumerConfig(CheckedLoad.Client(federation.Gateway(region))) { GroupId = name }).Build();
        using var committing = ConsumerIn(from);
        using var reading = ConsumerIn(to);
        committing.Commit([new TopicPartitionOffset(Topic, 0, 3)]);
        await Wait.UntilClientSeesAsync(
            () => reading.Committed([new TopicPartition(Topic, 0)], TimeSpan.FromSeconds(5))[0].Offset == 3, () => $"{to} lacks a committed offset:\n{federation.Output}");
    }
}

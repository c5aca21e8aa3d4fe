using Confluent.Kafka;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>
/// The processes of an <see cref="EarlierRelease"/> are upgraded one after the other, while applications write and read.
/// </summary>
public sealed class UpgradeTests
{
    private const string Topic = "orders";
    private const int Partitions = 2;

    /// <param name="names">With two regions, the first one is the only control node that votes. Three have a quorum.</param>
    /// <param name="order">The order of the upgrades.</param>
    [Theory]
    [InlineData("eu us", "us eu", Explicit = true)]
    [InlineData("eu us", "eu us", Explicit = true)]
    [InlineData("eu us ap", "us eu ap")]
    public async Task Regions_with_both_versions_move_topics_and_change_the_ledger_without_losing_a_record(string names, string order)
    {
        var earlier = EarlierRelease.Programs();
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

            await federation.FedAsync(upgraded, "region", "drain", "--no-clients", upgraded);
            var machine = federation[upgraded][1];
            Assert.Equal(0, await machine.StopAsync());
            machine.Programs = null;
            await machine.StartAsync();
            await UntilConnectedAsync(federation);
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

    /// <param name="others">The regions beside eu, with one broker each. With two of them, the control ledger has a quorum.</param>
    /// <param name="brokers">The brokers of eu.</param>
    [Theory]
    [InlineData("us", 1)]
    [InlineData("us", 3, Explicit = true)]
    [InlineData("us ap", 1, Explicit = true)]
    public async Task While_the_feature_level_is_held_all_processes_can_go_back(string others, int brokers)
    {
        var earlier = EarlierRelease.Programs();
        RegionPlan[] plans = [RegionPlan.Of("eu", brokers, gateways: 1), .. others.Split(' ').Select(RegionPlan.Single)];
        await using var federation = new TestFederation(plans) { HasTls = false };
        foreach (var machine in federation.Machines)
        {
            machine.Programs = earlier;
        }

        await federation.StartAsync();
        await (plans.Length > 2 ? federation.UntilAllVoteAsync() : Task.CompletedTask);
        await federation.FedAsync("eu", "topic", "create", Topic, "--partitions", $"{Partitions}", "--home", "eu", "--mirror", "us");
        await using var load = new CheckedLoad(federation.Gateway("us"), Topic, Partitions, perSecond: 50);

        await RestartAllAsync(programs: null, holds: true);
        Assert.Contains("feature-level-held", await federation.FedAsync("eu", "status", "-o", "json"), StringComparison.Ordinal);
        await ChangesArriveAsync(federation, "eu", "us", "held");
        await federation.FedAsync("eu", "topic", "move", Topic, "--to", "us");
        await load.GroupCommitsAsync(() => federation.Output);

        await RestartAllAsync(earlier, holds: false);
        await ChangesArriveAsync(federation, "us", "eu", "back");
        await federation.FedAsync("eu", "topic", "move", Topic, "--to", "eu");

        await RestartAllAsync(programs: null, holds: false);
        await ChangesArriveAsync(federation, "eu", "us", "upgraded");
        await load.GroupCommitsAsync(() => federation.Output);
        await load.CheckAsync([federation.Gateway("eu"), federation.Gateway("us")]);

        async Task RestartAllAsync(string? programs, bool holds)
        {
            // The first control node is upgraded last, and goes back first.
            foreach (var machine in programs is null ? federation.Machines.Reverse() : federation.Machines)
            {
                await load.ContinuesAsync(() => federation.Output);
                Assert.Equal(0, await machine.StopAsync());
                machine.Programs = programs;
                machine.Settings.Clear();
                if (holds)
                {
                    machine.Settings["feature-level"] = "hold";
                }

                await machine.StartAsync();
            }

            await UntilConnectedAsync(federation);
        }
    }

    [Fact(Explicit = true)]
    public async Task Moves_of_a_topic_a_bundle_and_a_tenant_that_have_begun_end_after_the_upgrade()
    {
        var earlier = EarlierRelease.Programs();
        await using var federation = new TestFederation(RegionPlan.Single("eu").WithCluster("eu-b"), RegionPlan.Single("us"));
        Task<string> FedAsync(string command) => federation.FedAsync("eu", command.Split(' '));
        Task UntilAsync(string command, string text) => Wait.UntilAsync(
            async () => (await FedAsync(command)).Contains(text, StringComparison.Ordinal), () => $"{command}:\n{federation.Output}");

        federation.Machines.ToList().ForEach(machine => machine.Programs = earlier);
        await federation.StartAsync();
        var tenant = await federation.NewTenantAsync("eu");
        await FedAsync($"topic create local --tenant {tenant.Name} --partitions 1 --home eu");
        await FedAsync("topic create orders --partitions 1 --home eu --mirror us");
        await FedAsync("topic create app-input --partitions 1 --home eu --mirror us");
        await FedAsync("bundle create app --prefix app- --home eu --mirror us");

        // Without us, the homes stay fenced, and the commands end before the moves.
        await federation["us"].KillAsync();
        await WriteAsync(offset: 0);
        var begun = await Task.WhenAll(((string[])["topic move orders", "bundle move app"]).Select(move => Run.AsyncToEnd(
            "dotnet", [Run.Fed, .. $"{move} --to us --accept-wait --url {federation.Url("eu")}".Split(' ')], Wait.Limit, null, null)));
        Assert.All(begun, static move => Assert.Contains("draining", move.Output, StringComparison.Ordinal));
        await FedAsync($"tenant move {tenant.Name} --to-cluster eu-b --watch 15s --max-pause 60s --no-wait");
        await UntilAsync("tenant moves", "holding");

        await federation["eu"].KillAsync();
        federation.Machines.ToList().ForEach(static machine => machine.Programs = null);
        await Task.WhenAll(federation.Regions.Select(static region => region.StartAsync()));
        await UntilAsync("tenant moves", "done");
        await WriteAsync(offset: 1);
        Assert.Equal(2, (await FedAsync("topic list --tenant demo")).Split("\tus\teu\t").Length - 1);
        Assert.Contains("\tus\teu\t", await FedAsync("topic describe __bundle_commits.app-"), StringComparison.Ordinal);

        async Task WriteAsync(long offset)
        {
            var demo = CheckedLoad.Client(federation.Gateway("eu"));
            foreach (var (client, topic) in new[] { (tenant.Client("eu"), "local"), (demo, Topic), (demo, "app-input") })
            {
                using var producer = new ProducerBuilder<Null, string>(new ProducerConfig(client) { EnableIdempotence = true }).Build();
                Assert.Equal(offset, (await producer.ProduceAsync(topic, new() { Value = "record" })).Offset.Value);
            }
        }
    }

    private static Task UntilConnectedAsync(TestFederation federation) => Wait.UntilAsync(
        async () => (await Task.WhenAll(federation.Regions.Select(region => federation.FedAsync(region.Name, "status", "-o", "json"))))
            .All(static status => !status.Contains("unreachable", StringComparison.Ordinal)),
        () => federation.Output);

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

using System.Globalization;
using Confluent.Kafka;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>Applications lose no transaction and no commit when their topics get another home (rules N9 and N10).</summary>
public sealed class MovingApplicationsTests
{
    private static string[] Job => JavaProgram.CommandOf(Path.Combine(ScriptClient.Folder, "transactions", "Checkpoints.java"));

    [Fact(Explicit = true)]
    public async Task A_planned_move_waits_for_transactions_or_names_them()
    {
        var job = Job;
        await using var regions = TestFederation.OfSingleMachines("us", "eu");
        await regions.StartAsync();
        await RefusedMoveAsync(regions);
        await MoveJobAsync(regions, job, "output", "topic", "move", "output", "--to", "us");
        await regions.FedAsync("us", "bundle", "create", "app", "--prefix", "app-", "--home", "eu", "--mirror", "us");
        await MoveJobAsync(regions, job, "app-output", "region", "drain", "--no-clients", "eu");
    }

    [Fact(Explicit = true)]
    public async Task So_does_a_move_from_Apache_Kafka()
    {
        var job = Job;
        await using var kafka = new KafkaBroker();
        await kafka.StartAsync();
        await using var regions = new TestFederation(RegionPlan.Single("us"), RegionPlan.On("eu", kafka.Bootstrap)) { HasTls = false };
        await regions.StartAsync();
        await RefusedMoveAsync(regions);
        await MoveJobAsync(regions, job, "output", "topic", "move", "output", "--to", "us");
    }

    [Fact(Explicit = true)]
    public async Task Groups_continue_at_their_last_commit_in_a_region_that_still_has_their_former_members()
    {
        GroupProtocol[] protocols = [GroupProtocol.Classic, GroupProtocol.Consumer];
        await using var regions = TestFederation.OfSingleMachines("us", "eu");
        await regions.StartAsync();
        await CreateAsync(regions, "orders");
        using (var producer = new ProducerBuilder<Null, string>(new ProducerConfig { BootstrapServers = regions.Gateway("eu") }).Build())
        {
            var cancel = TestContext.Current.CancellationToken;
            await Task.WhenAll(Enumerable.Range(0, 120).Select(i => producer.ProduceAsync("orders", new() { Value = $"{i}" }, cancel)));
        }

        await Replicas.FollowAsync(regions.Gateway("eu"), regions.Gateway("us"), "orders", partitions: 1, () => regions.Output);
        var former = Array.ConvertAll(protocols, protocol => ConsumeTo(regions.Gateway("eu"), protocol, 10));
        await regions["eu"].KillAsync();
        Array.ForEach(former, static member => member.Dispose());
        await regions.FedAsync("us", "failover", "--no-clients", "--region", "eu", "--accept-loss", "--accept-duplicates");
        foreach (var protocol in protocols)
        {
            using var member = ConsumeTo(regions.Gateway("us"), protocol, 110);
            member.Close();
        }

        // The drain is refused until eu has compared its log with that of us.
        await regions["eu"].StartAsync();
        await Wait.UntilAsync(async () => (await FedAsync(regions, "region", "drain", "--no-clients", "us")).ExitCode == 0, () => regions.Output);
        foreach (var protocol in protocols)
        {
            using var back = Consumer(regions.Gateway("eu"), protocol);
            back.Assign(new TopicPartitionOffset("orders", 0, Offset.Stored));
            Assert.Equal("110", back.Consume(Wait.Limit).Message.Value);
        }
    }

    private static async Task RefusedMoveAsync(TestFederation regions)
    {
        await CreateAsync(regions, "slow");
        var config = new ProducerConfig { BootstrapServers = regions.Gateway("eu"), TransactionalId = "sink" };
        using var producer = new ProducerBuilder<Null, string>(config).SetLogHandler(static (_, _) => { }).Build();
        producer.InitTransactions(Wait.Limit);
        producer.BeginTransaction();
        await producer.ProduceAsync("slow", new() { Value = "flushed" }, TestContext.Current.CancellationToken);

        var refused = await FedAsync(regions, "topic", "move", "slow", "--to", "us", "--max-pause", "1500ms", "--accept-wait");
        Assert.NotEqual(0, refused.ExitCode);
        Assert.Contains("the transaction of sink stays open", refused.Errors, StringComparison.Ordinal);
        producer.CommitTransaction(Wait.Limit);
        Assert.Equal(["flushed"], Read(regions.Gateway("us"), "slow", 1));
    }

    /// <summary>Moves a topic under a job that always has an open transaction.</summary>
    private static async Task MoveJobAsync(TestFederation regions, string[] job, string topic, params string[] move)
    {
        await CreateAsync(regions, topic);
        var running = Run.AsyncOk(job[0], [.. job[1..], regions.Gateway("eu"), topic]);
        Assert.Equal(["0"], Read(regions.Gateway("us"), topic, 1));
        await regions.FedAsync("us", move);
        var stored = int.Parse(await running, CultureInfo.InvariantCulture);
        Assert.Equal(Enumerable.Range(0, stored).Select(static i => $"{i}"), Read(regions.Gateway("us"), topic, stored));
    }

    private static Task<string> CreateAsync(TestFederation regions, string topic) =>
        regions.FedAsync("us", "topic", "create", topic, "--partitions", "1", "--home", "eu", "--mirror", "us");

    private static Task<Run.Ended> FedAsync(TestFederation regions, params string[] arguments) =>
        Run.AsyncToEnd("dotnet", [Run.Fed, .. arguments, "--url", regions.Url("us")], Run.Limit);

    private static List<string> Read(string gateway, string topic, int count)
    {
        using var consumer = Consumer(gateway, GroupProtocol.Classic);
        consumer.Assign(new TopicPartitionOffset(topic, 0, Offset.Beginning));
        var records = Enumerable.Range(0, count).Select(_ => consumer.Consume(Wait.Limit)).TakeWhile(static record => record is not null);
        return [.. records.Select(static record => record.Message.Value)];
    }

    /// <summary>A member that has committed an offset.</summary>
    private static IConsumer<Null, string> ConsumeTo(string gateway, GroupProtocol protocol, int offset)
    {
        var consumer = Consumer(gateway, protocol);
        consumer.Subscribe("orders");
        consumer.Commit(Enumerable.Range(0, offset).Select(_ => consumer.Consume(Wait.Limit)).First(record => record.Offset == offset - 1));
        return consumer;
    }

    private static IConsumer<Null, string> Consumer(string gateway, GroupProtocol protocol) => new ConsumerBuilder<Null, string>(
        new ConsumerConfig
        {
            BootstrapServers = gateway, GroupId = $"{protocol}", GroupProtocol = protocol, EnableAutoCommit = false,
            AutoOffsetReset = AutoOffsetReset.Earliest, IsolationLevel = IsolationLevel.ReadCommitted,
        }).SetLogHandler(static (_, _) => { }).Build();
}

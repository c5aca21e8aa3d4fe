using System.Net.Http.Json;
using System.Text;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Federation.Core.Homes;
using Federation.Core.TenantMoves;
using Tests.Unit.SeveralClusters;

namespace Tests.Unit.TenantMoves;

/// <summary>Moves between two clusters of Federation's brokers, in this process.</summary>
public sealed class RunningMoveTests(RunningClusters regions) : IClassFixture<RunningClusters>
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(1);

    [Fact]
    public async Task A_tenant_moves_with_its_topics_groups_transactions_and_schemas_while_its_clients_stay_connected()
    {
        var config = await regions.NewTenantAsync("acme", "eu,us");
        await regions.OutputAsync("topic create home --tenant acme --home eu --mirror us --partitions 1");
        await regions.OutputAsync("topic create mirror --tenant acme --home us --mirror eu --partitions 1");
        await regions.OutputAsync("bundle create app --tenant acme --prefix app- --topic home --home eu --mirror us");
        using var admin = new AdminClientBuilder(config).SetLogHandler(static (_, _) => { }).Build();
        await admin.CreateTopicsAsync([new() { Name = "local", NumPartitions = 1, Configs = new() { ["retention.ms"] = "86400001" } }]);
        ConfigResource[] resources = [new() { Type = ResourceType.Topic, Name = "local" }, new() { Type = ResourceType.Group, Name = "billing" }];
        await admin.IncrementalAlterConfigsAsync(new() { [resources[1]] = [new() { Name = "consumer.session.timeout.ms", Value = "50000", IncrementalOperation = AlterConfigOpType.Set }] });
        using var producer = Producer(new(config.ToDictionary()) { EnableIdempotence = true });
        using var transactional = Producer(new(config.ToDictionary()) { TransactionalId = "payments" });
        var member = new ConsumerConfig(config.ToDictionary()) { GroupId = "billing", AutoOffsetReset = AutoOffsetReset.Earliest, EnableAutoCommit = false, HeartbeatIntervalMs = 100 };
        using var consumer = new ConsumerBuilder<Null, string>(member).SetLogHandler(static (_, _) => { }).Build();
        string[] topics = ["home", "local", "mirror"];
        consumer.Subscribe(topics);
        await Task.Run(() => transactional.InitTransactions(Limit));
        async Task RoundAsync(int round, params long[] offsets)
        {
            await Task.WhenAll(topics.Select(topic => producer.ProduceAsync(topic, new() { Value = $"{round}" })));
            await Task.Run(() => Commit(transactional, "local", $"{round}"));
            var read = await Task.Run(() => Enumerable.Range(0, 4).Select(_ => consumer.Consume(Limit)).OrderBy(static one => one.Topic, StringComparer.Ordinal).ToList());
            Assert.Equal(offsets.Select(offset => (offset, $"{round}")), read.Select(static one => (one.Offset.Value, one.Message.Value)));
        }

        await RoundAsync(1, 0, 0, 1, 0);
        consumer.Commit();
        var firstId = await RegisterAsync(config, "first", "string");
        await regions.RefusesAsync("tenant move acme --to-cluster eu", "is already on cluster eu");
        await regions.RefusesAsync("tenant move acme --cancel", "is not moving");
        Assert.Contains("acme eu eu eu-2 planned", await regions.OutputAsync("tenant move acme --to-cluster eu-2 --dry-run"), StringComparison.Ordinal);
        Assert.Empty(await regions.TopicsAsync("eu-2", "acme"));

        // The member has to poll in order to join again.
        var moving = regions.OutputAsync("tenant move acme --to-cluster eu-2 --watch 0s --commit-wait 60s --max-pause 60s");
        while (!moving.IsCompleted)
        {
            Assert.Null(await Task.Run(() => consumer.Consume(TimeSpan.FromMilliseconds(50))));
        }

        Assert.Contains("acme eu eu eu-2 done", await moving, StringComparison.Ordinal);
        await RoundAsync(2, 1, 3, 4, 1);
        Assert.Equal(firstId + 1, await RegisterAsync(config, "second", "long"));
        Assert.Equal("86400001", (await admin.DescribeConfigsAsync([resources[0]]))[0].Entries["retention.ms"].Value);
        Assert.Equal("50000", (await admin.DescribeConfigsAsync([resources[1]]))[0].Entries["consumer.session.timeout.ms"].Value);
        await Wait.UntilAsync(async () => await regions.TopicsAsync("eu", "acme") is []);
        await regions.OutputAsync("bundle move app --tenant acme --to us");
    }

    [Fact]
    public async Task A_move_names_the_transactions_that_it_has_aborted()
    {
        var config = await regions.NewTenantAsync("stuck", "eu");
        using var producer = Producer(new(config.ToDictionary()) { TransactionalId = "job" });
        await Task.Run(() => producer.InitTransactions(Limit));
        producer.BeginTransaction();
        await producer.ProduceAsync("events", new() { Value = "open" });
        var moved = await regions.FedAsync("tenant move stuck --to-cluster eu-2 --watch 0s --abort-transactions");
        Assert.Contains("aborted the open transactions of job\n", moved.Errors, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("automatic", true)]
    [InlineData("explicit", false)]
    public async Task After_a_move_topics_are_created_as_on_the_former_cluster(string tenant, bool isAutomatic)
    {
        var config = await regions.NewTenantAsync(tenant, "eu");
        static TopicTrial Keeping(string time) => new("", default, null, 1, new Dictionary<string, string> { ["retention.ms"] = time });
        var former = new TopicCreation("eu", isAutomatic, Partitions: 4).WithDefaults(Keeping("-3600000"), Keeping("604800000"));
        var options = new TenantMoveOptions(0, 60_000, 0) { NewTopics = former };
        const ClusterKind Ours = ClusterKind.Federation;
        await regions.ExecuteAsync(new FederationCommand.BeginTenantMove(tenant, "eu-2", Ours, Ours, options));
        await Wait.UntilAsync(async () =>
            (await regions.FedAsync($"tenant moves {tenant}")).Output.Contains("done", StringComparison.Ordinal));
        config.AllowAutoCreateTopics = true;
        using var admin = new AdminClientBuilder(config).SetLogHandler(static (_, _) => { }).Build();
        int PartitionsOf(string topic) => admin.GetMetadata(topic, Limit).Topics[0].Partitions.Count;

        _ = await Task.Run(() => PartitionsOf("used"));
        await admin.CreateTopicsAsync([new() { Name = "created" }]);
        Assert.Equal((4, isAutomatic ? 4 : 0), await Task.Run(() => (PartitionsOf("created"), PartitionsOf("used"))));
        var described = await admin.DescribeConfigsAsync([new() { Type = ResourceType.Topic, Name = isAutomatic ? "used" : "created" }]);
        Assert.Equal("-1", described[0].Entries["retention.ms"].Value);
    }

    [Fact]
    public async Task A_client_that_bypasses_the_gateways_keeps_the_tenant_from_switching_and_a_cancellation_deletes_the_copies()
    {
        await regions.NewTenantAsync("direct", "us-2");
        using var producer = Producer(new() { BootstrapServers = regions.Broker("us-2"), EnableIdempotence = true });
        var message = new Message<Null, string> { Value = "direct" };
        await producer.ProduceAsync("direct.events", message);
        await regions.OutputAsync("tenant move direct --to-cluster us --no-wait --watch 120s");
        await Wait.UntilAsync(async () => (await regions.FedAsync("tenant moves direct")).Errors.Contains("a client writes to direct.events on us-2 directly", StringComparison.Ordinal));
        Assert.Contains("direct.events", await regions.TopicsAsync("us", "direct"));
        await regions.RefusesAsync("tenant delete direct --yes", "is moving to cluster us");

        Assert.Contains("direct us us-2 us cancelled", await regions.OutputAsync("tenant move direct --cancel"), StringComparison.Ordinal);
        Assert.Empty(await regions.TopicsAsync("us", "direct"));
        Assert.Equal(1, (await producer.ProduceAsync("direct.events", message)).Offset);

        await producer.ProduceAsync("direct.events", message);
        await regions.OutputAsync("tenant delete direct --yes");
        await regions.NewTenantAsync("drained", "us-2");
        await regions.OutputAsync("cluster drain us-2 --move --watch 0s");
        Assert.Contains("drained us us-2 us done", await regions.OutputAsync("tenant moves"), StringComparison.Ordinal);
    }

    private static IProducer<Null, string> Producer(ProducerConfig config) => new ProducerBuilder<Null, string>(config).SetLogHandler(static (_, _) => { }).Build();

    /// <summary>As applications do: a transaction that has to be aborted is tried again.</summary>
    private static void Commit(IProducer<Null, string> producer, string topic, string value, bool mayAbort = true)
    {
        try
        {
            producer.BeginTransaction();
            producer.Produce(topic, new() { Value = value });
            producer.CommitTransaction(Limit);
        }
        catch (KafkaTxnRequiresAbortException) when (mayAbort)
        {
            producer.AbortTransaction(Limit);
            Commit(producer, topic, value, mayAbort: false);
        }
    }

    private async Task<int> RegisterAsync(ClientConfig config, string subject, string type)
    {
        var answer = "";
        await Wait.UntilAsync(async () =>
        {
            using var register = new HttpRequestMessage(HttpMethod.Post, $"{regions.Url}/registry/subjects/{subject}/versions")
            {
                Content = JsonContent.Create(new { schema = $"\"{type}\"" }),
                Headers = { Authorization = new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{config.SaslUsername}:{config.SaslPassword}"))) },
            };
            using var registered = await regions.Http.SendAsync(register);
            answer = await registered.Content.ReadAsStringAsync();
            return registered.IsSuccessStatusCode;
        });
        return (int)System.Text.Json.Nodes.JsonNode.Parse(answer)!["id"]!;
    }
}

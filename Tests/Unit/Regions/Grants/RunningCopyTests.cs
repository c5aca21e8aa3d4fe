using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Federation.Control.Groups;
using Federation.Core.Homes;
using Protocol.Transport.Clusters;
using Tests.Unit.SeveralClusters;

namespace Tests.Unit.Grants;

/// <summary>Copies of shared topics in this process. The tests look at the brokers themselves.</summary>
public sealed class RunningCopyTests(RunningClusters regions) : IClassFixture<RunningClusters>
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(1);

    [Fact]
    public async Task A_copy_follows_its_topic_and_a_new_topic_with_the_name_inherits_nothing()
    {
        const string Topic = "farm.orders";
        var owner = await ShareAsync("farm", "mill");
        Commit("eu", "farm.own", Topic, 2);
        using var admin = new AdminClientBuilder(owner).Build();
        using var copy = new AdminClientBuilder(new ClientConfig { BootstrapServers = regions.Broker("eu-2") }).Build();
        await admin.DeleteRecordsAsync([new("orders", 0, 2)]);
        await regions.OutputAsync("topic alter orders --tenant farm --config retention.ms=86400001");
        await regions.OutputAsync("topic alter orders --tenant farm --partitions 2");
        await regions.OutputAsync("topic move orders --tenant farm --to us");
        await WriteAsync(owner, partition: 1);
        await UntilAsync("eu-2", Topic, 0, 3, partition: 1);
        await UntilAsync("us-2", Topic, 2, 3);
        var settings = await copy.DescribeConfigsAsync([new() { Type = ResourceType.Topic, Name = Topic }]);
        Assert.Equal("86400001", settings[0].Entries["retention.ms"].Value);
        Assert.Equal(Offset.Unset, Committed("eu-2", "farm.own", Topic));
        Commit("eu-2", "mill.app", Topic, 3);

        await regions.ExecuteAsync(new FederationCommand.RevokeTopic("farm", "orders", "mill"));
        await regions.OutputAsync("topic delete orders --tenant farm --yes");
        await AttachAsync("farm", "mill");
        await UntilAsync("eu-2", Topic, 0, 0);
        Assert.Equal(Offset.Unset, Committed("eu-2", "mill.app", Topic));

        await regions.ExecuteAsync(new FederationCommand.DetachTopic("mill", "input"));
        await Wait.UntilAsync(async () => await regions.TopicsAsync("eu-2", "farm") is []);
        Assert.Contains(Topic, await regions.TopicsAsync("eu", "farm"));
    }

    [Fact]
    public async Task The_readers_offsets_survive_the_moves_of_both_tenants()
    {
        const string Topic = "shop.orders";
        var (owner, reader, end) = (await ShareAsync("shop", "bank"), "eu-2", 3);
        Commit(reader, "bank.app", Topic, end);
        await StartOffsetAsync(reader, "bank.queue", Topic, set: 2);

        // A cancelled move has used the copy, and leaves it there.
        await regions.OutputAsync("topic create other --tenant shop --home eu");
        await regions.OutputAsync("tenant move shop --to-cluster eu-2 --no-wait --watch 120s");
        await Wait.UntilAsync(async () =>
            (await regions.FedAsync("tenant moves shop")).Output.Contains("holding", StringComparison.Ordinal));
        await regions.OutputAsync("tenant move shop --cancel");
        Assert.Equal([Topic], await regions.TopicsAsync("eu-2", "shop"));

        foreach (var (tenant, to) in new[] { ("shop", "eu-2"), ("shop", "eu"), ("shop", "eu-2"), ("bank", "eu"), ("bank", "eu-2") })
        {
            await regions.OutputAsync($"tenant move {tenant} --to-cluster {to} --watch 0s --max-pause 60s").WaitAsync(Limit);
            await Wait.UntilAsync(async () => (await regions.TopicsAsync(to == "eu" ? "eu-2" : "eu", tenant)).All(static t => t == Topic));
            reader = tenant == "bank" ? to : reader;
            Assert.Equal(end, Committed(reader, "bank.app", Topic).Value);
            Assert.Equal(2, await StartOffsetAsync(reader, "bank.queue", Topic));
            await WriteAsync(owner);
            await UntilAsync(reader, Topic, 0, end += 3);
            Commit(reader, "bank.app", Topic, end);
        }

        await Wait.UntilAsync(async () => await regions.TopicsAsync("eu", "shop") is []);
    }

    private static async Task WriteAsync(ClientConfig owner, int partition = 0)
    {
        var config = new ProducerConfig(owner.ToDictionary()) { EnableIdempotence = true };
        using var producer = new ProducerBuilder<Null, string>(config).SetLogHandler(static (_, _) => { }).Build();
        var target = new TopicPartition("orders", partition);
        await Task.WhenAll(Enumerable.Range(0, 3).Select(_ => producer.ProduceAsync(target, new() { Value = "order" })));
    }

    private async Task<ClientConfig> ShareAsync(string owner, string reader)
    {
        var configs = await Task.WhenAll(regions.NewTenantAsync(owner, "eu,us"), regions.NewTenantAsync(reader, "eu-2,us-2"));
        await AttachAsync(owner, reader);
        await WriteAsync(configs[0]);
        await UntilAsync("eu-2", $"{owner}.orders", 0, 3);
        return configs[0];
    }

    private async Task AttachAsync(string owner, string reader)
    {
        await regions.OutputAsync($"topic create orders --tenant {owner} --home eu --mirror us --partitions 1");
        await regions.ExecuteAsync(new FederationCommand.GrantTopic(owner, "orders", reader));
        await regions.ExecuteAsync(new FederationCommand.AttachTopic(reader, owner, "orders", "input"));
    }

    private IConsumer<Null, string> Consumer(string cluster, string group) => new ConsumerBuilder<Null, string>(
        new ConsumerConfig { BootstrapServers = regions.Broker(cluster), GroupId = group }).SetLogHandler(static (_, _) => { }).Build();

    private void Commit(string cluster, string group, string topic, long offset)
    {
        using var consumer = Consumer(cluster, group);
        consumer.Commit([new TopicPartitionOffset(topic, 0, offset)]);
    }

    private Offset Committed(string cluster, string group, string topic)
    {
        using var consumer = Consumer(cluster, group);
        return consumer.Committed([new(topic, 0)], Limit)[0].Offset;
    }

    private async Task<long> StartOffsetAsync(string cluster, string group, string topic, long? set = null)
    {
        var broker = Federation.Core.Clusters.BootstrapAddress.Parse(regions.Broker(cluster))!;
        await using var client = new ClusterClient(new ClusterAddress([broker]), "tests");
        var calls = new GroupCoordinatorCalls(client, broker, group);
        await Wait.UntilAsync(async () =>
            set is null || await calls.SetOffsetsAsync(isShare: true, [new(new(topic, 0), set.Value)], CancellationToken.None) == default);
        var (groups, _) = await ClusterGroups.ReadAsync(client, [broker], name => name == group, CancellationToken.None);
        return Assert.Single(groups).Offsets[new(topic, 0)].Offset;
    }

    private Task UntilAsync(string cluster, string topic, long start, long end, int partition = 0) => Wait.UntilAsync(() => Task.Run(() =>
    {
        using var consumer = Consumer(cluster, "none");
        try
        {
            var log = consumer.QueryWatermarkOffsets(new(topic, partition), TimeSpan.FromSeconds(1));
            return (log.Low.Value, log.High.Value) == (start, end);
        }
        catch (KafkaException)
        {
            return false;
        }
    }));
}

using System.Net.Http.Json;
using Confluent.Kafka;
using Protocol.Contracts.Control;

namespace Tests.Unit.GroupOperations;

/// <summary>The lag of real consumers whose committed offsets alone would give a wrong picture.</summary>
[Collection(nameof(RunningRegions))]
public sealed class TrueLagTests(RunningRegions running)
{
    [Fact]
    public async Task Records_in_a_partition_without_a_commit_are_lag()
    {
        await running.CreateAsync("uneven", 500, "--partitions 3");
        using var consumer = running.Consumer("uneven");
        consumer.Commit([new TopicPartitionOffset("uneven", 1, 0)]);
        var lag = await LagAsync("uneven");
        Assert.Equal((500, "stopped", 0), (lag.LagRecords, lag.Status, lag.DeletedRecords));
        Assert.Equal(500, (await LagAsync("uneven", "&topic=uneven")).LagRecords);
        var rows = await running.RowsAsync("group describe uneven");
        Assert.Contains(rows, static row => row.StartsWith("uneven 0 eu - 500 500 ", StringComparison.Ordinal));

        await running.RowsAsync("group reset uneven --shift-by 7");
        Assert.Equal(500, (await LagAsync("uneven")).LagRecords);
    }

    [Theory]
    [InlineData(GroupProtocol.Classic)]
    [InlineData(GroupProtocol.Consumer)]
    public async Task A_topic_that_the_members_no_longer_read_is_not_in_the_total(GroupProtocol protocol)
    {
        var group = $"changed-{(int)protocol}";
        await running.CreateAsync($"{group}-v1", 10);
        await running.CreateAsync($"{group}-v2", 1);
        await running.CommitAsync(group, $"{group}-v1", 4);
        using var consumer = running.Consumer(group, protocol: protocol);
        consumer.Subscribe($"{group}-v2");
        consumer.Commit(await RunningRegions.NextAsync(consumer));
        var (total, former) = (await LagAsync(group), await LagAsync(group, $"&topic={group}-v1"));
        Assert.Equal((0, "ok", 6, "stopped"), (total.LagRecords, total.Status, former.LagRecords, former.Status));
    }

    [Fact]
    public async Task The_open_transaction_behind_which_a_group_waits_is_named()
    {
        await running.CreateAsync("behind", 1);
        var config = new ProducerConfig { BootstrapServers = running.Gateway(), TransactionalId = "slow-import" };
        using var producer = new ProducerBuilder<Null, string>(config).Build();
        producer.InitTransactions(TimeSpan.FromMinutes(1));
        producer.BeginTransaction();
        await producer.ProduceAsync("behind", new() { Value = "open" }, TestContext.Current.CancellationToken);
        using var consumer = running.Consumer("behind");
        consumer.Subscribe("behind");
        consumer.Commit(await RunningRegions.NextAsync(consumer));
        Assert.Contains("transaction 'slow-import'", (await running.FedAsync("group describe behind")).Errors, StringComparison.Ordinal);
        producer.AbortTransaction();
    }

    [Fact]
    public async Task Clean_restarts_of_a_consumer_that_begins_at_the_end_are_no_crash_loop()
    {
        await running.CreateAsync("restarted", 10);
        for (var i = 0; i < 4; i++)
        {
            var config = new ConsumerConfig { BootstrapServers = running.Gateway(), GroupId = "restarted", EnablePartitionEof = true };
            using var consumer = new ConsumerBuilder<string, string>(config).Build();
            consumer.Subscribe("restarted");
            Assert.True((await RunningRegions.NextAsync(consumer)).IsPartitionEOF);
            Assert.DoesNotContain("crash loop", (await running.FedAsync("group describe restarted")).Errors, StringComparison.Ordinal);
            consumer.Close();
        }
    }

    private async Task<LagResource> LagAsync(string group, string query = "") => (await running.Http.GetFromJsonAsync(
        $"{running.Url()}/v1/groups/{group}/lag?region=eu{query}", GroupJson.Default.LagResource, CancellationToken.None))!;
}

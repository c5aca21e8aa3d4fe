using System.Text.Json.Nodes;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Federation.Core.Homes;
using Protocol.Wire.Records;
using Tests.Unit.SeveralClusters;

namespace Tests.Unit.Copies;

/// <summary>Copies of topics and the settings of groups, with two regions of two clusters in this process.</summary>
public sealed class RunningCopiesTests(RunningClusters regions) : IClassFixture<RunningClusters>
{
    private const string Move = "--watch 0s --max-pause 60s";
    private const string Limit = "share.delivery.count.limit";

    [Fact]
    public async Task Compacting_a_dead_letter_topic_gets_a_warning()
    {
        const string Warning = "keeps only the last dead letter of each key";
        var created = await regions.FedAsync($"topic create dlq.mail --home eu --config {DeadLetter.EnableSetting}=true");
        Assert.DoesNotContain(Warning, created.Errors, StringComparison.Ordinal);
        var altered = await regions.FedAsync("topic alter dlq.mail --config cleanup.policy=compact");
        Assert.Equal((0, 0), (created.Code, altered.Code));
        Assert.Contains(Warning, altered.Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_group_keeps_its_settings_on_another_cluster_and_in_another_region()
    {
        using var admin = Admin(await regions.NewTenantAsync("queue", "eu,us"));
        using var us = Admin(new() { BootstrapServers = regions.Broker("us") });
        await regions.OutputAsync("topic create jobs --tenant queue --home eu --mirror us --partitions 1");
        await regions.OutputAsync($"topic create dlq.jobs --tenant queue --home eu --config {DeadLetter.EnableSetting}=true");
        await SetAsync(admin, "workers", DeadLetter.TopicSetting, "dlq.jobs");
        await SetAsync(admin, "workers", Limit, "3");
        await admin.AlterConsumerGroupOffsetsAsync([new("workers", [new("jobs", 0, 0)])]);

        await regions.OutputAsync($"tenant move queue --to-cluster eu-2 {Move}");
        using var eu = Admin(new() { BootstrapServers = regions.Broker("eu-2") });
        Assert.Equal("queue.dlq.jobs", await GetAsync(eu, "queue.workers", DeadLetter.TopicSetting));

        await regions.RefusesAsync("topic move jobs --tenant queue --to us", "Give that topic a mirror in us");
        var plan = await regions.Http.GetStringAsync($"{regions.Url}/v1/moves/plan?region=eu");
        Assert.Contains("queue.dlq.jobs, which us has not accepted", plan, StringComparison.Ordinal);
        Assert.Equal("3", await GetAsync(us, "queue.workers", Limit));

        await regions.OutputAsync("topic alter dlq.jobs --tenant queue --mirror us");
        await regions.RefusesAsync("topic move dlq.jobs --tenant queue --to us", "is the dead-letter topic of group queue.workers");
        await regions.OutputAsync("topic move jobs --tenant queue --to us");
        await regions.OutputAsync("topic move dlq.jobs --tenant queue --to us");
        Assert.Equal("queue.dlq.jobs", await GetAsync(us, "queue.workers", DeadLetter.TopicSetting));

        await SetAsync(us, "queue.workers", Limit, "7");
        await Wait.UntilAsync(async () => await GetAsync(eu, "queue.workers", Limit) == "7");
    }

    [Fact]
    public async Task A_clean_up_keeps_what_the_new_cluster_has_lost_and_the_tenant_takes_it_over()
    {
        var config = await regions.NewTenantAsync("lost", "eu,us");
        await regions.OutputAsync("topic create orders --tenant lost --home eu --partitions 1");
        await WriteAsync(config, "orders");
        await regions.OutputAsync($"tenant move lost --to-cluster eu-2 --keep-old {Move}");
        await WriteAsync(config, "orders");
        await regions.RefusesAsync("tenant move lost --to-cluster eu --take-over", "eu-2 has all that eu has, and more");
        await DeleteAsync("eu-2", "lost.orders");

        await regions.RefusesAsync("tenant clean-up lost --cluster eu --accept-loss", "eu has records of lost.orders that eu-2");
        await regions.OutputAsync("tenant move lost --to-cluster eu --take-over");
        Assert.Equal(1, await WriteAsync(config, "orders"));
    }

    [Fact]
    public async Task A_clean_up_deletes_the_copy_of_a_topic_that_a_client_has_deleted()
    {
        var config = await regions.NewTenantAsync("tidy", "eu,us");
        await Task.WhenAll(WriteAsync(config, "kept"), WriteAsync(config, "deleted"));
        await regions.OutputAsync($"tenant move tidy --to-cluster eu-2 --keep-old {Move}");
        await DeleteAsync("eu-2", "tidy.deleted");
        await regions.OutputAsync("tenant clean-up tidy --cluster eu");
        Assert.Empty(await regions.TopicsAsync("eu", "tidy"));
    }

    /// <summary>As after the restore of a ledger from before the tenant's move.</summary>
    [Fact]
    public async Task Topics_on_a_cluster_that_the_ledger_does_not_name_are_reported_and_taken_over()
    {
        var config = await regions.NewTenantAsync("stray", "eu-2,us");
        await WriteAsync(config, "events");
        await regions.ExecuteAsync(new FederationCommand.PlaceTenant("stray", "eu"));
        const string Advice = "tenant move stray --to-cluster eu-2 --take-over";
        await Wait.UntilAsync(async () =>
            (await regions.Http.GetStringAsync($"{regions.Url}/v1/status")).Contains(Advice, StringComparison.Ordinal));
        await regions.OutputAsync(Advice);
        Assert.Equal(1, await WriteAsync(config, "events"));
    }

    /// <summary>The fenced source of a move is in the same state as a target whose disk is from the middle of one.</summary>
    [Fact]
    public async Task Local_topics_that_a_move_has_left_without_writes_are_reported_and_taken_over()
    {
        var config = await regions.NewTenantAsync("frozen", "eu,us");
        await WriteAsync(config, "events");
        await regions.OutputAsync($"tenant move frozen --to-cluster eu-2 --keep-old {Move}");
        await DeleteAsync("eu-2", "frozen.events");
        await regions.RefusesAsync("tenant clean-up frozen --cluster eu", "eu has records of frozen.events that eu-2");
        var moves = JsonNode.Parse(await regions.Http.GetStringAsync($"{regions.Url}/v1/tenant-moves?tenant=frozen"))!["moves"]!;
        await regions.ExecuteAsync(new FederationCommand.NoteOldCopyDeleted("frozen", new("eu"), (long)moves[0]!["number"]!));
        await regions.ExecuteAsync(new FederationCommand.PlaceTenant("frozen", "eu"));

        const string Advice = "tenant move frozen --to-cluster eu --take-over";
        async Task<bool> IsReportedAsync() => (await regions.Http.GetStringAsync($"{regions.Url}/v1/status"))
            .Contains("eu refuses writes to frozen.events", StringComparison.Ordinal);

        await Wait.UntilAsync(IsReportedAsync);
        await regions.OutputAsync(Advice);
        Assert.Equal(1, await WriteAsync(config, "events"));
        await Wait.UntilAsync(async () => !await IsReportedAsync());
    }

    private static IAdminClient Admin(ClientConfig config) => new AdminClientBuilder(config).SetLogHandler(static (_, _) => { }).Build();

    private static async Task SetAsync(IAdminClient admin, string group, string name, string value) =>
        await admin.IncrementalAlterConfigsAsync(new()
        {
            [new() { Type = ResourceType.Group, Name = group }] =
                [new() { Name = name, Value = value, IncrementalOperation = AlterConfigOpType.Set }],
        });

    private static async Task<string> GetAsync(IAdminClient admin, string group, string name) =>
        (await admin.DescribeConfigsAsync([new() { Type = ResourceType.Group, Name = group }]))[0].Entries[name].Value;

    private static async Task<long> WriteAsync(ClientConfig config, string topic)
    {
        using var producer = new ProducerBuilder<Null, string>(config).SetLogHandler(static (_, _) => { }).Build();
        return (await producer.ProduceAsync(new TopicPartition(topic, 0), new() { Value = "record" })).Offset;
    }

    private async Task DeleteAsync(string cluster, string topic)
    {
        using var admin = Admin(new() { BootstrapServers = regions.Broker(cluster) });
        await admin.DeleteTopicsAsync([topic]);
    }
}

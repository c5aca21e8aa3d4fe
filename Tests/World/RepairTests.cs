using System.Text.Json;
using Confluent.Kafka;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>A home lacks records that its mirrors have, or the control ledger is older than the clusters. No acknowledged record is lost.</summary>
public sealed class RepairTests
{
    private const string Topic = "orders";
    private readonly List<string> _acknowledged = [];

    [Fact(Explicit = true)]
    public async Task A_new_home_gets_the_records_that_only_a_restarted_mirror_has()
    {
        await using var regions = TestFederation.OfSingleMachines("us", "eu", "ap");
        await regions.StartAsync();
        await regions.UntilAllVoteAsync();
        await regions.FedAsync("eu", "topic", "create", Topic, "--home", "eu", "--mirror", "us,ap", "--config", "rpo.max=0");
        await WriteAsync(regions, "eu", count: 10, mirror: "us");
        await regions["us"].KillAsync();
        await WriteAsync(regions, "eu", count: 20, mirror: "ap");
        await Task.WhenAll(regions["eu"].KillAsync(), regions["ap"].KillAsync());
        await Task.WhenAll(regions["us"].StartAsync(), regions["ap"].StartAsync());

        // As with an old disk, a consumer has read more than us has now. It waits for its record, and only an offset beyond the topic's end is an error.
        using var ahead = ConsumerAt(regions, "us", offset: 20);
        using var invalid = ConsumerAt(regions, "us", offset: 1000);
        Assert.Equal(10, Replicas.ReadAll(regions.Gateway("us"), Topic, partitions: 1, atLeast: 10).Count);
        await regions.FedAsync("us", "failover", "--no-clients", "--region", "eu", "--to", "us", "--accept-loss");
        Assert.Equal("20", ahead.Consume(Wait.Limit)?.Message.Value);
        Assert.Equal(ErrorCode.Local_AutoOffsetReset, Assert.Throws<ConsumeException>(() => invalid.Consume(Wait.Limit)).Error.Code);
        await WriteAsync(regions, "us", count: 1, mirror: "ap");
        AssertComplete(regions, "us", "ap");
    }

    [Fact]
    public async Task A_home_with_an_old_or_an_empty_disk_copies_its_records_back_before_it_accepts_writes()
    {
        await using var regions = TestFederation.OfSingleMachines("us", "eu");
        var home = regions["eu"][1];
        await regions.StartAsync();
        await regions.FedAsync("us", "topic", "create", Topic, "--home", "eu", "--mirror", "us");
        await WriteAsync(regions, "eu", count: 10, mirror: "us");
        await home.KillAsync();
        var yesterday = home.SaveDisk();
        await home.StartAsync();
        await WriteAsync(regions, "eu", count: 20, mirror: "us");

        foreach (var damage in new Action[] { () => home.RestoreDisk(yesterday), home.Wipe })
        {
            await home.KillAsync();
            damage();
            await home.StartAsync();
            await WriteAsync(regions, "eu", count: 1, mirror: "us");
            AssertComplete(regions, "eu", "us");
        }

        // No region knows whether eu had acknowledged more records than its mirror has.
        var status = "";
        await Wait.UntilAsync(
            async () => (status = await regions.FedAsync("us", "status")).Contains($"fed moves close {Topic} --region eu", StringComparison.Ordinal),
            () => $"{status}\n{regions.Output}");
        using var closed = JsonDocument.Parse(await regions.FedAsync("us", "moves", "close", Topic, "--region", "eu", "-o", "json"));
        Assert.Equal(["closed"], closed.RootElement.GetProperty("moves").EnumerateArray().Select(static move => move.GetProperty("loss").GetString()));
    }

    [Fact(Explicit = true)]
    public async Task A_ledger_from_a_backup_follows_a_move_and_adopts_a_topic_that_was_created_again()
    {
        await using var regions = TestFederation.OfSingleMachines("us", "eu");
        var (keeper, follower) = (regions["us"][1], regions["eu"][1]);
        var backup = $"{keeper.ConfigFile}.backup";
        await regions.StartAsync();
        await regions.FedAsync("us", "topic", "create", Topic, "--home", "us", "--mirror", "eu");
        await WriteAsync(regions, "us", count: 10, mirror: "eu");
        await regions.FedAsync("us", "topic", "create", "again", "--home", "us", "--mirror", "eu");
        await ControlAsync(keeper, "backup", "--out", backup);
        await regions.FedAsync("us", "topic", "delete", "again", "--yes");
        await regions.FedAsync("us", "topic", "create", "again", "--home", "eu", "--mirror", "us");
        await ProduceAsync(regions, "us", "again", ["before"]);
        await regions.FedAsync("us", "topic", "move", Topic, "--to", "eu");
        await WriteAsync(regions, "eu", count: 10, mirror: "us");

        await Task.WhenAll(keeper.KillAsync(), follower.KillAsync());
        await ControlAsync(keeper, "recover", "--from", backup);
        Directory.Delete(Path.Combine(follower.DataFolder, "control"), recursive: true);
        await regions.StartAsync();
        await WriteAsync(regions, "us", count: 1, mirror: "eu");
        await Replicas.FollowAsync(regions.Gateway("eu"), regions.Gateway("us"), Topic, partitions: 1, () => regions.Output);
        AssertComplete(regions, "eu", "us");

        var status = "";
        await Wait.UntilAsync(
            async () => (status = await regions.FedAsync("us", "status")).Contains("`fed topic create again --adopt`", StringComparison.Ordinal), () => $"{status}\n{regions.Output}");
        await regions.FedAsync("us", "topic", "create", "again", "--adopt", "--home", "eu", "--mirror", "us");
        await ProduceAsync(regions, "us", "again", ["after"]);
        Assert.Equal(["before", "after"], Replicas.ReadAll(regions.Gateway("us"), "again", partitions: 1, atLeast: 2).Select(static record => record.Value));
    }

    private static Task<string> ControlAsync(Machine machine, params string[] arguments) =>
        Run.AsyncOk("dotnet", [Path.Combine(AppContext.BaseDirectory, "Federation.Standalone.dll"), "control", .. arguments, "--config", machine.ConfigFile]);

    /// <summary>It fetches in the background from now on, and fails instead of resetting its position.</summary>
    private static IConsumer<Ignore, string> ConsumerAt(TestFederation regions, string region, long offset)
    {
        var config = new ConsumerConfig { BootstrapServers = regions.Gateway(region), GroupId = $"at-{offset}", EnableAutoCommit = false, AutoOffsetReset = AutoOffsetReset.Error };
        var consumer = new ConsumerBuilder<Ignore, string>(config).SetLogHandler((_, _) => { }).SetErrorHandler((_, _) => { }).Build();
        consumer.Assign(new TopicPartitionOffset(Topic, 0, offset));
        return consumer;
    }

    private static async Task ProduceAsync(TestFederation regions, string region, string topic, string[] values)
    {
        var config = new ProducerConfig { BootstrapServers = regions.Gateway(region), EnableIdempotence = true, MessageTimeoutMs = 120_000 };
        using var producer = new ProducerBuilder<Null, string>(config).SetLogHandler((_, _) => { }).SetErrorHandler((_, _) => { }).Build();
        try
        {
            foreach (var value in values)
            {
                await producer.ProduceAsync(topic, new() { Value = value }, TestContext.Current.CancellationToken);
            }
        }
        catch (KafkaException e)
        {
            Assert.Fail($"{region} does not accept a record of {topic}: {e.Message}\n{regions.Output}");
        }
    }

    /// <summary>Writes records through a region's gateway, and waits until another region has what that region has.</summary>
    private async Task WriteAsync(TestFederation regions, string region, int count, string mirror)
    {
        string[] values = [.. Enumerable.Range(_acknowledged.Count, count).Select(static i => $"{i}")];
        await ProduceAsync(regions, region, Topic, values);
        _acknowledged.AddRange(values);
        await Replicas.FollowAsync(regions.Gateway(region), regions.Gateway(mirror), Topic, partitions: 1, () => regions.Output);
    }

    private void AssertComplete(TestFederation regions, params string[] names) =>
        Assert.All(names, region => Assert.Equal(_acknowledged, Replicas.ReadAll(regions.Gateway(region), Topic, partitions: 1).Select(static record => record.Value)));
}

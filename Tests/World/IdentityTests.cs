using System.Text.Json;
using Confluent.Kafka;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>Ids do not repeat when a region loses its disk or its last records, and readers notice which records are gone.</summary>
public sealed class IdentityTests
{
    [Fact(Explicit = true)]
    public async Task A_producer_in_a_region_with_a_new_disk_is_not_taken_for_an_earlier_one()
    {
        await using var regions = TestFederation.OfSingleMachines("eu", "us");
        await regions.StartAsync();
        await regions.FedAsync("eu", "topic", "create", "orders", "--partitions", "1", "--home", "eu", "--mirror", "us");
        await WriteAsync(regions, "us", Values("before", 3));
        await regions["us"].KillAsync();
        regions["us"][1].Wipe();
        await regions["us"].StartAsync();
        await WriteAsync(regions, "us", Values("after", 3));
        Assert.Equal(Values("before", 3).Concat(Values("after", 3)), Replicas.ReadAll(regions.Gateway("eu"), "orders", 1).Select(static record => record.Value));
    }

    [Fact(Explicit = true)]
    public async Task After_a_failover_no_schema_id_repeats_and_the_readers_in_the_old_home_continue_with_the_new_records()
    {
        await using var regions = TestFederation.OfSingleMachines("us", "eu");
        await regions.StartAsync();
        using var inEu = new RegistryCalls(new Uri($"http://{regions["eu"][1].Address(ListenerKind.Registry)}"));
        using var inUs = new RegistryCalls(new Uri($"http://{regions["us"][1].Address(ListenerKind.Registry)}"));
        await regions.FedAsync("us", "topic", "create", "orders", "--partitions", "1", "--home", "eu", "--mirror", "us");
        await inUs.RegisterAsync("kept", new { schema = "\"int\"" });
        await regions.FedAsync("us", "topic", "move", "_schemas", "--to", "eu");
        await WriteAsync(regions, "eu", Values("kept", 3));
        Replicas.ReadAll(regions.Gateway("us"), "orders", 1, atLeast: 3);

        // Only eu gets these records and this schema.
        await regions["us"].KillAsync();
        await WriteAsync(regions, "eu", Values("lost", 5));
        var (lost, _) = await inEu.RegisterAsync("lost", new { schema = "\"long\"" });
        var config = new ConsumerConfig
        {
            BootstrapServers = regions.Gateway("eu"), GroupId = "reader", EnableAutoCommit = false, AutoOffsetReset = AutoOffsetReset.Latest, ReconnectBackoffMaxMs = 200,
        };
        using var consumer = new ConsumerBuilder<Ignore, string>(config).SetLogHandler((_, _) => { }).SetErrorHandler((_, _) => { }).Build();
        consumer.Assign(new TopicPartitionOffset("orders", 0, Offset.Beginning));
        Assert.Equal(Values("kept", 3).Concat(Values("lost", 5)), Read(consumer, until: "lost 4"));

        // The registry writes a snapshot when it stops.
        await regions["eu"][1].StopAsync();
        await regions["us"].StartAsync();
        await regions.FedAsync("us", "failover", "--no-clients", "--region", "eu", "--accept-loss");
        await WriteAsync(regions, "us", Values("new", 10));
        var (id, _) = await inUs.RegisterAsync("new", new { schema = "\"string\"" });
        Assert.NotEqual(lost, id);

        await regions["eu"].StartAsync();
        var subjects = "";
        await Wait.UntilAsync(async () => (subjects = await inEu.GetAsync("/subjects")) == """200 ["kept","new"]""", () => $"{subjects}\n{regions.Output}");
        await WriteAsync(regions, "us", ["last"]);
        Assert.Equal(Values("new", 10).Append("last"), Read(consumer, until: "last"));

        // What `fed status` advises for the fork of the schemas brings the lost id back.
        var status = "";
        await Wait.UntilAsync(async () => (status = await regions.FedAsync("us", "status")).Contains("`fed moves discard _schemas", StringComparison.Ordinal), () => status);
        var fork = status.Split("`fed moves discard ")[1].Split('`')[0];
        var kept = Replicas.ReadAll(regions.Gateway("eu"), fork, 1, atLeast: 1).Select(static record => JsonElement.Parse(record.Value ?? "{}"))
            .First(static value => value.TryGetProperty("schema", out _));
        await inUs.OkAsync("PUT", "/mode/restored", new { mode = "IMPORT" });
        await inUs.RegisterAsync("restored", new { schema = kept.GetProperty("schema").GetString(), id = kept.GetProperty("id").GetInt32(), version = 1 });
        Assert.Contains("long", (await inUs.OkAsync("GET", $"/schemas/ids/{lost}"))!.Value.GetProperty("schema").GetString(), StringComparison.Ordinal);
    }

    private static IEnumerable<string> Values(string name, int count) => Enumerable.Range(0, count).Select(i => $"{name} {i}");

    /// <summary>Writes with a new idempotent producer, one batch for each value.</summary>
    private static async Task WriteAsync(TestFederation regions, string region, IEnumerable<string> values)
    {
        var config = new ProducerConfig { BootstrapServers = regions.Gateway(region), EnableIdempotence = true, LingerMs = 0 };
        using var producer = new ProducerBuilder<Null, string>(config).SetLogHandler((_, _) => { }).SetErrorHandler((_, _) => { }).Build();
        foreach (var value in values)
        {
            await producer.ProduceAsync("orders", new() { Value = value }, TestContext.Current.CancellationToken);
        }
    }

    private static List<string> Read(IConsumer<Ignore, string> consumer, string until)
    {
        var values = new List<string>();
        while (!values.Contains(until))
        {
            var record = consumer.Consume(Wait.Limit);
            Assert.True(record is not null, $"the consumer has read only [{string.Join(", ", values)}]");
            values.Add(record.Message.Value);
        }

        return values;
    }
}

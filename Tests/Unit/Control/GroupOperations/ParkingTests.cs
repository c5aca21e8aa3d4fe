using System.Text;
using Confluent.Kafka;

namespace Tests.Unit.GroupOperations;

/// <summary>`fed group park` and `fed dlq` in two regions.</summary>
[Collection(nameof(RunningRegions))]
public sealed class ParkingTests(RunningRegions regions)
{
    [Theory]
    [InlineData(GroupProtocol.Classic)]
    [InlineData(GroupProtocol.Consumer)]
    public async Task A_record_is_parked_once_while_members_run_in_the_mirrors_region_and_is_replayed_as_it_was(GroupProtocol protocol)
    {
        var (topic, group) = ($"poisoned-{protocol}", $"stuck-{protocol}");
        await regions.CreateAsync(topic, 6);
        await regions.CreateAsync($"dlq.{topic}", 0);
        await regions.CommitAsync(group, topic, 3);
        using var consumer = regions.Consumer(group, "us", protocol);
        consumer.Subscribe(topic);
        Assert.Equal(3, (await RunningRegions.NextAsync(consumer)).Offset.Value);
        await RunningRegions.NextAsync(consumer);
        await RunningRegions.NextAsync(consumer);

        // The member keeps polling, so it joins again as soon as it is removed. It starts at the group's offset then.
        var next = RunningRegions.NextAsync(consumer);
        var run = await regions.FedAsync($"group park {group} {topic}:0:3");
        Assert.Equal(new(0, $"RECORD\tDEAD LETTER\tSTATE\n{topic}:0:3\tdlq.{topic}:0:0\tparked\n", $"{group} continues at {topic}:0:4 in us.\n"), run);
        Assert.Equal(4, (await next).Offset.Value);
        Assert.Equal("eu 4, us 4", await regions.OffsetsAsync(group));
        Assert.Equal([$"{topic}:0:3 dlq.{topic}:0:0 parked before"], await regions.RowsAsync($"group park {group} {topic}:0:3"));
        await regions.RefusesAsync($"group park {group} {topic}:0:1", 5, "is past");

        Assert.Matches($@"^0:0 \S+Z {topic}:0:3 {group} kip-1191 Parked by an operator\.$", Assert.Single(await regions.RowsAsync($"dlq list dlq.{topic}")));
        Assert.Contains($"demo dlq.{topic} eu 1", await regions.RowsAsync("dlq list"));
        Assert.Subset((await regions.RowsAsync($"dlq show dlq.{topic} 0:0")).ToHashSet(), new HashSet<string> { "key k3", "value v3", $"header __dlq.errors.group {group}" });

        Assert.Equal([$"0:0 {topic} 0 -"], await regions.RowsAsync($"dlq replay dlq.{topic} 0:0 --dry-run"));
        Assert.Equal([$"0:0 {topic} 0 6"], await regions.RowsAsync($"dlq replay dlq.{topic} 0:0"));
        await RunningRegions.NextAsync(consumer);
        var again = (await RunningRegions.NextAsync(consumer)).Message;
        Assert.Equal(("k3", "v3"), (again.Key, again.Value));
        Assert.Equal(["trace \u0003", $"__dlq.replayed.from dlq.{topic}:0:0"], again.Headers.Select(static header => $"{header.Key} {Encoding.UTF8.GetString(header.GetValueBytes())}"));
    }

    [Fact]
    public async Task Records_before_the_parked_one_need_a_decision()
    {
        await regions.CreateAsync("batched", 10);
        await regions.CreateAsync("batched-dlq", 0);
        await regions.CommitAsync("batcher", "batched", 1);
        await regions.RefusesAsync("group park batcher batched:0:3 --dlq batched-dlq", 5, "would also pass the offsets 1 to 2");
        Assert.Empty(await regions.RowsAsync("dlq list batched-dlq"));

        Assert.Equal(
            ["batched:0:1 batched-dlq:0:0 parked", "batched:0:2 batched-dlq:0:1 parked", "batched:0:3 batched-dlq:0:2 parked"],
            await regions.RowsAsync("group park batcher batched:0:3 --dlq batched-dlq --earlier park"));
        var skipped = await regions.FedAsync("group park batcher batched:0:7 --dlq batched-dlq --earlier skip");
        Assert.Contains("The offsets 4 to 6 were skipped without dead letters.", skipped.Errors, StringComparison.Ordinal);
        Assert.Equal("eu 8, us 8", await regions.OffsetsAsync("batcher"));

        // As after a command that was interrupted between the dead letter and the commit; and two operators repeat it at once.
        await regions.RowsAsync("group reset batcher --to-offset 7");
        await Task.WhenAll(regions.RowsAsync("group park batcher batched:0:7 --dlq batched-dlq"), regions.RowsAsync("group park batcher batched:0:7 --dlq batched-dlq"));
        await Wait.UntilAsync(async () => await regions.OffsetsAsync("batcher") == "eu 8, us 8");
        Assert.Equal(["batched:0:1", "batched:0:2", "batched:0:3", "batched:0:7"], (await regions.RowsAsync("dlq list batched-dlq")).Select(static row => row.Split(' ')[2]));
        Assert.Contains("continue with --from 0:3", (await regions.FedAsync("dlq list batched-dlq --limit 2 --from 0:1")).Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_group_does_not_move_unless_its_dead_letter_is_stored()
    {
        await regions.CreateAsync("kept", 3);
        await regions.CommitAsync("keeper", "kept", 1);
        await regions.RowsAsync("tenant create globex");
        await regions.RowsAsync("topic create dlq.kept --home eu --tenant globex");
        await regions.RowsAsync("topic create tiny --home eu --config max.message.bytes=100");
        await regions.RowsAsync("topic create keyed --home eu --config cleanup.policy=compact");
        (string Arguments, int Code, string Message)[] refused =
        [
            ("kept:0:1", 3, "Create it with `fed topic create dlq.kept --home eu`"),
            ("kept:0:1 --dlq globex.dlq.kept", 3, "It must belong to the group's tenant"),
            ("kept:0:1 --dlq globex/dlq.kept", 2, "topics of other tenants cannot be used"),
            ("kept:0:1 --dlq tiny", 5, "too large for topic tiny"),
            ("kept:0:1 --dlq keyed", 5, "is compacted"),
            ("kept:0:1 --dlq kept", 2, "another one than the record's"),
            ("kept:0:1 --dlq _schemas", 2, "the log of the schema registry"),
            ("kept:0:3 --dlq tiny", 3, "the partition has the offsets 0 to 2"),
            ("kept:1:0 --dlq tiny", 3, "has no partition 1"),
            ("keyed:0:0 --dlq tiny", 3, "does not read topic keyed"),
            ("kept:0:1-2", 2, "is not one record"),
        ];
        foreach (var (arguments, code, message) in refused)
        {
            await regions.RefusesAsync($"group park keeper {arguments}", code, message);
        }

        Assert.Equal("eu 1, us 1", await regions.OffsetsAsync("keeper"));
    }

    [Fact]
    public async Task Dead_letters_of_other_tools_are_replayed_and_one_that_cannot_be_stops_the_command_before_it_writes()
    {
        static Message<string, string> Letter(string? value, params (string Name, byte[] Value)[] headers) =>
            new() { Value = value!, Headers = [.. headers.Select(static header => new Header(header.Name, header.Value))] };
        static (string, byte[]) Text(string name, string value) => (name, Encoding.UTF8.GetBytes(value));
        await regions.CreateAsync("source", 1, "--partitions 2");
        await regions.CreateAsync("source-dlt", 0);
        await regions.WriteAsync(
            "source-dlt",
            Letter("plain\u001b[2J"),
            Letter("spring", Text("kafka_dlt-original-topic", "source"), ("kafka_dlt-original-partition", [0, 0, 0, 1]), Text("kafka_dlt-exception-message", "bad\u001b[2J")),
            Letter("connect", Text("__connect.errors.topic", "source"), Text("__connect.errors.partition", "0"), Text("__connect.errors.connector.name", "sink")),
            Letter(null, Text("__dlq.errors.topic", "source"), Text("__dlq.errors.partition", "0"), Text("__dlq.errors.offset", "0"), Text("__dlq.errors.delivery.count", "5")));
        Assert.DoesNotContain('\u001b', string.Concat([.. await regions.RowsAsync("dlq list source-dlt"), .. await regions.RowsAsync("dlq show source-dlt 0:0")]));
        Assert.StartsWith("0:2 ", Assert.Single(await regions.RowsAsync("dlq list source-dlt --group connect-sink")), StringComparison.Ordinal);
        await regions.RefusesAsync("dlq replay source-dlt 0:1 0:0", 2, "do not say where it comes from");
        await regions.RefusesAsync("dlq replay source-dlt 0:1 0:4", 3, "there is no record source-dlt:0:4");
        await regions.RefusesAsync("dlq replay source-dlt 0:1 --to source-dlt", 2, "their own topic");
        await regions.RefusesAsync("dlq replay source-dlt", 2, "or use --all");
        Assert.Equal(["0:1 source 1 0", "0:2 source 0 1", "0:3 source 0 2"], await regions.RowsAsync("dlq replay source-dlt --all --from 0:1"));

        // The last one had no copy of its record.
        Assert.Contains("value v0", await regions.RowsAsync("dlq show source 0:2"));
    }

    [Fact]
    public async Task Headers_cannot_send_a_record_to_a_topic_that_the_operator_has_not_named()
    {
        await regions.CreateAsync("salaries", 0);
        await regions.CreateAsync("dlq.salaries-test", 0);
        Headers forged = [new Header("__dlq.errors.topic", "salaries"u8.ToArray())];
        await regions.WriteAsync("dlq.salaries-test", new Message<string, string> { Value = "a raise", Headers = forged });
        await regions.RefusesAsync("dlq replay dlq.salaries-test --all", 5, "--origin salaries");
        await regions.RefusesAsync("dlq replay dlq.salaries-test --all --origin other", 5, "--origin salaries");
        Assert.Equal(["0:0 salaries 0 0"], await regions.RowsAsync("dlq replay dlq.salaries-test --all --origin other --origin salaries"));
    }

    [Theory]
    [InlineData("unknown")]
    [InlineData("elsewhere")]
    public async Task The_key_chooses_the_partition_unless_a_record_returns_to_its_own(string origin)
    {
        await regions.CreateAsync($"{origin}-dlq", 0);
        await regions.CreateAsync($"{origin}-wide", 0, "--partitions 6");
        Headers headers = origin == "unknown" ? []
            : [new Header("__connect.errors.topic", "other"u8.ToArray()), new Header("__connect.errors.partition", "0"u8.ToArray())];
        var letters = Enumerable.Range(0, 12)
            .Select(n => new Message<string, string> { Key = $"k{n}", Value = "v", Headers = headers }).ToArray();
        await regions.WriteAsync($"{origin}-dlq", letters);
        Assert.Equal(
            letters.Select(static letter => $"{Protocol.Wire.Records.KeyPartitioner.PartitionOf(Encoding.UTF8.GetBytes(letter.Key), 6)}"),
            (await regions.RowsAsync($"dlq replay {origin}-dlq --all --to {origin}-wide")).Select(static row => row.Split(' ')[2]));
    }

    [Fact]
    public async Task A_replay_that_fails_says_how_far_it_came()
    {
        await regions.CreateAsync("many-dlq", 150);
        await regions.WriteAsync("many-dlq", new() { Value = new('x', 2000) }, new() { Value = "last" });
        await regions.RowsAsync("topic create narrow --home us --partitions 1 --config max.message.bytes=1000");
        await regions.RefusesAsync("dlq replay many-dlq --all --to narrow", 1, "150 of 152 dead letters were replayed; after a timeout, some more may be. Continue with --from 0:150");
        Assert.Equal(["0:151 narrow 0 150"], await regions.RowsAsync("dlq replay many-dlq --all --to narrow --from 0:151"));
    }
}

using System.Diagnostics;
using System.Text.Json;
using Confluent.Kafka;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>Consumer groups that stop in one region and continue in another one.</summary>
public sealed partial class MovesTests
{
    [Fact]
    public async Task A_group_continues_in_the_other_region_where_it_stopped()
    {
        var regions = world.ForTest();
        const string topic = "followed";
        await CreateAsync(regions, topic);
        WriteNumbers(regions.Gateway(Europe), topic, Partitions, 300);

        var read = new List<string>();
        foreach (var (region, other, count) in new[] { (Europe, America, 120), (America, Europe, 100), (Europe, America, 80) })
        {
            var before = read.Count;
            read.AddRange(ReadInGroup(regions.Gateway(region), topic, count));
            Assert.Equal(before + count, read.Count);
            await UntilCommittedAsync(regions.Gateway(other), topic, "wandering", read.Count);
        }

        Assert.Equal(300, read.Distinct().Count());
    }

    /// <summary>A consumer moves while records are written.</summary>
    [Theory]
    [InlineData("java", Explicit = true)]
    [InlineData("kafkajs")]
    public async Task The_first_record_in_the_other_region_is_the_one_after_the_last_committed_record(string client)
    {
        const int count = 300;
        var regions = world.ForTest();
        var topic = $"travelled-{client}";
        var group = $"travellers-{client}";
        await CreateAsync(regions, topic);
        await using var writer = new DotNetWriter("Confluent.Kafka", regions.Gateway(Europe), topic, Partitions, id: 1);
        var next = new long[Partitions];
        var took = new List<TimeSpan>();
        foreach (var (region, other) in new[] { (Europe, America), (America, Europe), (Europe, America) })
        {
            var printed = await ConsumeAsync(client, regions.Gateway(region), topic, group, count);
            foreach (var line in printed.Split('\n').Where(static line => line.Contains("\"records_consumed\"", StringComparison.Ordinal)))
            {
                using var poll = JsonDocument.Parse(line);
                foreach (var read in poll.RootElement.GetProperty("partitions").EnumerateArray())
                {
                    var partition = read.GetProperty("partition").GetInt32();
                    Assert.Equal(next[partition], read.GetProperty("minOffset").GetInt64());
                    next[partition] = read.GetProperty("maxOffset").GetInt64() + 1;
                }
            }

            Assert.Equal(count * (took.Count + 1), next.Sum());
            var ended = Stopwatch.GetTimestamp();
            await UntilCommittedAsync(regions.Gateway(other), topic, group, next.Sum());
            took.Add(Stopwatch.GetElapsedTime(ended));
        }

        await writer.StopAsync();
        TestContext.Current.TestOutputHelper?.WriteLine($"the other region had the committed offsets after {Durations.Describe(took)}");
    }

    [Fact]
    public async Task Groups_are_shown_with_their_positions_in_each_region_and_marked_when_they_are_active_in_both()
    {
        var regions = world.ForTest();
        const string topic = "shown";
        await regions.FedAsync(Europe, "topic", "create", topic, "--partitions", "1", "--home", Europe, "--mirror", America);
        WriteNumbers(regions.Gateway(Europe), topic, partitions: 1, 100);

        // In the mirror's region, the lag of a consumer group is counted from the end of the mirror. So the mirror needs all records first.
        await Replicas.FollowAsync(regions.Gateway(Europe), regions.Gateway(America), topic, partitions: 1, regions.Logs);
        using var inEurope = NewConsumer(regions.Gateway(Europe), "watchers");
        using var inAmerica = NewConsumer(regions.Gateway(America), "watchers");
        foreach (var (consumer, count) in new[] { (inEurope, 30), (inAmerica, 70) })
        {
            consumer.Subscribe(topic);
            for (var i = 0; i < count; i++)
            {
                Assert.NotNull(consumer.Consume(Wait.Limit));
            }
        }

        // Commit only after both have read. Otherwise the second consumer would start at the offset that the first one has committed.
        inEurope.Commit();
        inAmerica.Commit();

        var answer = JsonDocument.Parse(await regions.FedAsync(Europe, "group", "describe", "watchers", "-o", "json")).RootElement;
        var group = answer.GetProperty("groups")[0];
        Assert.True(group.GetProperty("isActiveInSeveralRegions").GetBoolean());
        var active = group.GetProperty("regions").EnumerateArray().Where(static r => r.GetProperty("members").GetInt32() > 0);
        var shown = active.ToDictionary(static r => r.GetProperty("region").GetString()!, static r => (
            r.GetProperty("members").GetInt32(), r.GetProperty("positions")[0].GetProperty("offset").GetInt64(), r.GetProperty("lag").GetInt64()));
        Assert.Equal((1, 30L, 70L), shown[Europe]);
        Assert.Equal((1, 70L, 30L), shown[America]);
        Assert.Contains("watchers", await regions.FedAsync(Europe, "group", "list"), StringComparison.Ordinal);
        inEurope.Close();
        inAmerica.Close();
    }

    /// <summary>Reads records as the only member of a group, and commits them. Returns what the client prints, in the form of kafka-verifiable-consumer.sh.</summary>
    private static Task<string> ConsumeAsync(string client, string bootstrap, string topic, string group, int count)
    {
        if (client == "kafkajs")
        {
            return Run.AsyncOk(KafkaClients.NodeWithKafkajs(), [Path.Combine(ScriptClient.Folder, "kafkajs_group.mjs"), bootstrap, topic, group, $"{count}"]);
        }

        RealParts.Program("java");
        return Run.AsyncOk(
            RealParts.SharedFile("peers/kafka/bin/kafka-verifiable-consumer.sh"),
            ["--bootstrap-server", bootstrap, "--topic", topic, "--group-id", group, "--max-messages", $"{count}"]);
    }

    /// <summary>Writes the numbers from 0 on, in turn to each partition.</summary>
    private static void WriteNumbers(string bootstrap, string topic, int partitions, int count)
    {
        using var producer = new ProducerBuilder<Null, string>(new ProducerConfig { BootstrapServers = bootstrap, EnableIdempotence = true }).Build();
        for (var i = 0; i < count; i++)
        {
            producer.Produce(new TopicPartition(topic, i % partitions), new Message<Null, string> { Value = $"{i}" });
        }

        Assert.Equal(0, producer.Flush(Wait.Limit));
    }

    private static List<string> ReadInGroup(string bootstrap, string topic, int count)
    {
        using var consumer = NewConsumer(bootstrap, "wandering");
        consumer.Subscribe(topic);
        var records = new List<string>();
        while (records.Count < count && consumer.Consume(Wait.Limit) is { } record)
        {
            records.Add(record.Message.Value);
        }

        consumer.Commit();
        consumer.Close();
        return records;
    }

    /// <summary>Waits until a region has the committed offsets of a group.</summary>
    /// <param name="sum">The sum over all partitions.</param>
    private static async Task UntilCommittedAsync(string bootstrap, string topic, string group, long sum)
    {
        using var consumer = NewConsumer(bootstrap, group);
        var partitions = Enumerable.Range(0, Partitions).Select(p => new TopicPartition(topic, p)).ToList();
        var last = 0L;
        await Wait.UntilClientSeesAsync(
            () => (last = consumer.Committed(partitions, TimeSpan.FromSeconds(30)).Sum(static o => Math.Max(0, o.Offset.Value))) == sum,
            () => $"{bootstrap} has committed offsets up to {last}, not {sum}");
    }
}

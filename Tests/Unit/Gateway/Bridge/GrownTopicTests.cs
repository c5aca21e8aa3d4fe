using Federation.Bridge;
using Federation.Bridge.Writing;
using Federation.Core.Routing;
using Kernel;

namespace Tests.Unit.Bridge;

/// <summary>Idempotency keys hold when a topic gets more partitions.</summary>
[Collection(nameof(BridgeWorld))]
public sealed class GrownTopicTests(BridgeWorld world)
{
    private const int Keys = 10;

    [Fact]
    public async Task Repeated_requests_get_their_first_offsets_in_all_regions_and_new_ones_use_the_new_partitions()
    {
        var topic = await world.TopicAsync(1, "--mirror", "us");
        var before = await WriteAsync(world.Eu, topic, "before");
        await world.FedAsync("topic", "alter", topic, "--partitions", "4");

        // The gateway in eu has seen one partition a moment ago.
        var after = await WriteAsync(world.Us, topic, "after");
        Assert.Contains(after, static answer => answer.Contains("\"partition\":3", StringComparison.Ordinal));
        foreach (var region in new[] { world.Eu, world.Us })
        {
            Assert.Equal(after, await WriteAsync(region, topic, "after"));
            Assert.Equal(before, await WriteAsync(region, topic, "before"));
        }

        var ends = await Task.WhenAll(Enumerable.Range(0, 4).Select(async partition =>
            (int)(await world.Eu.GetAsync($"topics/{topic}/partitions/{partition}/offsets")).Ok()["end_offset"]!));
        Assert.Equal(2 * Keys * 4, ends.Sum());
    }

    [Fact]
    public async Task A_key_is_refused_if_the_topic_has_more_partitions_than_it_can_name()
    {
        var refusal = await Assert.ThrowsAsync<ProblemException>(() => FirstAttempt.PartitionsAsync(
            null!, "wide", KeyedProducer.MaxPartitions + 1, new("app", "key", [0, 0, 0, 0]), static () => { }, CancellationToken.None));
        Assert.Equal(ProblemKind.Refused, refusal.Problem.Kind);
    }

    [Fact]
    public async Task A_key_is_refused_if_Apache_Kafka_would_forget_it_because_of_an_old_timestamp()
    {
        var topic = await world.TopicAsync(1);
        string? noted = null;
        await using var own = await OwnBridge.StartAsync(world.Port(19092), options => options with
        {
            IsHomeOnKafka = static (_, _) => true, FindsKeys = static () => true, NoteKey = (_, name) => noted = name,
        });
        Assert.Equal("400 40002 refused", (await PostAsync(hoursAgo: 24, ("Idempotency-Key", "old"))).Error);
        Assert.Equal(0, (int)(await PostAsync(hoursAgo: 22, ("Idempotency-Key", "recent"))).Ok()["offsets"]![0]!["offset"]!);
        (await PostAsync(hoursAgo: 24)).Ok();
        Assert.Equal(topic, noted);

        Task<Reply> PostAsync(int hoursAgo, params (string, string)[] headers)
        {
            var timestamp = DateTimeOffset.UtcNow.AddHours(-hoursAgo).ToUnixTimeMilliseconds();
            return own.Client.V2Async(topic, "json", $$"""{"records":[{"value":1,"timestamp":{{timestamp}}}]}""", headers);
        }
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(KeyedProducer.MaxPartitions)]
    public void The_last_sequence_of_any_batch_names_the_partitions(int partitions)
    {
        var keyed = new KeyedProducer("app", "key", [255, 255, 255, 255]);
        var first = keyed.SequenceWith(partitions);
        Assert.Equal((partitions, partitions), (keyed.PartitionsIn(first), keyed.PartitionsIn(first + Limits.MaxBridgeRecords - 1)));
        Assert.Null(keyed.PartitionsIn(-1));
    }

    /// <summary>For each key, one record without a record key, and then three with different ones. Returns their positions.</summary>
    private static async Task<List<string>> WriteAsync(Caller region, string topic, string name)
    {
        var answers = new List<string>();
        for (var key = 0; key < Keys; key++)
        {
            string[] bodies = ["""{"value":1}""", $$"""{"key":"a{{key}}"},{"key":"b{{key}}"},{"key":"c{{key}}"}"""];
            foreach (var (index, records) in bodies.Index())
            {
                var answer = await region.V2Async(
                    topic, "json", $$"""{"records":[{{records}}]}""", ("Idempotency-Key", $"{name}{key}/{index}"));
                answers.Add(answer.Ok()["offsets"]!.ToJsonString());
            }
        }

        return answers;
    }
}

using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>
/// The promise of a mirrored topic to unmodified clients: what a client writes through eu, every client reads through us at the same
/// partition and offset, with the same key, value, timestamp and headers. The records are every tenth one of two data sets, or with ALL_RECORDS=1 all of them.
/// </summary>
[Collection(nameof(TwoRegions))]
public sealed class ClientsTests(TwoRegions world)
{
    [Fact]
    public Task Confluent_dotnet() => SameInBothRegionsAsync("dotnet", new DotNetClient());

    [Fact]
    public Task Kcat() => SameInBothRegionsAsync("kcat", new KcatClient(RealParts.Program("kcat")));

    [Fact]
    public Task Python_confluent() => SameInBothRegionsAsync("pyconfluent", new ScriptClient(RealParts.PythonWith("confluent_kafka"), "confluent_client.py"));

    [Fact]
    public Task Python_kafka() => SameInBothRegionsAsync("pykafka", new ScriptClient(RealParts.PythonWith("kafka"), "kafka_python_client.py"));

    [Fact]
    public Task Kafkajs() => SameInBothRegionsAsync("kafkajs", KafkaClients.Find("kafkajs"));

    [Fact(Explicit = true)]
    public Task Confluent_javascript()
    {
        // Native: it is built where a compiler and librdkafka's sources are to be had, so it is never required.
        var module = Path.Combine(ScriptClient.Folder, "node_modules", "@confluentinc", "kafka-javascript", "build");
        if (!Directory.Exists(module))
        {
            Assert.Skip("@confluentinc/kafka-javascript has no build for this machine");
        }

        return SameInBothRegionsAsync("jsconfluent", new ScriptClient(RealParts.Program("node"), "kafkajs_client.mjs", new Dictionary<string, string> { ["KAFKA_JS"] = "confluent" }));
    }

    [Fact(Explicit = true)]
    public Task Java_console_tools()
    {
        RealParts.Program("java");
        return SameInBothRegionsAsync("java", new JavaConsoleClient(RealParts.SharedFile("peers/kafka/bin")));
    }

    private async Task SameInBothRegionsAsync(string name, IClientUnderTest client)
    {
        (string, IReadOnlyList<KeyedRecord>)[] sets = TestSettings.Number("ALL_RECORDS", 0) == 1
            ? [("flights", RealData.Flights()), ("zipcodes", RealData.ZipCodes())]
            : [("sample", [.. RealData.Flights().Concat(RealData.ZipCodes()).Where(static (_, i) => i % 10 == 0)])];
        foreach (var (set, records) in sets)
        {
            var topic = $"{set}-{name}";
            await world.Federation.FedAsync("topic", "create", topic, "--partitions", "6", "--home", "eu", "--mirror", "us");
            await client.ProduceAsync(world.Federation.Gateway("eu"), topic, records);
            var there = await client.ConsumeAsync(world.Federation.Gateway("us"), topic, records.Count);
            var here = await client.ConsumeAsync(world.Federation.Gateway("eu"), topic, records.Count);
            Assert.Equal(here, there);
            Assert.Equal(
                records.Select(r => (Base64(r.Key), Base64(r.Value))).Order(),
                there.Select(r => (r.Key, r.Value)).Order());
            Assert.All(there, r => Assert.StartsWith("client=", r.Headers, StringComparison.Ordinal));
            AssertDense(there);
        }
    }

    private static void AssertDense(List<ReadRecord> records)
    {
        foreach (var partition in records.GroupBy(r => r.Partition))
        {
            Assert.Equal(Enumerable.Range(0, partition.Count()).Select(i => (long)i), partition.Select(r => r.Offset));
        }
    }

    private static string Base64(string text) => Convert.ToBase64String(System.Text.Encoding.UTF8.GetBytes(text));
}

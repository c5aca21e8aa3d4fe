using System.Globalization;
using Confluent.Kafka;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>
/// Applications write and read while one of a region's two gateways is killed. They see no error, and every record is stored once and in order. GATEWAY_SECONDS
/// sets how long each application runs (default 10); there is a kill for every ten seconds, and two if there is time.
/// </summary>
public sealed class GatewaysTests(TwoGateways region, ITestOutputHelper output) : IClassFixture<TwoGateways>
{
    private const int Partitions = 3;
    private const int PerSecond = 200;
    private static readonly int Seconds = TestSettings.Number("GATEWAY_SECONDS", 10);
    private readonly int _records = PerSecond * Seconds;

    [Fact]
    public async Task Confluent_dotnet()
    {
        await region.CreateTopicAsync("dotnet", Partitions);
        await using var load = new CheckedLoad(region.Bootstrap, "dotnet", Partitions, PerSecond);
        var writing = Wait.UntilAsync(
            () => Task.FromResult(load.Acknowledged >= _records), TimeSpan.FromMinutes(10), () => $"only {load.Acknowledged} records were acknowledged:\n{region.Output}");
        await KillWhileAsync("dotnet", writing);
        await load.CheckAsync();

        // These are the exceptions that an application gets. Lost connections are not among them: librdkafka reports those to the error handler, and connects again.
        output.WriteLine($"{load.ConsumerErrors.Count} errors of the consumer{string.Concat(load.ConsumerErrors.Distinct().Select(static error => $"\n{error}"))}");
        Assert.Empty(load.ConsumerErrors);
    }

    [Fact(Explicit = true)]
    public async Task Java()
    {
        RealParts.Program("java");
        var bin = RealParts.SharedFile("peers/kafka/bin");
        await region.CreateTopicAsync("java", Partitions);
        var writing = Run.AsyncOk(
            Path.Combine(bin, "kafka-verifiable-producer.sh"),
            [
                "--bootstrap-server", region.Bootstrap, "--topic", "java", "--acks", "-1", "--max-messages", $"{_records}", "--throughput", $"{PerSecond}",
                "--command-config", Path.Combine(ScriptClient.Folder, "java_writer.properties"),
            ]);
        var reading = Run.AsyncOk(
            Path.Combine(bin, "kafka-console-consumer.sh"),
            ["--bootstrap-server", region.Bootstrap, "--topic", "java", "--group", "java-readers", "--from-beginning", "--max-messages", $"{_records}", "--timeout-ms", "300000"]);
        await KillWhileAsync("java", Task.WhenAll(writing, reading));
        var written = await writing;
        Assert.DoesNotContain("producer_send_error", written, StringComparison.Ordinal);
        Assert.Equal(_records, written.Split('\n').Count(static line => line.Contains("producer_send_success", StringComparison.Ordinal)));
        Assert.Equal(_records, (await reading).Split('\n').Where(static line => int.TryParse(line, out _)).Distinct().Count());
        CheckLog("java");
    }

    [Fact(Explicit = true)]
    public async Task Kafkajs()
    {
        var node = KafkaClients.NodeWithKafkajs();
        await region.CreateTopicAsync("kafkajs", Partitions);
        await KillWhileAsync("kafkajs", Run.AsyncOk(node, [Path.Combine(ScriptClient.Folder, "kafkajs_load.mjs"), region.Bootstrap, "kafkajs", $"{_records}", $"{PerSecond}"]));
        CheckLog("kafkajs");
    }

    /// <summary>Kills the gateways in turn while the application writes to a topic. Returns when the application has ended.</summary>
    private async Task KillWhileAsync(string topic, Task application)
    {
        var kills = 0;
        while (kills < Math.Max(2, Seconds / 10) && await WritesAsync(topic, application))
        {
            await region.KillAndRestartAsync(kills++ % 2);
        }

        await application;
        output.WriteLine($"{_records} records, {kills} kills");
        Assert.True(kills > 0, "the application ended before a gateway was killed");
    }

    /// <summary>Waits until the application has written another record. Returns false if it has ended instead.</summary>
    private async Task<bool> WritesAsync(string topic, Task application)
    {
        using var client = new ConsumerBuilder<Ignore, Ignore>(new ConsumerConfig(CheckedLoad.Client(region.Bootstrap)) { GroupId = "observer" })
            .SetLogHandler(static (_, _) => { }).SetErrorHandler(static (_, _) => { }).Build();
        long? before = null;
        await Wait.UntilClientSeesAsync(
            () =>
            {
                if (application.IsCompleted)
                {
                    return true;
                }

                var count = Enumerable.Range(0, Partitions).Sum(partition => client.QueryWatermarkOffsets(new(topic, partition), TimeSpan.FromSeconds(30)).High.Value);
                before ??= count;
                return count > before;
            },
            () => $"the application writes nothing more to {topic}:\n{region.Output}");
        return !application.IsCompleted;
    }

    /// <summary>Every number from 0 on must be in the topic once, and each partition must have its numbers in order.</summary>
    private void CheckLog(string topic)
    {
        var read = Replicas.ReadAll(region.Bootstrap, topic, Partitions).ToLookup(static record => record.Partition, static record => int.Parse(record.Value, CultureInfo.InvariantCulture));
        Assert.All(read, static numbers => Assert.Equal(numbers.Order(), numbers));
        Assert.Equal(Enumerable.Range(0, _records), read.SelectMany(static numbers => numbers).Order());
    }
}

using System.Formats.Tar;
using System.IO.Compression;
using System.Security.Cryptography;
using System.Text.Json;
using Broker.Node;
using Confluent.Kafka;
using Protocol.Transport;
using Protocol.Wire.Messages;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>A broker with the data folder of an older release forms a cluster with two new brokers. Its partitions are replicated to them, and then it is killed.</summary>
public sealed class GrowthTests
{
    private const string Tenant = "demo.";
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(3);

    /// <summary>The log of the schema registry, in the form of the stored data's list, which has only the logs of applications' topics.</summary>
    private const string SchemaLog = """{"what": "log", "region": "eu", "topic": "_schemas", "partition": 0, "low": 0, "high": 9}""";

    /// <summary>The topic that each consumer group of the stored data has read. The script that wrote the data determines it.</summary>
    private static readonly Dictionary<string, string> TopicOfGroup = new() { ["g-one"] = "plain", ["g-two"] = "orders", ["g-local"] = "local-keep" };

    [Fact]
    public async Task A_stored_broker_grows_to_three_and_its_records_and_positions_outlive_it()
    {
        var stored = RealParts.SharedFile("data/stored/a166259");
        var old = Directory.CreateTempSubdirectory("stored-");
        try
        {
            await using (var archive = new GZipStream(File.OpenRead(Path.Combine(stored, "stopped.tar.gz")), CompressionMode.Decompress))
            {
                await TarFile.ExtractToDirectoryAsync(archive, old.FullName, overwriteFiles: false);
            }

            // The offsets were committed long ago, and would expire with the default retention.
            string[] keep = ["--set", "offsets.retention.minutes=50000000"];
            var folder = Path.Combine(old.FullName, "eu");
            await using var trio = new BrokerTrio(BrokerNode.ClusterIdOf(folder)!, keep);
            Directory.Move(folder, trio.FolderOf(1));
            string[] expected = [.. await File.ReadAllLinesAsync(Path.Combine(stored, "expected.jsonl")), SchemaLog];
            List<string> before;
            await using (var alone = new BrokerProcess(trio.FolderOf(1), keep))
            {
                await alone.StartAsync();
                await CheckPositionsAsync(alone.Bootstrap, expected);
                before = await ReadAllAsync(alone.Bootstrap, expected);
            }

            await trio.StartAsync();

            // The new brokers may not know all topics yet, and a client may remember for minutes that a topic is unknown.
            foreach (var topic in Lines(expected, "log").Where(IsInEu).Select(static line => Tenant + line.GetProperty("topic").GetString()).Distinct())
            {
                await trio.UntilAsync(topic, 3, static _ => true);
            }

            Assert.Equal(before, await ReadAllAsync(trio.Bootstrap, expected));
            await CheckPositionsAsync(trio.Bootstrap, expected);

            var topics = await ReplicateAsync(trio);
            await trio[1].KillAsync();
            foreach (var topic in topics)
            {
                await trio.UntilAsync(topic, 2, static partition => partition.LeaderId > 1);
            }

            Assert.Equal(before, await ReadAllAsync(trio.Bootstrap, expected));
            await CheckPositionsAsync(trio.Bootstrap, expected);
        }
        finally
        {
            old.Delete(recursive: true);
        }
    }

    /// <summary>Gives every partition a replica on each broker, and waits until all replicas are in sync. Returns the names of all topics.</summary>
    private static async Task<List<string>> ReplicateAsync(BrokerTrio trio)
    {
        // The new brokers may not know all topics yet.
        await using var old = await FrameClient.ConnectAsync("127.0.0.1", trio[1].Port, "test");
        using var metadata = await old.CallAsync<MetadataRequest, MetadataResponse>(new() { Topics = null }, 12);
        var topics = metadata.Message.Topics;
        await using var client = await FrameClient.ConnectAsync("127.0.0.1", trio[2].Port, "test");
        using var reply = await client.CallAsync<AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse>(
            new()
            {
                TimeoutMs = 30_000,
                Topics = [.. topics.Select(t => new AlterPartitionReassignmentsRequest.ReassignableTopic
                {
                    Name = t.Name!,
                    Partitions = [.. t.Partitions.Select(p => new AlterPartitionReassignmentsRequest.ReassignableTopic.ReassignablePartition
                    {
                        PartitionIndex = p.PartitionIndex, Replicas = [1, 2, 3],
                    })],
                })],
            },
            0);
        Assert.Equal(0, reply.Message.ErrorCode);
        Assert.All(reply.Message.Responses.SelectMany(t => t.Partitions), p => Assert.Equal(0, p.ErrorCode));
        List<string> names = [.. topics.Select(static t => t.Name!)];
        foreach (var name in names)
        {
            await trio.UntilAsync(name, 3, static partition => partition.ReplicaNodes.Count == 3 && partition.IsrNodes.Count == 3);
        }

        return names;
    }

    private static async Task CheckPositionsAsync(string bootstrap, IEnumerable<string> expected)
    {
        var groups = Lines(expected, "group").ToList();
        Assert.Equal(TopicOfGroup.Count, groups.Count);
        foreach (var line in groups)
        {
            var group = line.GetProperty("group").GetString()!;
            var at = line.GetProperty("at").EnumerateArray().Select(offset => offset.GetInt64()).ToList();
            using var consumer = new ConsumerBuilder<Ignore, Ignore>(new ConsumerConfig { BootstrapServers = bootstrap, GroupId = Tenant + group }).Build();
            var partitions = Enumerable.Range(0, at.Count).Select(p => new TopicPartition(Tenant + TopicOfGroup[group], p));

            // The group has no coordinator for a moment after its broker was killed.
            List<TopicPartitionOffset> positions = [];
            await Wait.UntilClientSeesAsync(
                () => (positions = consumer.Committed(partitions, TimeSpan.FromSeconds(30))).Count > 0, Limit, () => $"{bootstrap} has no coordinator for group {group}");
            Assert.Equal(at, positions.Select(static p => p.Offset.Value));
        }
    }

    /// <summary>Reads every partition up to the old release's log end. Returns a line for each partition, with a digest of its records.</summary>
    private static async Task<List<string>> ReadAllAsync(string bootstrap, IEnumerable<string> expected)
    {
        var config = new ConsumerConfig { BootstrapServers = bootstrap, GroupId = "reader", EnableAutoCommit = false, FetchWaitMaxMs = 10 };
        using var consumer = new ConsumerBuilder<byte[], byte[]>(config).SetLogHandler((_, _) => { }).SetErrorHandler((_, _) => { }).Build();
        var read = new List<string>();
        foreach (var line in Lines(expected, "log").Where(IsInEu))
        {
            var partition = new TopicPartition(Tenant + line.GetProperty("topic").GetString(), line.GetProperty("partition").GetInt32());
            var (low, high) = (line.GetProperty("low").GetInt64(), line.GetProperty("high").GetInt64());

            // A new leader answers with an error until it knows the high watermark.
            (long, long) ends = default;
            await Wait.UntilClientSeesAsync(
                () =>
                {
                    var watermarks = consumer.QueryWatermarkOffsets(partition, TimeSpan.FromSeconds(30));
                    ends = (watermarks.Low.Value, watermarks.High.Value);
                    return true;
                },
                Limit,
                () => $"{bootstrap} does not tell the end of {partition}");
            Assert.Equal((low, high), ends);
            consumer.Assign(new TopicPartitionOffset(partition, low));
            using var digest = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
            for (var offset = low; offset < high; offset++)
            {
                var record = consumer.Consume(Limit);
                Assert.Equal(offset, record?.Offset.Value);
                digest.AppendData(record!.Message.Key ?? []);
                digest.AppendData(record.Message.Value ?? []);
                digest.AppendData(BitConverter.GetBytes(record.Message.Timestamp.UnixTimestampMs));
                foreach (var header in record.Message.Headers)
                {
                    digest.AppendData(header.GetValueBytes() ?? []);
                }
            }

            read.Add($"{partition} {high} {Convert.ToHexString(digest.GetHashAndReset())}");
        }

        return read;
    }

    private static bool IsInEu(JsonElement line) => line.GetProperty("region").GetString() == "eu";

    private static IEnumerable<JsonElement> Lines(IEnumerable<string> expected, string what) =>
        expected.Select(line => JsonDocument.Parse(line).RootElement).Where(line => line.GetProperty("what").GetString() == what);
}

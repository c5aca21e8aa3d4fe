using System.Text;
using System.Text.Json;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Protocol.Wire.Records;

namespace Tests.World.Harness;

/// <summary>What a <see cref="CompanyKafka"/> has after years of use, and the clients that write and read it.</summary>
internal static class CompanyData
{
    public const long AfterGap = 20_000_001;

    // The record "old" in the format of Kafka 0.10.
    private const string OldSegment = "000000000000000000000019D7F00F9E01000000015896DFD000FFFFFFFF000000036F6C64";

    public static async Task FillAsync(CompanyKafka kafka, IAdminClient admin)
    {
        kafka.Plant("ancient", Convert.FromHexString(OldSegment));
        kafka.Plant("connect-offsets", [.. BatchAt(0, "first"), .. BatchAt(AfterGap, "second")]);
        await admin.CreateTopicsAsync(
        [
            Topic("ancient"), Topic("salaries"), Topic("tool-state"), Topic("timed"), Topic("dropped"),
            Topic("orders", "max.message.bytes=2000000"), Topic("connect-offsets", "cleanup.policy=compact"),
            Topic("_schemas", "cleanup.policy=compact"),
            Topic("tiered", "remote.storage.enable=true", "local.retention.ms=1000", "segment.bytes=1048576"),
        ]);
        await admin.CreateAclsAsync([Allow("payroll", "salaries"), Allow("monitor", "__consumer_offsets")]);
        await WriteAsync(kafka.Admin, "tiered", [.. Enumerable.Range(0, 5).Select(static i => ($"{i}", new string('x', 400_000)))]);
        await WriteAsync(kafka.Admin, "_schemas", Schema(1, "item"), Schema(41, "price"));
        foreach (var topic in (string[])["salaries", "tool-state", "dropped", "orders"])
        {
            await WriteAsync(kafka.Admin, topic, ("key", "old"));
        }

        var streams = JavaProgram.CommandOf(Path.Combine(ScriptClient.Folder, "migration", "StreamsGroup.java"));
        await JavaProgram.RunAsync([.. streams, kafka.Internal, "orders", kafka.PathOf("streams")]);
        await Wait.UntilAsync(() => Task.FromResult(kafka.IsOffloaded("tiered")), () => $"nothing is tiered: {kafka.Output}");
    }

    public static string RecordWith(string field) => $$"""{"type":"record","name":"R","fields":[{"name":"{{field}}","type":"string"}]}""";

    public static AclBinding Allow(string user, string topic) => new()
    {
        Pattern = new() { Type = ResourceType.Topic, Name = topic, ResourcePatternType = ResourcePatternType.Literal },
        Entry = new() { Principal = $"User:{user}", Host = "*", Operation = AclOperation.All, PermissionType = AclPermissionType.Allow },
    };

    public static IAdminClient Admin(ClientConfig client) => new AdminClientBuilder(client).SetLogHandler(static (_, _) => { }).Build();

    public static IProducer<string, string> Producer(ClientConfig client, string? transactionalId = null) =>
        new ProducerBuilder<string, string>(new ProducerConfig(client)
        {
            EnableIdempotence = true, TransactionalId = transactionalId, TransactionTimeoutMs = (int)Wait.Limit.TotalMilliseconds,
        }).SetLogHandler(static (_, _) => { }).Build();

    public static IConsumer<string, string> Consumer(ClientConfig client) => new ConsumerBuilder<string, string>(
        new ConsumerConfig(client) { GroupId = "check", EnableAutoCommit = false, EnablePartitionEof = true, FetchWaitMaxMs = 50 })
        .SetLogHandler(static (_, _) => { }).Build();

    public static async Task WriteAsync(ClientConfig client, string topic, params (string Key, string Value)[] records)
    {
        using var producer = Producer(client);
        foreach (var (key, value) in records)
        {
            await producer.ProduceAsync(topic, new() { Key = key, Value = value });
        }
    }

    /// <summary>The committed records of partition 0.</summary>
    public static List<(long Offset, string Key)> Read(ClientConfig client, string topic)
    {
        using var consumer = Consumer(client);
        consumer.Assign(new TopicPartitionOffset(topic, 0, Offset.Beginning));
        var records = new List<(long, string)>();
        while ((consumer.Consume(Wait.Limit) ?? throw new TimeoutException($"{topic} does not end")) is { IsPartitionEOF: false } record)
        {
            records.Add((record.Offset.Value, record.Message.Key));
        }

        return records;
    }

    /// <summary>A line for each topic's id, layout and own settings, and for each ACL. Each line begins with the topic's name.</summary>
    public static async Task<List<string>> DescribeAsync(IAdminClient admin)
    {
        var names = admin.GetMetadata(Wait.Limit).Topics.ConvertAll(static topic => topic.Topic);
        var topics = (await admin.DescribeTopicsAsync(TopicCollection.OfTopicNames(names))).TopicDescriptions;
        var resources = names.Select(static name => new ConfigResource { Type = ResourceType.Topic, Name = name });
        var acls = await admin.DescribeAclsAsync(new()
        {
            PatternFilter = new() { Type = ResourceType.Any, ResourcePatternType = ResourcePatternType.Any },
            EntryFilter = new() { Operation = AclOperation.Any, PermissionType = AclPermissionType.Any },
        });
        return
        [
            .. topics.Select(static topic => $"{topic.Name} id {topic.TopicId}"),
            .. topics.Select(static topic => $"{topic.Name} has {topic.Partitions.Count} x {topic.Partitions[0].Replicas.Count}"),
            .. (await admin.DescribeConfigsAsync(resources)).SelectMany(static topic => topic.Entries.Values
                .Where(static one => one.Source == ConfigSource.DynamicTopicConfig)
                .Select(one => $"{topic.ConfigResource.Name} {one.Name}={one.Value}")),
            .. acls.AclBindings.Select(static acl => $"{acl.Pattern.Name} {acl}"),
        ];
    }

    private static TopicSpecification Topic(string name, params string[] settings) => new()
    {
        Name = name, NumPartitions = 1, Configs = settings.ToDictionary(static one => one.Split('=')[0], static one => one.Split('=')[1]),
    };

    private static (string, string) Schema(int id, string field) => (
        JsonSerializer.Serialize(new { keytype = "SCHEMA", subject = field, version = 1, magic = 1 }),
        JsonSerializer.Serialize(new { subject = field, version = 1, id, schema = RecordWith(field), deleted = false }));

    private static byte[] BatchAt(long offset, string key)
    {
        var builder = new RecordBatchBuilder();
        builder.Append(timestampMs: 1_600_000_000_000, Encoding.UTF8.GetBytes(key), "position"u8.ToArray());
        var batch = builder.Build();
        RecordBatch.PatchOffsets(batch, offset, 0);
        return batch;
    }
}

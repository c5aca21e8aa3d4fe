using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Protocol.Wire.Messages;

namespace Tests.World.Harness;

/// <summary>What a description of a federation includes, in addition to the logs and settings of all topics and the schemas.</summary>
/// <param name="Groups">Consumer groups, for their committed offsets.</param>
/// <param name="Users">Users of other tenants as "name password", for the logs of the topics that they see.</param>
/// <param name="Answers">Paths of the control API, each with its response in an earlier description or null. Fields that the earlier response does not have are left out.</param>
internal sealed record ContentsAsked(IReadOnlyList<string> Groups, IReadOnlyList<string> Users, IReadOnlyList<KeyValuePair<string, JsonNode?>> Answers)
{
    /// <summary>Share groups, for their start offsets and the records that they have not completed.</summary>
    public IReadOnlyList<string> Queues { get; init; } = [];

    /// <summary>The same parts that an earlier description includes.</summary>
    public static ContentsAsked By(string description)
    {
        var lines = description.Split('\n').Select(static line => line.Split(' ', 3)).ToLookup(static line => line[0]);
        return new(
            [.. lines["group"].Select(static line => line[1])],
            [.. lines["user"].Select(static line => $"{line[1]} {line[2]}")],
            [.. lines["control"].Select(static line => KeyValuePair.Create(line[1], JsonNode.Parse(line[2])))])
        {
            Queues = [.. lines["queue"].Select(static line => line[1])],
        };
    }
}

/// <summary>Everything that clients can read from a running federation, as lines of text: equal contents give equal lines.</summary>
internal static class FederationContents
{
    private static readonly HttpClient Http = new() { Timeout = TimeSpan.FromSeconds(60) };

    /// <summary>Waits until the mirrors are complete, and describes the federation.</summary>
    public static async Task<string> DescribeAsync(FederationProcess federation, ContentsAsked asked)
    {
        await UntilMirroredAsync(federation);
        var (contents, error) = ("", "");
        await Wait.UntilAsync(
            async () =>
            {
                try
                {
                    contents = await DescribeOnceAsync(federation, asked);
                    return true;
                }
                catch (KafkaException e)
                {
                    // After a start, leaders and coordinators may still change.
                    error = e.Message;
                    return false;
                }
            },
            () => $"the federation cannot be read: {error}\n{federation.Output}");
        return contents;
    }

    private static async Task<string> DescribeOnceAsync(FederationProcess federation, ContentsAsked asked)
    {
        var text = new StringBuilder();
        foreach (var region in federation.Regions)
        {
            DescribeLogs(text, $"{region} ", new() { ["bootstrap.servers"] = federation.Gateway(region) });
        }

        var first = federation.Regions[0];
        await DescribeAdminAsync(text, federation.Gateway(first), asked.Groups);
        foreach (var queue in asked.Queues)
        {
            text.Append(CultureInfo.InvariantCulture, $"queue {queue} {await DescribeQueueAsync(new Uri($"kafka://{federation.Gateway(first)}"), queue)}\n");
        }

        var subjects = JsonSerializer.Deserialize<string[]>(await Http.GetStringAsync($"{federation.Registry(first)}/subjects?deleted=true"))!;
        var settings = subjects.Order(StringComparer.Ordinal).SelectMany(static subject => new[] { $"config/{subject}?defaultToGlobal=true", $"mode/{subject}?defaultToGlobal=true" });
        foreach (var path in new[] { "subjects", "schemas?deleted=true", "config" }.Concat(settings))
        {
            text.Append(CultureInfo.InvariantCulture, $"registry {path} {await Http.GetStringAsync($"{federation.Registry(first)}/{path}")}\n");
        }

        foreach (var user in asked.Users)
        {
            text.Append(CultureInfo.InvariantCulture, $"user {user}\n");
            foreach (var region in federation.Regions)
            {
                DescribeLogs(text, $"{region} {user.Split(' ')[0]}/", SignedIn(federation, region, user));
            }
        }

        foreach (var (path, earlier) in asked.Answers)
        {
            var answer = JsonNode.Parse(await Http.GetStringAsync($"{federation.Url(first)}{path}"));
            text.Append(CultureInfo.InvariantCulture, $"control {path} {(earlier is null ? answer : Like(earlier, answer))?.ToJsonString()}\n");
        }

        return text.ToString();
    }

    /// <summary>The settings of a client that signs in.</summary>
    /// <param name="user">The user's name and password, separated by a space.</param>
    public static Dictionary<string, string> SignedIn(FederationProcess federation, string region, string user) => new()
    {
        ["bootstrap.servers"] = federation.SignIn(region),
        ["security.protocol"] = "SASL_PLAINTEXT",
        ["sasl.mechanism"] = "SCRAM-SHA-512",
        ["sasl.username"] = user.Split(' ')[0],
        ["sasl.password"] = user.Split(' ')[1],
    };

    /// <summary>Waits until every topic exists in all its regions, and its mirrors have all records.</summary>
    public static async Task UntilMirroredAsync(FederationProcess federation)
    {
        var (topics, mirrors) = ("", "");
        await Wait.UntilAsync(
            async () =>
            {
                topics = await Http.GetStringAsync($"{federation.Url(federation.Regions[0])}/v1/topics");
                mirrors = await Http.GetStringAsync($"{federation.Url(federation.Regions[0])}/v1/mirrors");
                return Items(topics, "topics").All(static topic => topic.GetProperty("state").GetString() == "ready")
                    && Items(mirrors, "mirrors").All(static mirror => mirror.GetProperty("lagRecords").GetInt64() == 0);
            },
            () => $"the mirrors are not complete:\n{topics}\n{mirrors}\n{federation.Output}");
    }

    private static IEnumerable<JsonElement> Items(string answer, string name) => JsonDocument.Parse(answer).RootElement.GetProperty(name).EnumerateArray();

    /// <summary>A later response without the fields that an earlier one does not have, because releases may add fields.</summary>
    private static JsonNode? Like(JsonNode? earlier, JsonNode? later) => (earlier, later) switch
    {
        (JsonObject before, JsonObject now) => new JsonObject(
            before.Where(member => now.ContainsKey(member.Key)).Select(member => KeyValuePair.Create(member.Key, Like(member.Value, now[member.Key])))),
        (JsonArray before, JsonArray now) => new JsonArray(now.Select((item, i) => Like(before.ElementAtOrDefault(i), item)).ToArray()),
        _ => later?.DeepClone(),
    };

    /// <param name="where">The region, and whose topics they are.</param>
    private static void DescribeLogs(StringBuilder text, string where, Dictionary<string, string> client)
    {
        // The first fetch of each partition waits for the last fetch of the one before it.
        var config = new ConsumerConfig(client)
        {
            GroupId = "contents",
            EnableAutoCommit = false,
            EnablePartitionEof = true,
            AutoOffsetReset = AutoOffsetReset.Earliest,
            FetchWaitMaxMs = 10,
        };
        using var consumer = new ConsumerBuilder<byte[], byte[]>(config).Build();
        using var admin = new DependentAdminClientBuilder(consumer.Handle).Build();
        foreach (var topic in admin.GetMetadata(TimeSpan.FromSeconds(30)).Topics.Where(t => !t.Topic.StartsWith('_')).OrderBy(t => t.Topic, StringComparer.Ordinal))
        {
            foreach (var partition in topic.Partitions.Select(p => new TopicPartition(topic.Topic, p.PartitionId)).OrderBy(p => p.Partition.Value))
            {
                var ends = consumer.QueryWatermarkOffsets(partition, TimeSpan.FromSeconds(30));
                text.Append(CultureInfo.InvariantCulture, $"log {where}{topic.Topic}-{partition.Partition.Value} {ends.Low.Value}..{ends.High.Value} {Digest(consumer, partition, ends)}\n");
            }
        }
    }

    private static string Digest(IConsumer<byte[], byte[]> consumer, TopicPartition partition, WatermarkOffsets ends)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        consumer.Assign(new TopicPartitionOffset(partition, ends.Low));
        for (var next = ends.Low.Value; next < ends.High.Value;)
        {
            var record = consumer.Consume(Wait.Limit) ?? throw new InvalidOperationException($"{partition} gives no record at offset {next} of {ends.High}");
            if (record.IsPartitionEOF)
            {
                // A log may end with markers or aborted records.
                next = record.Offset.Value;
                continue;
            }

            Add(hash, record.Offset.Value);
            Add(hash, record.Message.Timestamp.UnixTimestampMs);
            Add(hash, record.Message.Key);
            Add(hash, record.Message.Value);
            foreach (var header in record.Message.Headers)
            {
                Add(hash, Encoding.UTF8.GetBytes(header.Key));
                Add(hash, header.GetValueBytes());
            }

            next = record.Offset.Value + 1;
        }

        consumer.Unassign();
        return Convert.ToHexStringLower(hash.GetHashAndReset());
    }

    private static async Task<string> DescribeQueueAsync(Uri gateway, string group)
    {
        var request = new DescribeShareGroupOffsetsRequest { Groups = [new() { GroupId = group, Topics = null }] };
        return await Ask.OnceAsync<DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse>(gateway.Host, gateway.Port, request, 1) is { Groups: [{ ErrorCode: 0 } found] }
            ? string.Join(' ', found.Topics.SelectMany(static topic => topic.Partitions.Select(p => $"{topic.TopicName}-{p.PartitionIndex}={p.StartOffset}+{p.Lag}")).Order(StringComparer.Ordinal))
            : throw new KafkaException(ErrorCode.GroupCoordinatorNotAvailable);
    }

    private static async Task DescribeAdminAsync(StringBuilder text, string bootstrap, IReadOnlyList<string> groups)
    {
        using var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = bootstrap }).Build();
        foreach (var group in groups)
        {
            var committed = await admin.ListConsumerGroupOffsetsAsync([new ConsumerGroupTopicPartitions(group, null)]);
            var offsets = committed[0].Partitions.Select(p => $"{p.Topic}-{p.Partition.Value}={p.Offset.Value}").Order(StringComparer.Ordinal);
            text.Append(CultureInfo.InvariantCulture, $"group {group} {string.Join(' ', offsets)}\n");
        }

        var topics = admin.GetMetadata(TimeSpan.FromSeconds(30)).Topics.Select(t => t.Topic).Where(t => !t.StartsWith('_')).Order(StringComparer.Ordinal);
        foreach (var config in await admin.DescribeConfigsAsync(topics.Select(t => new ConfigResource { Type = ResourceType.Topic, Name = t })))
        {
            var set = config.Entries.Values.Where(e => e.Source == ConfigSource.DynamicTopicConfig).Select(e => $"{e.Name}={e.Value}").Order(StringComparer.Ordinal);
            text.Append(CultureInfo.InvariantCulture, $"config {config.ConfigResource.Name} {string.Join(' ', set)}\n");
        }
    }

    private static void Add(IncrementalHash hash, long number)
    {
        Span<byte> bytes = stackalloc byte[8];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, number);
        hash.AppendData(bytes);
    }

    private static void Add(IncrementalHash hash, byte[]? bytes)
    {
        Add(hash, bytes?.Length ?? -1L);
        hash.AppendData(bytes ?? []);
    }
}

using Confluent.Kafka;
using Protocol.Wire.Messages;
using Xunit;

namespace Tests.World.Harness;

/// <summary>The records of a tiered topic. A record's value and timestamp follow from its partition and offset, so every reader can check them.</summary>
internal sealed record History(string Topic, int Partitions = 1)
{
    public const int RecordBytes = 1000;
    public const long EarliestLocal = -4, LastUploaded = -5, FirstNotUploaded = -6;

    /// <summary>The settings of a topic whose records all leave the disks within seconds.</summary>
    public static readonly string[] OnlyRemote = ["remote.storage.enable=true", "segment.bytes=1048576", "local.retention.ms=1", "retention.ms=-1", "file.delete.delay.ms=0"];

    /// <summary>The timestamp at offset 0. Each further record is a millisecond later.</summary>
    public long FirstMs { get; init; } = DateTimeOffset.UtcNow.AddHours(-1).ToUnixTimeMilliseconds();

    /// <summary>The end offset of each partition.</summary>
    public long End { get; private set; }

    public static ClientConfig Client(string bootstrap) => CheckedLoad.Client(bootstrap);

    /// <summary>Appends so many records to each partition. Fails if they do not get the next offsets.</summary>
    public async Task WriteAsync(ClientConfig client, int count)
    {
        using var producer = new ProducerBuilder<Null, string>(new ProducerConfig(new Dictionary<string, string>(client)) { EnableIdempotence = true, BatchSize = 64 * 1024 })
            .SetLogHandler(static (_, _) => { }).Build();
        for (var partition = 0; partition < Partitions; partition++)
        {
            var offsets = Enumerable.Range(0, count).Select(i => End + i).ToList();
            var reports = await Task.WhenAll(offsets.Select(offset => producer.ProduceAsync(
                new TopicPartition(Topic, partition), new() { Value = ValueAt(partition, offset), Timestamp = new(FirstMs + offset, TimestampType.CreateTime) })));
            Assert.Equal(offsets, reports.Select(static report => report.Offset.Value));
        }

        End += count;
    }

    /// <summary>Reads all records with librdkafka, from the first one with the time of an offset on.</summary>
    public Task ReadAsync(ClientConfig client, long from = 0) => Task.Factory.StartNew(
        () =>
        {
            var config = new ConsumerConfig(new Dictionary<string, string>(client)) { GroupId = "history", EnableAutoCommit = false, AutoOffsetReset = AutoOffsetReset.Error };
            using var consumer = new ConsumerBuilder<Ignore, string>(config).SetLogHandler(static (_, _) => { }).Build();
            var next = Enumerable.Repeat(from, Partitions).ToArray();
            consumer.Assign(from == 0 ? next.Select((_, i) => new TopicPartitionOffset(Topic, i, 0)) : FindByTime(consumer, from));
            while (Array.Exists(next, offset => offset < End))
            {
                var record = consumer.Consume(Wait.Limit) ?? throw new TimeoutException($"{Topic} has no records after the offsets {string.Join(", ", next)}");
                Assert.Equal((next[record.Partition], ValueAt(record.Partition, next[record.Partition]++)), (record.Offset.Value, record.Message.Value));
            }
        },
        TaskCreationOptions.LongRunning);

    /// <summary>Asks a gateway for an offset of each partition; -2 where it has no answer.</summary>
    public async Task<long[]> ListOffsetsAsync(string bootstrap, long timestamp)
    {
        var gateway = new Uri($"kafka://{bootstrap.Split(',')[0]}");
        var asked = Enumerable.Range(0, Partitions).Select(i => new ListOffsetsRequest.ListOffsetsTopic.ListOffsetsPartition { PartitionIndex = i, Timestamp = timestamp });
        var answer = await Ask.OnceAsync<ListOffsetsRequest, ListOffsetsResponse>(
            gateway.Host, gateway.Port, new() { ReplicaId = -1, TimeoutMs = 1000, Topics = [new() { Name = Topic, Partitions = [.. asked] }] }, 11);
        return answer is null ? [-2] : [.. answer.Topics[0].Partitions.OrderBy(static at => at.PartitionIndex).Select(static at => at.ErrorCode == 0 ? at.Offset : -2)];
    }

    /// <summary>Waits until the leaders have at most so many records on their disks.</summary>
    public Task UntilRemoteAsync(string bootstrap, Func<string> output, int local = 0) => Wait.UntilAsync(
        async () => Array.TrueForAll(await ListOffsetsAsync(bootstrap, EarliestLocal), start => start >= End - local),
        () => $"the records of {Topic} have not left the disks at {bootstrap}\n{output()}");

    private static string ValueAt(int partition, long offset) => $"{partition}:{offset}:".PadRight(RecordBytes, (char)('a' + (offset % 26)));

    /// <summary>librdkafka does not repeat this request after an error.</summary>
    private List<TopicPartitionOffset> FindByTime(IConsumer<Ignore, string> consumer, long offset)
    {
        List<TopicPartitionOffset> found = [];
        var times = Enumerable.Range(0, Partitions).Select(i => new TopicPartitionTimestamp(Topic, i, new(FirstMs + offset, TimestampType.CreateTime))).ToList();
        Wait.UntilClientSeesAsync(() => (found = consumer.OffsetsForTimes(times, TimeSpan.FromSeconds(10))).Count > 0, () => $"no offsets of {Topic} are found by time").GetAwaiter().GetResult();
        Assert.All(found, at => Assert.Equal(offset, at.Offset.Value));
        return found;
    }
}

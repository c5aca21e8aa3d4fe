using System.Text;
using System.Text.Json;
using Confluent.Kafka;
using Federation.Cli.Records;
using SchemaRegistry.Serdes;

namespace Federation.Cli.Demo;

/// <summary>The producer and the consumers of one topic, as Kafka clients of its tenant. Methods block, and throw <see cref="CliException"/>.</summary>
internal sealed class DemoApplication : IDisposable
{
    private const int EarlierRecords = 300;
    private static readonly TimeSpan EarlierPeriod = TimeSpan.FromMinutes(15);
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan DeliveryTimeout = TimeSpan.FromSeconds(60);

    private readonly DemoTopic _topic;
    private readonly ClientConfig _access;
    private readonly RecordSchema? _schema;
    private readonly IProducer<string, byte[]> _producer;
    private readonly Random _random = new();
    private Error? _failure;
    private long _written;

    /// <param name="access">The address and the credential.</param>
    /// <param name="schema">That of the values; null for plain JSON.</param>
    public DemoApplication(DemoTopic topic, ClientConfig access, RecordSchema? schema)
    {
        (_topic, _access, _schema) = (topic, access, schema);
        var config = new ProducerConfig(Settings($"{topic.Name}-service"))
        {
            Acks = topic.HasCarelessProducer ? Acks.Leader : Acks.All, EnableIdempotence = !topic.HasCarelessProducer, Partitioner = Partitioner.Murmur2Random,
            MessageTimeoutMs = (int)DeliveryTimeout.TotalMilliseconds,
        };
        _producer = KafkaErrors.Build(new ProducerBuilder<string, byte[]>(config).SetErrorHandler(static (_, _) => { }).Build);
    }

    public long Written => Interlocked.Read(ref _written);

    /// <summary>Writes records with the times of the last minutes, so that there is something to see at once.</summary>
    public void WriteEarlier(CancellationToken cancel)
    {
        var now = TimeProvider.System.GetUtcNow();
        for (var left = EarlierRecords; left > 0; left--)
        {
            Write(now - (EarlierPeriod * left / EarlierRecords));
        }

        Finish(cancel);
    }

    /// <summary>The work of its clients, which needs a thread for each. It ends when the token is cancelled.</summary>
    public IEnumerable<Action> Clients(CancellationToken stop) =>
        [() => Produce(stop), .. Enumerable.Range(1, _topic.Group is null ? 0 : _topic.Members).Select(member => (Action)(() => Consume(member, stop)))];

    public void Dispose() => _producer.Dispose();

    private Dictionary<string, string> Settings(string clientId) =>
        new(_access) { ["client.id"] = clientId, ["log_level"] = "0", ["allow.auto.create.topics"] = "false" };

    private void Produce(CancellationToken stop)
    {
        // The rate rises and falls, so that charts have a shape.
        var (due, phase) = (0.0, _random.NextDouble() * Math.Tau);
        while (Volatile.Read(ref _failure) is null && !stop.WaitHandle.WaitOne(Tick))
        {
            var now = TimeProvider.System.GetUtcNow();
            for (due += _topic.PerSecond * Tick.TotalSeconds * (1 + (0.4 * Math.Sin(phase + (now.ToUnixTimeMilliseconds() / 20_000.0)))); due >= 1; due--)
            {
                Write(now);
            }
        }

        Finish(CancellationToken.None);
    }

    private void Consume(int member, CancellationToken stop)
    {
        var config = new ConsumerConfig(Settings($"{_topic.Group}-{member}")) { GroupId = _topic.Group, AutoOffsetReset = AutoOffsetReset.Earliest, AutoCommitIntervalMs = 1000 };
        using var consumer = KafkaErrors.Build(new ConsumerBuilder<Ignore, Ignore>(config).SetErrorHandler(static (_, _) => { }).Build);
        try
        {
            consumer.Subscribe(_topic.Name);
            while (!stop.IsCancellationRequested)
            {
                consumer.Consume(Tick);
            }

            consumer.Close();
        }
        catch (KafkaException e)
        {
            throw KafkaErrors.Of($"group {_topic.Group}", e.Error);
        }
    }

    private void Write(DateTimeOffset time)
    {
        var (key, json) = _topic.Record(_random);
        var message = new Message<string, byte[]>
        {
            Key = key, Value = _schema?.Serialize(JsonElement.Parse(json)) ?? Encoding.UTF8.GetBytes(json), Timestamp = new(time),
            Headers = new() { { "trace-id", Encoding.UTF8.GetBytes(_random.GetHexString(16, lowercase: true)) } },
        };
        try
        {
            _producer.Produce(_topic.Name, message, report => Count(report.Error));
        }
        catch (KafkaException e)
        {
            Count(e.Error);
        }
    }

    private void Count(Error result)
    {
        if (result.IsError)
        {
            Interlocked.CompareExchange(ref _failure, result, null);
        }
        else
        {
            Interlocked.Increment(ref _written);
        }
    }

    /// <summary>Waits for the answers. The producer gives up after <see cref="DeliveryTimeout"/>.</summary>
    private void Finish(CancellationToken cancel)
    {
        _producer.Flush(cancel);
        if (Volatile.Read(ref _failure) is { } error)
        {
            throw KafkaErrors.Of($"topic {_topic.Name}", error);
        }
    }
}

using System.Collections.Concurrent;
using System.Text.RegularExpressions;
using Avro;
using Avro.Generic;
using Confluent.Kafka;
using Confluent.Kafka.SyncOverAsync;
using Confluent.SchemaRegistry;
using Confluent.SchemaRegistry.Serdes;

namespace Tests.World.Harness;

/// <summary>What AvroOrders.java does, with Confluent's clients and serializers for .NET. Dispose commits nothing, like kill -9.</summary>
internal sealed partial class DotnetOrders : IAsyncDisposable
{
    private readonly ConcurrentQueue<string> _lines = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly Dictionary<string, string> _kafka;
    private readonly Dictionary<string, string> _registry;
    private readonly Task _running;

    /// <param name="printed">The output of `fed client-config --for dotnet`.</param>
    /// <param name="limit">The file whose length is the number of records to write; null to read only.</param>
    public DotnetOrders(string printed, string topic, string? limit)
    {
        (_kafka, _registry) = (Evaluate(printed), Pairs(RegistrySetting(), printed));
        _running = Task.WhenAll(
            Task.Factory.StartNew(() => Consume(topic), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default),
            limit is null ? Task.CompletedTask : ProduceAsync(topic, limit));
        _running.ContinueWith(ended => Print("failed", ended.Exception!), TaskContinuationOptions.OnlyOnFaulted);
    }

    /// <summary>Its lines, as those of the Java program.</summary>
    public override string ToString() => string.Concat(_lines);

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        _stop.Dispose();
    }

    /// <summary>Does what the printed C# does, because compiling it would take longer than the test.</summary>
    private static Dictionary<string, string> Evaluate(string printed)
    {
        var config = new ClientConfig(Pairs(Call(), printed));
        foreach (var (name, text) in Pairs(Initializer(), printed))
        {
            var property = typeof(ClientConfig).GetProperty(name)!;
            property.SetValue(config, Nullable.GetUnderlyingType(property.PropertyType) is { } choice
                ? Enum.Parse(choice, text.Split('.')[^1]) : System.Text.Json.JsonSerializer.Deserialize<string>(text));
        }

        return new(config);
    }

    private static Dictionary<string, string> Pairs(Regex pattern, string text) =>
        pattern.Matches(text).ToDictionary(static match => match.Groups[1].Value, static match => match.Groups[2].Value);

    [GeneratedRegex(@"^    (\w+) = (.*),$", RegexOptions.Multiline)]
    private static partial Regex Initializer();

    [GeneratedRegex("""^config\.Set\("(.*)", "(.*)"\);$""", RegexOptions.Multiline)]
    private static partial Regex Call();

    [GeneratedRegex(@"(?<=// schema registry:.* )([a-z.]+)=(\S+)")]
    private static partial Regex RegistrySetting();

    private async Task ProduceAsync(string topic, string limit)
    {
        using var registry = new CachedSchemaRegistryClient(_registry);
        using var producer = new ProducerBuilder<Null, byte[]>(_kafka).SetLogHandler((_, log) => Print("log", log.Message)).Build();
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(250));
        var serializer = new AvroSerializer<GenericRecord>(registry);
        var next = 0;
        while (await pace.WaitForNextTickAsync(_stop.Token))
        {
            var number = next;
            if (number < new FileInfo(limit).Length && await SerializeAsync(serializer, topic, number) is { } value)
            {
                producer.Produce(
                    new TopicPartition(topic, next++ % FollowingApplication.Partitions), new() { Value = value },
                    report => Print(report.Error.IsError ? "failed" : "acked", report.Error.IsError ? report.Error : number));
            }
        }
    }

    private async Task<byte[]?> SerializeAsync(AvroSerializer<GenericRecord> serializer, string topic, int number)
    {
        var edition = number / OrderApplication.RecordsPerSchema;
        var order = new GenericRecord((RecordSchema)Avro.Schema.Parse(
            $$"""{"type":"record","name":"Order","fields":[{"name":"number","type":"int","default":{{edition}}}]}"""));
        order.Add("number", number);
        try
        {
            return await serializer.SerializeAsync(order, new(MessageComponentType.Value, topic));
        }
        catch (Exception e) when (e is SchemaRegistryException or HttpRequestException or TaskCanceledException)
        {
            // No schema can be registered while their home is down.
            Print("waits", e.Message);
            return null;
        }
    }

    private void Consume(string topic)
    {
        using var registry = new CachedSchemaRegistryClient(_registry);
        var config = new ConsumerConfig(new Dictionary<string, string>(_kafka))
            { GroupId = topic, AutoOffsetReset = AutoOffsetReset.Earliest };
        using var consumer = new ConsumerBuilder<Ignore, GenericRecord>(config).SetLogHandler((_, log) => Print("log", log.Message))
            .SetValueDeserializer(new AvroDeserializer<GenericRecord>(registry).AsSyncOverAsync()).Build();
        consumer.Subscribe(topic);
        while (!_stop.IsCancellationRequested)
        {
            if (consumer.Consume(TimeSpan.FromMilliseconds(200)) is { } record)
            {
                Print("read", record.Message.Value["number"]);
            }
        }
    }

    private void Print(string kind, object detail) =>
        _lines.Enqueue($"{kind} {TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds()} {detail}\n");
}

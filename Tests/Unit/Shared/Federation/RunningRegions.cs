using Confluent.Kafka;
using Federation.Standalone;
using Microsoft.Extensions.Logging.Abstractions;
using Tests.Unit.Cli;
using Up = Federation.Standalone.Up;

namespace Tests.Unit.GroupOperations;

/// <summary>The test classes that share <see cref="RunningRegions"/>.</summary>
[CollectionDefinition(nameof(RunningRegions))]
public sealed class RunningRegionsUsers : ICollectionFixture<RunningRegions>;

/// <summary>The regions eu and us in this process, as `fed up` runs them. Each test uses topics and groups of its own.</summary>
public sealed class RunningRegions : IAsyncLifetime
{
    private readonly string _folder = Directory.CreateTempSubdirectory("group-operations-").FullName;
    private readonly int _offset = Ports.Offset([.. new[] { 9092, 9093, 19092, 8080, 8081, 8082, 8083, 8084, 18080 }.SelectMany(static port => new[] { port, port + 100 })]);
    private FederationHost? _host;

    public HttpClient Http { get; } = new();

    /// <summary>The properties of the brokers. Changes apply from the next start on.</summary>
    public Dictionary<string, string> Properties { get; } = new() { ["group.initial.rebalance.delay.ms"] = "0" };

    /// <summary>The tenants file of the schema registry; null for none.</summary>
    public string? TenantsFile { get; init; }

    /// <summary>The port of the broker in eu.</summary>
    public int BrokerPort => 19092 + _offset;

    public string Url(string region = "eu") => $"http://127.0.0.1:{8080 + Shift(region)}";

    public string Gateway(string region = "eu") => $"127.0.0.1:{9092 + Shift(region)}";

    public async ValueTask InitializeAsync()
    {
        var options = new Up.UpOptions
        {
            Regions = [new("eu"), new("us")], DataFolder = _folder, PortOffset = _offset, Properties = Properties,
        };
        var federation = new FederationOptions
        {
            DataFolder = _folder, Regions = Up.UpRegions.Of(options), IsDemo = true, TenantsFile = TenantsFile,
        };
        _host = await FederationHost.StartAsync(federation, NullLoggerFactory.Instance, CancellationToken.None);
    }

    public async ValueTask DisposeAsync()
    {
        Http.Dispose();
        await (_host?.DisposeAsync() ?? default);
        Directory.Delete(_folder, recursive: true);
    }

    /// <summary>Runs a command line, whose words have no spaces.</summary>
    internal Task<FedRun> FedAsync(string line) => Fed.RunAsync([.. line.Split(' '), "--url", Url()]);

    /// <summary>Runs a command line that has to succeed, and returns its table without the heading. Cells are separated by spaces.</summary>
    internal async Task<string[]> RowsAsync(string line)
    {
        var run = await FedAsync(line);
        Assert.True(run.Code == 0, $"fed {line}: {run}");
        return [.. run.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Skip(1).Select(static row => row.Replace('\t', ' ').TrimEnd())];
    }

    /// <summary>Runs a command line that has to fail with an exit code and a message.</summary>
    internal async Task RefusesAsync(string line, int code, string message)
    {
        var run = await FedAsync(line);
        Assert.True(run.Code == code && run.Errors.Contains(message, StringComparison.Ordinal), $"fed {line}: {run}");
    }

    /// <summary>Creates a topic in both regions, with records in its first partition. Record n has the key kn, the value vn, a header, and the time n seconds after the given one.</summary>
    internal async Task CreateAsync(string topic, int records, string options = "", long? firstMs = null)
    {
        await RowsAsync($"topic create {topic} --home eu --mirror us {(options.Length == 0 ? "--partitions 1" : options)}");
        var timeMs = firstMs ?? DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - (records * 1000L);
        await WriteAsync(topic, [.. Enumerable.Range(0, records).Select(n => new Message<string, string>
        {
            Key = $"k{n}", Value = $"v{n}", Headers = new() { { "trace", [(byte)n] } }, Timestamp = new(timeMs + (n * 1000L), TimestampType.CreateTime),
        })]);
    }

    internal async Task WriteAsync(string topic, params Message<string, string>[] messages)
    {
        using var producer = new ProducerBuilder<string, string>(new ProducerConfig { BootstrapServers = Gateway(), EnableIdempotence = true }).Build();
        await Task.WhenAll(messages.Select(message => producer.ProduceAsync(new TopicPartition(topic, 0), message)));
    }

    internal IConsumer<string, string> Consumer(string group, string region = "eu", GroupProtocol protocol = GroupProtocol.Classic) => new ConsumerBuilder<string, string>(new ConsumerConfig
    {
        BootstrapServers = Gateway(region), GroupId = group, GroupProtocol = protocol, EnableAutoCommit = false, AutoOffsetReset = AutoOffsetReset.Earliest, FetchWaitMaxMs = 20,
        HeartbeatIntervalMs = protocol == GroupProtocol.Classic ? 100 : null,
    }).SetLogHandler(static (_, _) => { }).Build();

    /// <summary>Commits an offset in the first partition, and waits until both regions have it.</summary>
    internal async Task CommitAsync(string group, string topic, long offset)
    {
        using (var consumer = Consumer(group))
        {
            await Task.Run(() => consumer.Commit([new TopicPartitionOffset(topic, 0, offset)]));
        }

        await Wait.UntilAsync(async () => await OffsetsAsync(group) == $"eu {offset}, us {offset}");
    }

    /// <summary>A group's offsets in the first partition, as "eu 5, us 5".</summary>
    internal async Task<string> OffsetsAsync(string group) =>
        string.Join(", ", (await RowsAsync($"group describe {group}")).Select(static row => row.Split(' ')).Where(static row => row[1] == "0").Select(static row => $"{row[2]} {row[3]}"));

    /// <summary>The next record of a consumer.</summary>
    internal static async Task<ConsumeResult<string, string>> NextAsync(IConsumer<string, string> consumer) =>
        await Task.Run(() => consumer.Consume(TimeSpan.FromMinutes(1))) ?? throw new TimeoutException("the consumer gets no record");

    private int Shift(string region) => _offset + (region == "eu" ? 0 : 100);
}

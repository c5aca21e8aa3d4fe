using System.Net.Http.Json;
using System.Text.Json;
using Federation.Core.Homes;
using Federation.Standalone;
using Hosting;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using SchemaRegistry.Service;
using SchemaRegistry.Service.Log;
using SchemaRegistry.Service.Tenants;
using Tests.Unit.HttpDoor;
using Tests.Unit.Tenancy;
using Partition = Protocol.Wire.Messages.ProduceRequest.TopicProduceData.PartitionProduceData;
using PartitionAnswer = Protocol.Wire.Messages.ProduceResponse.TopicProduceResponse.PartitionProduceResponse;

namespace Tests.Unit.Gateway;

/// <summary>What a gateway in region eu does with records whose values need a registered schema. The schema registries are real.</summary>
public sealed class ProducedSchemasTests : IAsyncDisposable
{
    private readonly LedgerView _ledger = new(Accounts.Ledger());
    private readonly FakeBroker _broker = new() { Answer = r => new(PassingTests.Produced((ProduceRequest)r.Message)) };

    public ProducedSchemasTests() => _ledger.Do(new FederationCommand.SetPolicy("demo", "", new(ValueSchema: true), []));

    public ValueTask DisposeAsync() => _broker.DisposeAsync();

    [Fact]
    public async Task Only_batches_without_a_registered_schema_are_refused()
    {
        await using var registry = await StartRegistryAsync();
        var id = await RegisterAsync(registry);
        await using var door = await Door.OpenAsync(_broker, directory: _ledger, registryOf: _ => registry.Url);
        await using var client = await door.ConnectAsync();
        var answers = await ProduceAsync(client, id, id + 1);
        Assert.Equal([ErrorCode.None, ErrorCode.InvalidRecord], answers.Select(static partition => (ErrorCode)partition.ErrorCode));
        var refused = Assert.Single(answers[1].RecordErrors);
        Assert.Equal((0, answers[1].ErrorMessage), (refused.BatchIndex, refused.BatchIndexErrorMessage));
        Assert.Contains("`fed policy set demo/t value-schema=any`", answers[1].ErrorMessage, StringComparison.Ordinal);
        Assert.Equal([0], Forwarded());

        // Another rule for the topic.
        _ledger.Do(new FederationCommand.SetPolicy("demo", "t", new(ValueSchema: false), []));
        Assert.Equal(0, Assert.Single(await ProduceAsync(client, id + 1)).ErrorCode);
    }

    [Fact]
    public async Task Batches_that_expand_enormously_are_checked_too()
    {
        await using var registry = await StartRegistryAsync();
        var id = await RegisterAsync(registry);
        await using var door = await Door.OpenAsync(_broker, directory: _ledger, registryOf: _ => registry.Url);
        await using var client = await door.ConnectAsync();
        var answers = await ProduceAsync(client, [Batch(id, 5_000_000), Batch(id + 1, 5_000_000)]);
        Assert.Equal([ErrorCode.None, ErrorCode.InvalidRecord], answers.Select(static partition => (ErrorCode)partition.ErrorCode));
        Assert.Equal([0], Forwarded());
    }

    /// <summary>A schema that was registered in another region a moment ago may not have arrived in this one.</summary>
    [Fact]
    public async Task The_region_that_writes_the_schemas_is_asked_before_a_record_is_refused()
    {
        _ledger.Do(new FederationCommand.CreateTopic("demo", "_schemas", 1, "us", ["eu"], new Dictionary<string, string>()));
        await using var here = await StartRegistryAsync();
        await using var home = await StartRegistryAsync();
        var id = await RegisterAsync(home);
        await using var door = await Door.OpenAsync(_broker, directory: _ledger, registryOf: region => region.Name == "us" ? home.Url : here.Url);
        await using var client = await door.ConnectAsync();
        Assert.Equal(0, Assert.Single(await ProduceAsync(client, id)).ErrorCode);

        // Without that region, the gateway accepts the schemas that it knows. For others, clients try again.
        await home.DisposeAsync();
        var answers = await ProduceAsync(client, id, id + 1);
        Assert.Equal([ErrorCode.None, ErrorCode.NotEnoughReplicas], answers.Select(static partition => (ErrorCode)partition.ErrorCode));
    }

    [Theory]
    [InlineData("permanently", ErrorCode.InvalidRecord)]
    [InlineData("softly", ErrorCode.None)]
    [InlineData("unknown", ErrorCode.None)]
    public async Task A_known_schema_is_refused_a_minute_after_its_permanent_deletion(string deletion, ErrorCode error)
    {
        var time = new LaterTime();
        await using var registry = await StartRegistryAsync();
        var (id, address) = (await RegisterAsync(registry), (Uri?)registry.Url);
        await using var door = await Door.OpenAsync(_broker, directory: _ledger, clock: new(time), registryOf: _ => address);
        Assert.Equal(ErrorCode.None, await WriteAsync());

        using var http = new HttpClient { BaseAddress = registry.Url };
        (await http.DeleteAsync("/subjects/t-value")).EnsureSuccessStatusCode();
        if (deletion != "softly")
        {
            (await http.DeleteAsync("/subjects/t-value?permanent=true")).EnsureSuccessStatusCode();
        }

        (address, time.Ahead) = (deletion == "unknown" ? null : address, TimeSpan.FromSeconds(61));
        Assert.Equal(error, await WriteAsync());

        async Task<ErrorCode> WriteAsync()
        {
            await using var client = await door.ConnectAsync();
            return (ErrorCode)Assert.Single(await ProduceAsync(client, id)).ErrorCode;
        }
    }

    /// <summary>Each question may take seconds, and later requests of the client wait for this one.</summary>
    [Fact]
    public async Task A_registry_that_cannot_answer_is_asked_once_about_a_schema_of_several_partitions()
    {
        await using var registry = await FakeService.StartAsync("registry");
        registry.Handler = static http =>
        {
            http.Response.StatusCode = 500;
            return Task.CompletedTask;
        };

        // As the address at which other regions accept encrypted requests.
        await using var door = await Door.OpenAsync(_broker, directory: _ledger, registryOf: _ => new Uri(registry.Url, "/registry"));
        await using var client = await door.ConnectAsync();
        var answers = await ProduceAsync(client, 7, 7);
        Assert.Equal([ErrorCode.NotEnoughReplicas, ErrorCode.NotEnoughReplicas], answers.Select(static partition => (ErrorCode)partition.ErrorCode));
        Assert.StartsWith("/registry/tenants/demo/schemas/", Assert.Single(registry.Requests).Target, StringComparison.Ordinal);
    }

    /// <summary>A registry in which everybody can register schemas for tenant demo. Gateways use their token.</summary>
    private Task<RegistryNode> StartRegistryAsync()
    {
        var storage = new MemorySchemaLog.Storage();
        return RegistryNode.StartAsync(new()
        {
            Port = Ports.Free(),
            OpenLog = _ => new MemorySchemaLog(storage),
            Directory = new RegistryTenants(new OpenDirectory("demo"), _ledger, Door.Secret, Clock.System),
        });
    }

    private static async Task<int> RegisterAsync(RegistryNode registry)
    {
        using var http = new HttpClient();
        using var answer = await http.PostAsJsonAsync(new Uri(registry.Url, "/subjects/t-value/versions"), new { schema = "\"string\"" });
        using var body = JsonDocument.Parse(await answer.Content.ReadAsStringAsync());
        return body.RootElement.GetProperty("id").GetInt32();
    }

    /// <summary>Writes one record to each partition of a topic, with these schemas. Returns the answers for the partitions.</summary>
    private static Task<List<PartitionAnswer>> ProduceAsync(FrameClient client, params int[] schemas) =>
        ProduceAsync(client, schemas.Select(static id => Batch(id)));

    /// <summary>Writes one batch to each partition of a topic. Returns the answers for the partitions.</summary>
    private static async Task<List<PartitionAnswer>> ProduceAsync(FrameClient client, IEnumerable<WireRecords> batches)
    {
        var request = new ProduceRequest
        {
            Acks = -1,
            TopicData = [new() { Name = "t", PartitionData = [.. batches.Select(static (batch, index) => new Partition { Index = index, Records = batch })] }],
        };
        var answer = await Door.CallAsync<ProduceResponse>(client, 9, request);
        return [.. answer.Responses.SelectMany(static topic => topic.PartitionResponses).OrderBy(static partition => partition.Index)];
    }

    /// <summary>A batch with one record. It is compressed if the record is long.</summary>
    private static WireRecords Batch(int schema, int valueBytes = 1)
    {
        var builder = new RecordBatchBuilder(valueBytes > 1 ? CompressionType.Gzip : CompressionType.None);
        builder.Append(1, "k"u8, SchemaFrame.Wrap(schema, new byte[valueBytes]));
        return new WireRecords(builder.Build());
    }

    /// <summary>The partitions of all batches that reached the cluster.</summary>
    private IEnumerable<int> Forwarded() =>
        _broker.RequestsOf(ApiKey.Produce).SelectMany(static r => ((ProduceRequest)r.Message).TopicData).SelectMany(static t => t.PartitionData).Select(static p => p.Index);

    /// <summary>The machine's time, whose timers keep running.</summary>
    private sealed class LaterTime : TimeProvider
    {
        public TimeSpan Ahead { get; set; }

        public override long GetTimestamp() => base.GetTimestamp() + (long)(Ahead.TotalSeconds * TimestampFrequency);
    }
}

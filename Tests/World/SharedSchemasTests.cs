using System.Net.Http.Json;
using System.Text;
using Avro;
using Avro.Generic;
using Confluent.Kafka;
using Confluent.Kafka.SyncOverAsync;
using Confluent.SchemaRegistry;
using Confluent.SchemaRegistry.Serdes;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>Two tenants have different schemas with id 2. Either decodes the other's records without an error, to wrong values.</summary>
public sealed class SharedSchemasTests : IAsyncDisposable
{
    private const string Order = """{"pieces":3}""";
    private const string Bill = """{"cents":990}""";

    private readonly TestFederation _regions = TestFederation.OfSingleMachines("eu");

    [Fact]
    public async Task One_process_reads_an_own_and_a_shared_topic_correctly()
    {
        var python = RealParts.ConfluentPython();
        await _regions.StartAsync();
        var (owner, reader) = (await _regions.NewTenantAsync(), await _regions.NewTenantAsync());
        var (user, password, url) = (reader.Credential.Username, reader.Credential.Password, _regions.Url("eu"));
        var (own, shared) = (RegistryOf(reader), $"{RegistryOf(reader)}/contexts/input");
        await ImportFirstIdAsync(owner);
        await ImportFirstIdAsync(reader);
        await WriteAsync(owner, "orders", "pieces", 3);
        await WriteAsync(reader, "bills", "cents", 990);
        await owner.FedAsync("eu", "topic", "grant", "orders", "--to", reader.Name);

        var attached = await reader.FedAsync(
            "eu", "topic", "attach", $"{owner.Name}/orders", "--as", "input", "--uses-context", "-o", "json");
        Assert.Contains(shared, attached, StringComparison.Ordinal);

        Assert.Equal(990, Read(reader, "bills", own)["cents"]);
        Assert.Equal(3, Read(reader, "input", shared)["pieces"]);

        // Python's client names the subject, so the usual address is right too.
        string[] client = [Path.Combine(ScriptClient.Folder, "registry", "shared_topic.py"), _regions["eu"].TenantBootstrap];
        var lines = await Run.AsyncOk(python, [.. client, user, password, $"input={shared}", $"bills={own}", $"input={own}"]);
        Assert.Equal($"{Order}\n{Bill}\n{Order}\n", lines);

        using var http = new HttpClient();
        Assert.Contains("shared-ids-collide", await http.GetStringAsync($"{url}/v1/status"), StringComparison.Ordinal);
        http.DefaultRequestHeaders.Authorization = new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:{password}")));
        Assert.Contains(Bill, await http.GetStringAsync($"{url}/kafka/topics/bills/records?format=json"), StringComparison.Ordinal);
        Assert.Contains(Order, await http.GetStringAsync($"{url}/kafka/topics/input/records?format=json"), StringComparison.Ordinal);
        Assert.Contains(Order, await reader.FedAsync("eu", "consume", "input"), StringComparison.Ordinal);
    }

    public ValueTask DisposeAsync() => _regions.DisposeAsync();

    private static CachedSchemaRegistryClient Connect(TestTenant tenant, string url) =>
        new(new SchemaRegistryConfig { Url = url, BasicAuthUserInfo = $"{tenant.Credential.Username}:{tenant.Credential.Password}" });

    private static GenericRecord Read(TestTenant tenant, string topic, string url)
    {
        using var registry = Connect(tenant, url);
        using var consumer = new ConsumerBuilder<Ignore, GenericRecord>(new ConsumerConfig(tenant.Client("eu")) { GroupId = "dotnet" })
            .SetValueDeserializer(new AvroDeserializer<GenericRecord>(registry).AsSyncOverAsync()).Build();
        consumer.Assign(new TopicPartitionOffset(topic, 0, 0));
        return consumer.Consume(Wait.Limit).Message.Value;
    }

    private string RegistryOf(TestTenant tenant) => $"{_regions.Url("eu")}/registry/tenants/{tenant.Name}";

    /// <summary>The tenant then counts from 1, like one of an earlier release.</summary>
    private async Task ImportFirstIdAsync(TestTenant tenant)
    {
        using var http = new HttpClient();
        var user = $"{tenant.Credential.Username}:{tenant.Credential.Password}";
        http.DefaultRequestHeaders.Authorization = new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(user)));
        (await http.PutAsJsonAsync($"{RegistryOf(tenant)}/mode/first", new { mode = "IMPORT" })).EnsureSuccessStatusCode();
        var schema = new { schema = "\"int\"", id = 1, version = 1 };
        (await http.PostAsJsonAsync($"{RegistryOf(tenant)}/subjects/first/versions", schema)).EnsureSuccessStatusCode();
    }

    private async Task WriteAsync(TestTenant tenant, string topic, string field, int number)
    {
        await tenant.FedAsync("eu", "topic", "create", topic, "--partitions", "1");
        var schema = Avro.Schema.Parse($$"""{"type":"record","name":"Row","fields":[{"name":"{{field}}","type":"int"}]}""");
        var record = new GenericRecord((RecordSchema)schema);
        record.Add(field, number);
        using var registry = Connect(tenant, RegistryOf(tenant));
        using var producer = new ProducerBuilder<Null, GenericRecord>(tenant.Client("eu"))
            .SetValueSerializer(new AvroSerializer<GenericRecord>(registry)).Build();
        await producer.ProduceAsync(topic, new() { Value = record });
        Assert.Equal(2, (await registry.GetLatestSchemaAsync($"{topic}-value")).Id);
    }
}

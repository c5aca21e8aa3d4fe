using System.Net.Http.Json;
using System.Text;
using System.Text.Json;
using Confluent.Kafka;
using Protocol.Contracts.Control;
using Tests.Unit.SeveralClusters;

namespace Tests.Unit.Importing;

/// <summary>The registries of all regions follow the topic `_schemas` of an imported cluster.</summary>
public sealed class OldRegistryTests(RunningClusters regions) : IClassFixture<RunningClusters>, IDisposable
{
    private const string Deks = "dek-registry/v1/keks/k/deks";

    private readonly long _startMs = Hosting.Clock.System.WallMs;
    private readonly HttpClient _http = new();
    private readonly IProducer<string, string> _old =
        new ProducerBuilder<string, string>(new ProducerConfig { BootstrapServers = regions.Broker("eu-2") }).Build();

    [Fact]
    public async Task Ids_keep_their_schemas_while_the_home_and_the_tenant_move()
    {
        // These take several batches.
        await Task.WhenAll(Enumerable.Range(1000, 2000).Prepend(41).Prepend(1).Select(WriteOldAsync));
        await WriteOldKeyAsync(1);
        await regions.OutputAsync($"tenant import legacy --cluster eu-2 --credentials {regions.Folder}");
        var saved = await File.ReadAllTextAsync(Path.Combine(regions.Folder, "legacy.admin.json"));
        var password = JsonSerializer.Deserialize(saved, TenantJson.Default.IssuedCredential)!.Password;
        _http.DefaultRequestHeaders.Authorization =
            new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"legacy.admin:{password}")));
        await UntilReadableAsync(2999);
        await UntilReadableAsync(1);
        Assert.Equal((100_000_001, 41), (await RegisterAsync("new", "customer"), await RegisterAsync("s41", "old41")));
        using var refused = await _http.PostAsJsonAsync($"{UrlOf(0)}/tenants/legacy/old-registry", new { });
        Assert.Equal(System.Net.HttpStatusCode.NotFound, refused.StatusCode);

        await regions.OutputAsync("topic move _schemas --tenant legacy --to us");
        await WriteOldAsync(42);
        await UntilReadableAsync(42);
        await WriteOldKeyAsync(2);
        await UntilAsync(() => ReadAsync(1, $"{Deks}/s1/versions/2"), $"\"AAA2\",\"ts\":{_startMs + 2},");
        Assert.Contains("old registry manages", await CreateKeyAsync("s1", 3), StringComparison.Ordinal);
        Assert.Contains("BBBB", await CreateKeyAsync("new", 1), StringComparison.Ordinal);
        await regions.OutputAsync("tenant move legacy --to-cluster eu");
        await WriteOldAsync(43);
        await UntilReadableAsync(43);

        await WriteOldAsync(100_000_001);
        await UntilAsync(
            () => regions.Http.GetStringAsync($"{regions.Url}/v1/status"),
            "id 100000001 is s100000001 version 1 there, and new version 1 here");
        await UntilAsync(() => ReadAsync(0, 100_000_001), "customer");
        await regions.OutputAsync("cluster remove eu-2");
        Assert.Equal(200_000_001, await RegisterAsync("later", "later"));
        Assert.Contains("AAA1", await ReadAsync(0, $"{Deks}/s1"), StringComparison.Ordinal);
        Assert.Contains("BBBB", await ReadAsync(0, $"{Deks}/new"), StringComparison.Ordinal);
        Assert.Contains("BBBB", await CreateKeyAsync("s1", 3), StringComparison.Ordinal);
    }

    public void Dispose()
    {
        _http.Dispose();
        _old.Dispose();
    }

    private static string SchemaOf(string field) => $$"""{"type":"record","name":"R","fields":[{"name":"{{field}}","type":"string"}]}""";

    private static Task UntilAsync(Func<Task<string>> read, string text) =>
        Wait.UntilAsync(async () => (await read()).Contains(text, StringComparison.Ordinal), $"no answer has '{text}'");

    private string UrlOf(int region) => $"http://127.0.0.1:{new Uri(regions.Url).Port + (100 * region)}/registry";

    private async Task WriteOldAsync(int id) => await _old.ProduceAsync("_schemas", new()
    {
        Key = JsonSerializer.Serialize(new { keytype = "SCHEMA", subject = $"s{id}", version = 1, magic = 1 }),
        Value = JsonSerializer.Serialize(new { subject = $"s{id}", version = 1, id, schema = SchemaOf($"old{id}"), deleted = false }),
    });

    private Task UntilReadableAsync(int id) =>
        Task.WhenAll(Enumerable.Range(0, 2).Select(region => UntilAsync(() => ReadAsync(region, id), $"old{id}")));

    private async Task WriteOldKeyAsync(int version)
    {
        await WriteAsync("""{"type":"KEK","tenant":"default","name":"k"}""", """{"type":"KEK","kmsType":"t","kmsKeyId":"i"}""");
        await WriteAsync(
            $$"""{"type":"DEK","tenant":"default","kekName":"k","subject":"s1","algorithm":"AES256_GCM","version":{{version}}}""",
            $$"""{"type":"DEK","encryptedKeyMaterial":"AAA{{version}}","deleted":false}""");
        await _old.ProduceAsync("_schemas", new()
        {
            Key = """{"keytype":"SCHEMA","subject":"secret","version":1,"magic":1}""",
            Value = """{"id":7,"schema":"\"string\"","ruleSet":{"domainRules":[{"name":"r","type":"ENCRYPT"}]}}""",
        });

        Task WriteAsync(string key, string value) => _old.ProduceAsync(
            "_dek_registry_keys", new() { Key = key, Value = value, Timestamp = new(_startMs + version, TimestampType.CreateTime) });
    }

    private async Task<string> CreateKeyAsync(string subject, int version)
    {
        using var answer = await _http.PostAsJsonAsync($"{UrlOf(1)}/{Deks}/{subject}", new { version, encryptedKeyMaterial = "BBBB" });
        return await answer.Content.ReadAsStringAsync();
    }

    private Task<string> ReadAsync(int region, int id) => ReadAsync(region, $"schemas/ids/{id}");

    private async Task<string> ReadAsync(int region, string path)
    {
        using var answer = await _http.GetAsync($"{UrlOf(region)}/{path}");
        return await answer.Content.ReadAsStringAsync();
    }

    private async Task<int> RegisterAsync(string subject, string field)
    {
        using var answer = await _http.PostAsJsonAsync($"{UrlOf(1)}/subjects/{subject}/versions", new { schema = SchemaOf(field) });
        var body = await answer.Content.ReadFromJsonAsync<JsonElement>();
        Assert.True(answer.IsSuccessStatusCode, $"{body}");
        return body.GetProperty("id").GetInt32();
    }
}

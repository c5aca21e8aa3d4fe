using System.Net.Http.Json;
using System.Text;
using Confluent.Kafka;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>Confluent's serializers for JavaScript and Python encrypt a field. Each has a topic with its name, and reads both.</summary>
public sealed class EncryptedFieldsTests : IAsyncDisposable
{
    private const string Secret = "the owner's secret";
    private const string Schema = """{"type":"record","name":"P","fields":[{"name":"card","type":"string","confluent:tags":["PII"]}]}""";

    private static readonly string[] Clients = ["node", "python"];

    private readonly TestFederation _regions = TestFederation.OfSingleMachines("us", "eu");
    private readonly HttpClient _http = new();
    private TestTenant _owner = null!;

    [Fact]
    public async Task Fields_stay_readable_after_the_loss_of_a_region_and_a_rotation()
    {
        RealParts.ConfluentPython();
        RealParts.Need(Directory.Exists(Path.Combine(ScriptClient.Folder, "node_modules")), "npm ci in Tests/World/clients");
        await _regions.StartAsync();
        _owner = await _regions.NewTenantAsync();
        _http.DefaultRequestHeaders.Authorization = new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(UserOf(_owner))));
        foreach (var topic in Clients)
        {
            await _owner.FedAsync("us", "topic", "create", topic, "--partitions", "1", "--home", "eu", "--mirror", "us");
            await RegisterAsync(topic);
        }

        var reader = await _regions.NewTenantAsync();
        await _owner.FedAsync("us", "topic", "grant", "node", "--to", reader.Name);
        await reader.FedAsync("us", "topic", "attach", $"{_owner.Name}/node", "--as", "cards");
        await WriteAsync("eu", "first card", daysAhead: 0);
        var mirrored = Clients.SelectMany(topic => Consume(_owner, topic, count: 1)).ToArray();
        await _regions["eu"].KillAsync();
        await ExpectAsync(_owner, Registry("us"), mirrored, "first card", "first card");

        await _regions.FedAsync("us", "failover", "--no-clients", "--region", "eu", "--accept-loss");
        await WriteAsync("us", "second card", daysAhead: 2);
        foreach (var topic in Clients)
        {
            Assert.Equal("[1,2]", await _http.GetStringAsync($"{Registry("us")}/dek-registry/v1/keks/{topic}/deks/{topic}-value/versions"));
        }

        var (context, shared) = ($"{Registry("us")}/contexts/cards", Consume(reader, "cards", count: 2));
        await ExpectAsync(reader, context, shared, "first card", "second card");
        var encrypted = Assert.Single(await RunAsync("node", context, UserOf(reader), "another secret", "read", shared[0]));
        Assert.EndsWith(encrypted, Encoding.Latin1.GetString(Convert.FromBase64String(shared[0].Split(':')[1])), StringComparison.Ordinal);

        await _regions["eu"].StartAsync();
        await Run.UntilTopicsReadyAsync(_regions.Url("eu"));
        var all = Clients.SelectMany(topic => Consume(_owner, topic, count: 2)).ToArray();
        await ExpectAsync(_owner, Registry("eu"), all, "first card", "second card", "first card", "second card");
    }

    public ValueTask DisposeAsync()
    {
        _http.Dispose();
        return _regions.DisposeAsync();
    }

    private static string UserOf(TestTenant tenant) => $"{tenant.Credential.Username}:{tenant.Credential.Password}";

    private static async Task<string[]> RunAsync(string client, params string[] arguments)
    {
        var (program, script) = client == "node" ? (RealParts.Program("node"), "fields.mjs") : (RealParts.ConfluentPython(), "fields.py");
        var output = await Run.AsyncOk(program, [Path.Combine(ScriptClient.Folder, "encryption", script), .. arguments]);
        return output.Split('\n', StringSplitOptions.RemoveEmptyEntries);
    }

    private static Task ExpectAsync(TestTenant tenant, string registry, string[] records, params string[] cards) => Task.WhenAll(
        Clients.Select(async one => Assert.Equal(cards, await RunAsync(one, [registry, UserOf(tenant), Secret, "read", .. records]))));

    /// <summary>The first records of a topic in us, as TOPIC:BASE64.</summary>
    private static string[] Consume(TestTenant tenant, string topic, int count)
    {
        var config = new ConsumerConfig(tenant.Client("us")) { GroupId = "unused", EnableAutoCommit = false };
        using var consumer = new ConsumerBuilder<Ignore, byte[]>(config).Build();
        consumer.Assign(new TopicPartitionOffset(topic, 0, 0));
        return [.. Enumerable.Range(0, count).Select(_ => $"{topic}:{Convert.ToBase64String(consumer.Consume(Wait.Limit).Message.Value)}")];
    }

    private string Registry(string region) => $"{_regions.Url(region)}/registry";

    private async Task RegisterAsync(string topic)
    {
        var parameters = new Dictionary<string, string>
        {
            ["encrypt.kek.name"] = topic, ["encrypt.kms.type"] = "local-kms", ["encrypt.kms.key.id"] = "id",
            ["encrypt.dek.expiry.days"] = "1",
        };
        string[] tags = ["PII"];
        var (kind, mode, onFailure) = ("TRANSFORM", "WRITEREAD", "ERROR,NONE");
        object[] domainRules = [new { name = "pii", kind, mode, type = "ENCRYPT", tags, @params = parameters, onFailure }];
        using var answer = await _http.PostAsJsonAsync(
            $"{Registry("eu")}/subjects/{topic}-value/versions", new { schema = Schema, ruleSet = new { domainRules } });
        Assert.True(answer.IsSuccessStatusCode, await answer.Content.ReadAsStringAsync());
    }

    private Task WriteAsync(string region, string card, int daysAhead) => Task.WhenAll(Clients.Select(async client =>
    {
        var lines = await RunAsync(client, Registry(region), UserOf(_owner), Secret, "write", client, card, $"{daysAhead}");
        var value = Convert.FromBase64String(lines.Single());
        Assert.DoesNotContain(card, Encoding.Latin1.GetString(value), StringComparison.Ordinal);
        var config = new ProducerConfig(_owner.Client(region)) { EnableIdempotence = true };
        using var producer = new ProducerBuilder<Null, byte[]>(config).Build();
        await producer.ProduceAsync(client, new() { Value = value });
    }));
}

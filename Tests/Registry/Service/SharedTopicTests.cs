using SchemaRegistry.Core.Languages;
using SchemaRegistry.Service;
using SchemaRegistry.Service.Log;
using SchemaRegistry.Service.Tenants;
using Xunit;

namespace Tests.Registry.Service;

/// <summary>Tenant billing reads the topic orders of shop as input.</summary>
public sealed class SharedTopicTests : IAsyncLifetime
{
    private const string Reader = "/tenants/billing";
    private const string Shared = Reader + "/contexts/input";
    private const string Money = """ "references":[{"name":"Money","subject":"money","version":1}]""";

    private RegistryHost _host = null!;
    private bool _isGranted = true;

    public async ValueTask InitializeAsync()
    {
        _host = await StartAsync(WriteHome.Here);
        await RegisterAsync("shop", "money", "Money", "int");
        await RegisterAsync("shop", "orders-value", "Order", "Money", Money);
        await RegisterAsync("shop", "orders-Refund", "Refund", "int");
        await RegisterAsync("shop", "money", "Money", "long");
        await RegisterAsync("shop", "orders-eu-value", "Secret", "int");
        await RegisterAsync("shop", "orders-draft", "Secret", "long");
        await RegisterAsync("billing", "money", "Money", "string");
    }

    public ValueTask DisposeAsync() => _host.DisposeAsync();

    [Fact]
    public async Task A_reader_gets_the_schemas_of_the_topic_and_no_others()
    {
        (await _host.GetAsync($"{Shared}/subjects")).Is("""["money","orders-Refund","orders-value"]""");
        (await _host.GetAsync($"{Shared}/subjects/money/versions")).Is("[1]");
        (await _host.GetAsync($"{Shared}/subjects/input-value/versions/latest/schema")).Is(Record("Order", "Money"));
        foreach (var id in Enumerable.Range(4, 3))
        {
            (await _host.GetAsync($"{Shared}/schemas/ids/{id}")).IsError(404, 40403);
            (await _host.GetAsync($"{Reader}/schemas/ids/{id}?subject=input-value")).IsError(404, 40403);
        }

        (await _host.GetAsync("/tenants/other/contexts/input/schemas/ids/1")).IsError(404, 40403);
        _isGranted = false;
        (await _host.GetAsync($"{Shared}/schemas/ids/1")).IsError(404, 40403);
    }

    [Fact]
    public async Task At_the_usual_address_the_subject_and_then_the_references_lead_to_the_owner()
    {
        var order = await _host.GetAsync($"{Reader}/schemas/ids/2?subject=input-value");
        var money = order.Json.GetProperty("references")[0].GetProperty("subject").GetString();
        (await _host.GetAsync($"{Reader}/subjects/{money}/versions/1/schema")).Is(Record("Money", "int"));
        (await _host.GetAsync($"{Reader}/schemas/ids/1/schema")).Is(Record("Money", "string"));
    }

    [Theory]
    [InlineData("POST", Shared + "/subjects/orders-value/versions")]
    [InlineData("POST", Reader + "/subjects/input-value/versions")]
    [InlineData("DELETE", Reader + "/subjects/:.input:orders-value")]
    [InlineData("PUT", Shared + "/config")]
    [InlineData("GET", Shared + "/exporters")]
    [InlineData("GET", Shared + "/shared-topics/any")]
    public async Task A_reader_changes_nothing_and_reads_nothing_else(string method, string path) =>
        (await _host.SendAsync(method, path, "{}")).IsError(403, 403);

    [Fact]
    public async Task Conflicts_with_own_schemas_are_named()
    {
        (await _host.GetAsync($"{Reader}/shared-topics/input")).Is("""{"hiddenSubjects":[],"collidingIds":[1]}""");
        (await _host.GetAsync($"{Reader}/schema-ids")).Is("""{"ids":[1]}""");
        await RegisterAsync("billing", ":.bills:any", "Bill", "int");
        await RegisterAsync("billing", "bills-key", "Bill", "int");
        (await _host.GetAsync($"{Reader}/shared-topics/bills")).Is("""{"hiddenSubjects":[":.bills:any","bills-key"]}""");
    }

    [Fact]
    public async Task A_region_that_is_behind_asks_the_home_of_the_owner()
    {
        await using var mirror = await StartAsync(WriteHome.At(_host.Node.Url));
        (await mirror.GetAsync($"{Shared}/schemas/ids/3/schema")).Is(Record("Refund", "int"));
        (await mirror.GetAsync($"{Shared}/schemas/ids/5")).IsError(404, 40403);
    }

    [Fact]
    public async Task A_reader_gets_the_wrapped_keys_of_the_topic_and_no_others()
    {
        await KeysApiTests.RunBelowAsync(_host, "/tenants/shop", """
            POST / {"name":"k","kmsProps":{"user":"t","encrypt.alternate.kms.key.ids":"j"},"kmsType":"t","kmsKeyId":"i","doc":"d"} => ok
            POST / {"name":"other","kmsType":"t","kmsKeyId":"i"} => ok
            POST /k/deks/orders-value {"encryptedKeyMaterial":"AAAA"} => ok
            POST /k/deks/orders-eu-value {"encryptedKeyMaterial":"BBBB"} => ok
            POST /other/deks/input-value {"encryptedKeyMaterial":"CCCC"} => ok
            """);
        await using var mirror = await StartAsync(WriteHome.At(_host.Node.Url));
        foreach (var host in new[] { _host, mirror })
        {
            await KeysApiTests.RunBelowAsync(host, Shared, """
                GET / => ["k"]
                GET /k => "kmsProps":{"encrypt.alternate.kms.key.ids":"j"},"shared"
                GET /k/deks => ["input-value"]
                GET /k/deks/input-value/versions/-1 => "input-value","version":1,"algorithm":"AES256_GCM","encryptedKeyMaterial":"AAAA"
                GET /k/deks/input-eu-value => error 40470
                GET /k/deks/orders-eu-value => error 40470
                GET /k/deks/orders-eu-value/versions => []
                GET /other => error 40470
                GET /other/deks/input-value => error 40470
                POST /k/deks/input-value {"version":2,"encryptedKeyMaterial":"DDDD"} => error 403
                DELETE /k/deks/input-value => error 403
                """);
        }

        _isGranted = false;
        await KeysApiTests.RunBelowAsync(_host, Shared, "GET /k/deks/input-value => error 40470");
    }

    private static string Record(string name, string type) =>
        $$"""{"type":"record","name":"{{name}}","fields":[{"name":"f","type":"{{type}}"}]}""";

    private Task<RegistryHost> StartAsync(WriteHome ofShop) => RegistryHost.StartAsync(options => options with
    {
        Directory = new ByPath(),
        Languages = SchemaLanguages.Of,
        OpenLog = static _ => new MemorySchemaLog(new()),
        HomeOf = tenant => tenant == "shop" ? ofShop : WriteHome.Here,
        SharedTopicOf = (reader, alias) => (reader, alias, _isGranted) is ("billing", "input", true)
            ? new("shop", "orders", alias, IsHere: true, "Bearer region")
            : null,
    });

    private async Task RegisterAsync(string tenant, string subject, string name, string type, string? more = null)
    {
        var body = RegistryHost.Schema(Record(name, type), more);
        var reply = await _host.SendAsync("POST", $"/tenants/{tenant}/subjects/{subject}/versions", body);
        Assert.True(reply.Json.TryGetProperty("id", out _), reply.Text);
    }

    private sealed class ByPath : ITenantDirectory
    {
        public IReadOnlyCollection<string> Names => ["shop", "billing"];

        public TenantAnswer Find(TenantQuestion question) => new(200, question.PathTenant!, OpenRights.All);
    }
}

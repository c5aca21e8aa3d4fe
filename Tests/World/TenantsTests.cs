using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Protocol.Contracts.Control;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>The schema registries of two regions as tenants see them.</summary>
public sealed class TenantsTests
{
    [Fact]
    public async Task A_tenants_Kafka_credential_also_opens_its_schema_registry()
    {
        await using var federation = new FederationProcess(["eu", "us"]);
        await federation.StartAsync();
        await federation.FedAsync("tenant", "create", "acme");
        await federation.FedAsync("tenant", "create", "other");
        var acme = await CredentialAsync(federation, "acme");
        using var http = new HttpClient();
        const string schema = """{"schema":"\"string\""}""";
        Assert.Equal(
            (HttpStatusCode.OK, """{"id":1812525462}"""),
            await SendAsync(http, acme, HttpMethod.Post, $"{federation.Url("us")}/registry/subjects/s/versions", schema));
        await Wait.UntilAsync(
            async () => await SendAsync(http, acme, HttpMethod.Get, $"{federation.Url("eu")}/registry/subjects") is (HttpStatusCode.OK, """["s"]"""),
            () => $"the schema is not in the other region:\n{federation.Output}");
        Assert.Equal((HttpStatusCode.OK, "[]"), await SendAsync(http, await CredentialAsync(federation, "other"), HttpMethod.Get, $"{federation.Url("eu")}/registry/subjects"));
        Assert.Equal((HttpStatusCode.OK, "[]"), await SendAsync(http, null, HttpMethod.Get, $"{federation.Url("eu")}/registry/subjects"));
        Assert.Equal(HttpStatusCode.Unauthorized, (await SendAsync(http, "acme.app:wrong", HttpMethod.Get, $"{federation.Url("eu")}/registry/subjects")).Status);
    }

    [Fact(Explicit = true)]
    public async Task The_home_of_a_tenants_schemas_moves_with_its_topics()
    {
        await using var federation = new FederationProcess(["eu", "us"]);
        await federation.StartAsync();
        await federation.FedAsync("tenant", "create", "acme");
        var acme = await CredentialAsync(federation, "acme");
        foreach (var topic in (string[])["orders", "payments"])
        {
            await federation.FedAsync("topic", "create", topic, "--tenant", "acme", "--home", "eu", "--mirror", "us");
        }

        // The first schema is registered in eu, so that region becomes the home of the schemas.
        using var http = new HttpClient();
        var schemas = new Dictionary<int, string>();
        await RegisterInAllRegionsAsync(federation, http, acme, schemas);
        string[] all = ["_schemas", "orders", "payments"];
        Assert.Equal(all, await MoveAsync(federation, "us", "topic", "move", "*", "--tenant", "acme", "--to", "us"));
        await RegisterInAllRegionsAsync(federation, http, acme, schemas);
        Assert.Equal(all, await MoveAsync(federation, "eu", "region", "drain", "--no-clients", "us"));
        await RegisterInAllRegionsAsync(federation, http, acme, schemas);
    }

    [Fact]
    public async Task Tenants_of_a_file_have_registries_of_their_own_and_lose_them_when_it_says_so()
    {
        var file = Path.Combine(Path.GetTempPath(), $"tenants-{Guid.NewGuid():N}.json");
        await File.WriteAllTextAsync(file, FileOf("a-token", "b-token"));
        try
        {
            await using var federation = new FederationProcess(["eu", "us"], "--tenants", file);
            await federation.StartAsync();
            using var http = new HttpClient();
            const string schema = """{"schema":"\"string\""}""";
            Assert.Equal((HttpStatusCode.OK, """{"id":1}"""), await SendAsync(http, "a-token", HttpMethod.Post, $"{federation.Url("us")}/registry/subjects/s/versions", schema));
            Assert.Equal((HttpStatusCode.OK, """["s"]"""), await SendAsync(http, "a-token", HttpMethod.Get, $"{federation.Url("eu")}/registry/subjects"));
            Assert.Equal((HttpStatusCode.OK, "[]"), await SendAsync(http, "b-token", HttpMethod.Get, $"{federation.Url("eu")}/registry/subjects"));
            Assert.Equal(HttpStatusCode.Unauthorized, (await SendAsync(http, "c-token", HttpMethod.Get, $"{federation.Url("eu")}/registry/subjects")).Status);
            Assert.Equal(HttpStatusCode.Unauthorized, (await SendAsync(http, null, HttpMethod.Get, $"{federation.Registry("us")}/subjects")).Status);

            // A token that is taken out, without a restart; another's stays.
            await File.WriteAllTextAsync(file, FileOf("a-new-token", "b-token"));
            foreach (var region in federation.Regions)
            {
                await Wait.UntilAsync(
                    async () => (await SendAsync(http, "a-token", HttpMethod.Get, $"{federation.Url(region)}/registry/subjects")).Status == HttpStatusCode.Unauthorized,
                    () => $"{region} still takes a token that is not in the file:\n{federation.Output}");
            }

            Assert.Equal((HttpStatusCode.OK, """["s"]"""), await SendAsync(http, "a-new-token", HttpMethod.Get, $"{federation.Url("us")}/registry/subjects"));
            Assert.Equal(HttpStatusCode.OK, (await SendAsync(http, "b-token", HttpMethod.Get, $"{federation.Url("us")}/registry/subjects")).Status);

            // A tenant that comes: its log is made while everything runs, in both regions.
            await File.WriteAllTextAsync(file, FileOf("a-new-token", "b-token", "late-token"));
            await Wait.UntilAsync(
                async () => (await SendAsync(http, "late-token", HttpMethod.Post, $"{federation.Url("us")}/registry/subjects/l/versions", schema)) is (HttpStatusCode.OK, """{"id":1}"""),
                () => $"a new tenant cannot register:\n{federation.Output}");
            Assert.Equal((HttpStatusCode.OK, """["l"]"""), await SendAsync(http, "late-token", HttpMethod.Get, $"{federation.Url("us")}/registry/subjects"));
            await Wait.UntilAsync(
                async () => (await SendAsync(http, "late-token", HttpMethod.Get, $"{federation.Url("eu")}/registry/subjects")) is (HttpStatusCode.OK, """["l"]"""),
                () => $"a new tenant's schema is not in its home:\n{federation.Output}");
        }
        finally
        {
            File.Delete(file);
        }
    }

    /// <summary>Kafka does not tell '.' from '_' in topics, so a topic that the cluster has already keeps a tenant's log from being made.</summary>
    [Fact(Explicit = true)]
    public async Task A_tenant_whose_log_cannot_be_made_takes_no_other_tenants_registry_away()
    {
        var file = Path.Combine(Path.GetTempPath(), $"tenants-{Guid.NewGuid():N}.json");
        await File.WriteAllTextAsync(file, $$"""{ "tenants": [ { "name": "acme", "tokens": [ {{Token("a-token")}} ] } ] }""");
        try
        {
            await using var federation = new FederationProcess(["eu", "us"], "--tenants", file);
            await federation.StartAsync();
            using var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = federation.Broker("eu") }).Build();
            await admin.CreateTopicsAsync([new TopicSpecification { Name = "blocked__schemas", NumPartitions = 1, ReplicationFactor = 1 }]);
            await federation.StopAsync();
            await File.WriteAllTextAsync(
                file,
                $$"""{ "tenants": [ { "name": "blocked", "tokens": [ {{Token("b-token")}} ] }, { "name": "acme", "tokens": [ {{Token("a-token")}} ] } ] }""");
            await federation.StartAsync();
            using var http = new HttpClient();
            const string schema = """{"schema":"\"string\""}""";
            var registered = (HttpStatusCode.OK, """{"id":1}""");
            Assert.Equal(registered, await SendAsync(http, "a-token", HttpMethod.Post, $"{federation.Url("us")}/registry/subjects/s/versions", schema));
            foreach (var region in federation.Regions)
            {
                var degraded = (HttpStatusCode.OK, "degraded\nthe schema logs of 1 of 2 tenants cannot be read or written\n");
                await Wait.UntilAsync(
                    async () => await SendAsync(http, null, HttpMethod.Get, $"{federation.Registry(region)}/health") == degraded,
                    () => $"{region} does not say that a tenant has no registry:\n{federation.Output}");
            }

            // What was in the way is gone: nothing has to be restarted.
            await admin.DeleteTopicsAsync(["blocked__schemas"]);
            await Wait.UntilAsync(
                async () => await SendAsync(http, "b-token", HttpMethod.Post, $"{federation.Url("us")}/registry/subjects/s/versions", schema) == registered,
                () => $"the tenant has no registry yet:\n{federation.Output}");
        }
        finally
        {
            File.Delete(file);
        }
    }

    /// <summary>Runs a command that moves homes to a region. Returns the names of the topics that have moved.</summary>
    private static async Task<IEnumerable<string>> MoveAsync(FederationProcess federation, string to, params string[] command)
    {
        var moves = JsonSerializer.Deserialize(await federation.FedAsync([.. command, "-o", "json"]), MoveJson.Default.MoveList)!.Moves;
        Assert.All(moves, move => Assert.Equal(("done", to), (move.State, move.To)));
        return moves.Select(static move => move.Topic).Order(StringComparer.Ordinal);
    }

    /// <summary>Registers a new schema in each region. Returns when every region has all schemas.</summary>
    /// <param name="schemas">All schemas by their ids. The new ones are added.</param>
    private static async Task RegisterInAllRegionsAsync(FederationProcess federation, HttpClient http, string token, Dictionary<int, string> schemas)
    {
        foreach (var region in federation.Regions)
        {
            var schema = $$"""{"type":"enum","name":"E{{schemas.Count}}","symbols":["A"]}""";
            var (status, body) = await SendAsync(
                http, token, HttpMethod.Post, $"{federation.Url(region)}/registry/subjects/s{schemas.Count}/versions", JsonSerializer.Serialize(new { schema }));
            Assert.True(status == HttpStatusCode.OK, $"{region} registers no schema: {status} {body}");
            using var answer = JsonDocument.Parse(body);
            schemas.Add(answer.RootElement.GetProperty("id").GetInt32(), schema);
        }

        foreach (var region in federation.Regions)
        {
            foreach (var (id, schema) in schemas)
            {
                await Wait.UntilAsync(
                    async () => await SendAsync(http, token, HttpMethod.Get, $"{federation.Url(region)}/registry/schemas/ids/{id}") is (HttpStatusCode.OK, var body)
                        && JsonSerializer.Deserialize<JsonElement>(body).GetProperty("schema").GetString() == schema,
                    () => $"{region} does not have schema {id}:\n{federation.Output}");
            }
        }
    }

    /// <summary>Creates a credential. Returns user name and password, separated by ':'.</summary>
    private static async Task<string> CredentialAsync(FederationProcess federation, string tenant)
    {
        using var json = JsonDocument.Parse(await federation.FedAsync("credential", "create", "app", "--tenant", tenant, "-o", "json"));
        return $"{json.RootElement.GetProperty("username").GetString()}:{json.RootElement.GetProperty("password").GetString()}";
    }

    private static string FileOf(string a, string b, string? late = null)
    {
        var third = late is null ? "" : $$""", { "name": "late", "tokens": [ {{Token(late)}} ] }""";
        return $$"""{ "tenants": [ { "name": "acme", "tokens": [ {{Token(a)}} ] }, { "name": "other", "tokens": [ {{Token(b)}} ] }{{third}} ] }""";
    }

    private static string Token(string token) =>
        $$"""{ "sha256": "{{Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(token)))}}", "permissions": [ { "operations": ["*"], "subjects": ["*"] } ] }""";

    /// <summary>Sends a request. Repeats it while the registry answers with status 500 or more, as clients do.</summary>
    /// <param name="token">A token, or a user name and a password separated by ':'; null: the request has no credentials.</param>
    private static async Task<(HttpStatusCode Status, string Body)> SendAsync(HttpClient http, string? token, HttpMethod method, string url, string? body = null)
    {
        (HttpStatusCode Status, string Body) last = default;
        await Wait.UntilAsync(
            async () =>
            {
                using var request = new HttpRequestMessage(method, url);
                if (token is not null)
                {
                    request.Headers.Authorization = token.Contains(':') ? new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(token))) : new("Bearer", token);
                }

                request.Content = body is null ? null : new StringContent(body, Encoding.UTF8, "application/vnd.schemaregistry.v1+json");
                using var answer = await http.SendAsync(request);
                last = (answer.StatusCode, await answer.Content.ReadAsStringAsync());
                return (int)last.Status < 500;
            },
            () => $"{method} {url} gives {last}");
        return last;
    }
}

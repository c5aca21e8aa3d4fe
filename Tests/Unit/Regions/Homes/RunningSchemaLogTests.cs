using System.Net;
using System.Net.Http.Json;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Confluent.Kafka;
using Kernel;
using Tests.Unit.GroupOperations;

namespace Tests.Unit.Homes;

/// <summary>The registries of two regions in this process, and their logs. Each test has its own regions.</summary>
public sealed class RunningSchemaLogTests
{
    [Fact]
    public async Task The_log_moves_with_all_topics_and_with_a_drain()
    {
        await using var regions = new RunningRegions();
        await regions.InitializeAsync();
        Assert.Equal(1, await RegisterAsync(regions, "int"));

        await regions.RowsAsync("topic move * --tenant demo --to us");
        Assert.Equal(("us", 2), (await HomeAsync(regions), await RegisterAsync(regions, "long")));
        await regions.RowsAsync("region drain us --no-clients");
        Assert.Equal(("eu", 3), (await HomeAsync(regions), await RegisterAsync(regions, "float")));
    }

    /// <summary>Its record is twice as long, because each character is escaped. Kafka's default takes one of 1 MiB.</summary>
    [Fact]
    public async Task The_longest_schema_reaches_the_mirror()
    {
        await using var regions = new RunningRegions();
        await regions.InitializeAsync();
        const string Frame = """{"type":"enum","name":"E","doc":"DOC","symbols":["A"]}""";
        var doc = string.Concat(Enumerable.Repeat("\\\"", (Limits.DefaultMaxSchemaChars - Frame.Length) / 2));
        var schema = Frame.Replace("DOC", doc, StringComparison.Ordinal);

        Assert.Equal(1, await RegisterAsync(regions, "long", schema));
        var read = await regions.Http.GetFromJsonAsync<JsonNode>($"{regions.Url("us")}/registry/schemas/ids/1");
        Assert.Equal(schema, (string?)read!["schema"]);
    }

    /// <summary>Kafka does not tell '.' from '_' in topics, so blocked__schemas keeps blocked._schemas from being created.</summary>
    [Fact]
    public async Task A_tenant_whose_log_cannot_be_created_delays_no_other_and_gets_it_later()
    {
        var file = Path.GetTempFileName();
        await File.WriteAllTextAsync(file, """{ "tenants": [{ "name": "first" }] }""");
        await using var regions = new RunningRegions { TenantsFile = file };
        await regions.InitializeAsync();
        using var admin = new AdminClientBuilder(new ClientConfig { BootstrapServers = $"127.0.0.1:{regions.BrokerPort}" }).Build();
        await admin.CreateTopicsAsync([new() { Name = "blocked__schemas", NumPartitions = 1, ReplicationFactor = 1 }]);
        bool HasLog(string tenant) => admin.GetMetadata(TimeSpan.FromMinutes(1)).Topics.Exists(one => one.Topic == $"{tenant}._schemas");

        await File.WriteAllTextAsync(file, """{ "tenants": [{ "name": "blocked" }, { "name": "other" }] }""");
        await Wait.UntilAsync(() => HasLog("other"));
        Assert.False(HasLog("blocked"));

        await admin.DeleteTopicsAsync(["blocked__schemas"]);
        await Wait.UntilAsync(() => HasLog("blocked"));
        File.Delete(file);
    }

    [Fact]
    public async Task Brokers_and_gateways_close_idle_connections_and_the_registries_connect_again()
    {
        await using var regions = new RunningRegions { Properties = { ["connections.max.idle.ms"] = "1000" } };
        await regions.InitializeAsync();
        Assert.Equal(1, await RegisterAsync(regions, "int"));

        // By then, the connections that were idle before are closed too.
        await Task.WhenAll(UntilClosedAsync(IPEndPoint.Parse(regions.Gateway()).Port), UntilClosedAsync(regions.BrokerPort));

        await regions.RowsAsync("topic create orders --home eu --mirror us");
        Assert.Equal(2, await RegisterAsync(regions, "long"));
    }

    private static async Task UntilClosedAsync(int port)
    {
        using var silent = new TcpClient();
        await silent.ConnectAsync(IPAddress.Loopback, port);
        Assert.Equal(0, await silent.GetStream().ReadAsync(new byte[1]).AsTask().WaitAsync(TimeSpan.FromMinutes(1)));
    }

    private static async Task<string?> HomeAsync(RunningRegions regions) =>
        (string?)(await regions.Http.GetFromJsonAsync<JsonNode>($"{regions.Url()}/v1/topics/_schemas"))!["home"];

    /// <summary>Registers a schema through us, by default the type that the subject names. Repeats it as clients do.</summary>
    private static async Task<int> RegisterAsync(RunningRegions regions, string subject, string? schema = null)
    {
        var (url, text) = ($"{regions.Url("us")}/registry/subjects/{subject}/versions", "");
        await Wait.UntilAsync(async () =>
        {
            using var answer = await regions.Http.PostAsJsonAsync(url, new { schema = schema ?? $"\"{subject}\"" });
            text = await answer.Content.ReadAsStringAsync();
            return answer.StatusCode < HttpStatusCode.InternalServerError;
        });
        return (int?)JsonNode.Parse(text)!["id"] ?? throw new InvalidOperationException(text);
    }
}

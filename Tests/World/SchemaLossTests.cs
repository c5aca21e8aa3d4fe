using System.Net;
using System.Net.Http.Json;
using System.Text.Json;
using System.Text.Json.Nodes;
using Confluent.Kafka;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>A schema is registered and used while the mirror's region is frozen. Then the home is lost, and returns.</summary>
public sealed class SchemaLossTests(ITestOutputHelper output) : IAsyncDisposable
{
    private const int Records = 5;
    private static readonly HttpClient Http = new() { Timeout = Wait.Limit };
    private readonly TestFederation _regions = TestFederation.OfSingleMachines("us", "eu");

    [Fact(Explicit = true)]
    public async Task Each_record_that_survives_or_is_reconciled_has_its_schema()
    {
        await _regions.StartAsync();
        await FedAsync("topic create orders --partitions 1 --home eu --mirror us");
        await RegisterAsync("us", "First");
        await FedAsync("topic move _schemas --to eu");
        using var producer = new ProducerBuilder<Null, string>(new ProducerConfig { BootstrapServers = _regions.Gateway("eu") })
            .SetLogHandler(static (_, _) => { }).SetErrorHandler(static (_, _) => { }).Build();
        await producer.ProduceAsync("orders", new() { Value = await RegisterAsync("eu", "First") });
        await Replicas.FollowAsync(_regions.Gateway("eu"), _regions.Gateway("us"), "orders", 1, () => _regions.Output);

        _regions["us"][1].Freeze();
        var second = await RegisterAsync("eu", "Second");
        for (var i = 0; i < Records; i++)
        {
            await producer.ProduceAsync("orders", new() { Value = second });
        }

        await _regions["eu"].KillAsync();
        _regions["us"][1].Thaw();
        await FedAsync("failover --no-clients --region eu --accept-loss");
        await RequireSchemasAsync(atLeast: 1);

        await _regions["eu"].StartAsync();
        List<JsonNode?> moves = [];
        await Wait.UntilAsync(
            async () => (moves = [.. JsonNode.Parse(await FedAsync("moves -o json"))!["moves"]!.AsArray()])
                .TrueForAll(static move => (string?)move!["loss"] is "kept" or "none"),
            () => $"{string.Join('\n', moves)}\n{_regions.Output}");
        foreach (var fork in moves.Select(static move => (string?)move!["fork"]).OfType<string>().Order(StringComparer.Ordinal))
        {
            output.WriteLine(await FedAsync($"moves reconcile {fork}"));
        }

        await RequireSchemasAsync(atLeast: 1 + Records);
    }

    public ValueTask DisposeAsync() => _regions.DisposeAsync();

    private Task<string> FedAsync(string command)
    {
        output.WriteLine($"fed {command}");
        return _regions.FedAsync("us", command.Split(' '));
    }

    /// <summary>Returns the schema's id, which the test writes as a record's value.</summary>
    private async Task<string> RegisterAsync(string region, string name)
    {
        var schema = $$"""{"type":"record","name":"{{name}}","fields":[]}""";
        using var answer = await Http.PostAsJsonAsync($"{_regions.Url(region)}/registry/subjects/{name}/versions", new { schema });
        return $"{(await answer.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<JsonElement>()).GetProperty("id")}";
    }

    private async Task RequireSchemasAsync(int atLeast)
    {
        foreach (var (_, offset, id) in Replicas.ReadAll(_regions.Gateway("us"), "orders", 1, atLeast))
        {
            using var answer = await Http.GetAsync($"{_regions.Url("us")}/registry/schemas/ids/{id}");
            output.WriteLine($"offset {offset} has schema {id}: {answer.StatusCode}");
            Assert.Equal(HttpStatusCode.OK, answer.StatusCode);
        }
    }
}

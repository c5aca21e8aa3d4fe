using System.Text.Json;
using System.Text.Json.Nodes;
using Federation.Bridge;
using Federation.Bridge.Http;
using Microsoft.Extensions.Time.Testing;

namespace Tests.Unit.Bridge;

/// <summary>What a request does when its records have used up the work that their schemas may cause.</summary>
[Collection(nameof(BridgeWorld))]
public sealed class ConversionWorkTests(BridgeWorld world)
{
    private static readonly (string, string) Json = ("Content-Type", "application/json");

    /// <summary>An empty object takes about 300 steps, so a request has enough for four of them.</summary>
    private static readonly string Schema = JsonSerializer.Serialize(
        $$"""{"type":"record","name":"R","fields":[{"name":"a","type":{"type":"array","items":"null"},"default":[{{Many("null", 300)}}]}]}""");

    [Fact]
    public async Task A_write_is_refused_a_page_ends_and_a_stream_continues()
    {
        var topic = await world.TopicAsync();
        await using var own = await OwnBridge.StartAsync(world.Port(19092), options => options with
        {
            Registry = () => new($"http://127.0.0.1:{world.Port(8081)}"), ConversionSteps = 1000, ConversionPeriod = TimeSpan.Zero,
        });
        var client = own.Client;
        var refused = await client.V2Async(topic, "avro", $$"""{"value_schema":{{Schema}},"records":[{{Many("""{"value":{}}""", 6)}}]}""");
        Assert.Equal(("413 413 too_large", "records[4]"), (refused.Error, refused.Message.Split(':')[0]));
        Assert.Empty((await client.ReadAsync(topic)).Values);

        var v3 = $"v3/clusters/{await client.ClusterAsync()}/topics/{topic}/records";
        var entries = Enumerable.Range(0, 6).Select(static n => $$$$"""{"id":"{{{{n}}}}","value":{"data":{}}}""");
        var batch = (await client.PostAsync($"{v3}:batch", $$"""{"entries":[{{string.Join(',', entries)}}]}""", Json)).Ok();
        Assert.Equal(["4 too_large", "5 too_large"], batch["failures"]!.AsArray().Select(static entry => $"{entry!["id"]} {entry["reason"]}"));
        var stream = await client.PostAsync(v3, Many("""{"value":{"data":{}}}""", 6, '\n'), Json);
        Assert.Equal(6, stream.Text.Split('\n').Count(static report => report.StartsWith("{\"error_code\":200", StringComparison.Ordinal)));

        var (pages, cursor) = (new List<string>(), "");
        for (var isDone = false; !isDone;)
        {
            var page = (await client.ReadAsync(topic, $"format=json&until=end&from={cursor}")).Ok();
            pages.Add(string.Concat(page["records"]!.AsArray().Select(OffsetOf)));
            (cursor, isDone) = ((string)page["cursor"]!, (bool)page["done"]!);
        }

        Assert.Equal(["0123", "4567", "89"], pages);
        var events = HttpReadTests.EventsAsync(client, $"topics/{topic}/records?format=json&until=end", null).Where(static one => one.EventType == "message");
        Assert.Equal("0123456789", string.Concat(await events.Select(static one => OffsetOf(JsonNode.Parse(one.Data))).ToListAsync()));

        static string OffsetOf(JsonNode? record) => record!["value"]?["a"]!.AsArray().Count == 300 ? $"{record["offset"]}" : record.ToJsonString();
    }

    [Fact]
    public async Task A_stream_gets_one_budget_in_each_period()
    {
        var time = new FakeTimeProvider();
        var options = new BridgeOptions { Secret = default, Clock = new(time) };
        var work = new ConversionWork(options);
        var first = work.Budget;
        var renewing = work.RenewAsync(CancellationToken.None);
        time.Advance(options.ConversionPeriod / 2);
        Assert.False(renewing.IsCompleted);
        time.Advance(options.ConversionPeriod / 2);
        await renewing;
        Assert.NotSame(first, work.Budget);

        time.Advance(options.ConversionPeriod);
        Assert.True(work.RenewAsync(CancellationToken.None).IsCompletedSuccessfully);
    }

    private static string Many(string text, int count, char separator = ',') => string.Join(separator, Enumerable.Repeat(text, count));
}

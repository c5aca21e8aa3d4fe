using System.Buffers.Binary;
using System.Text.Json;
using System.Text.Json.Nodes;
using Protocol.Wire.Records;

namespace Tests.Unit.Bridge;

/// <summary>Keys that only look like schema ids do not keep a reader from the schemas of later values.</summary>
[Collection(nameof(BridgeWorld))]
public sealed class ManySchemaIdsTests(BridgeWorld world)
{
    private const int Records = 100;

    [Fact]
    public async Task Pages_and_streams_decode_all_values()
    {
        var topic = await world.TopicAsync();
        var (older, newer) = (await RegisterAsync($"{topic}-value", "\"int\""), await RegisterAsync($"{topic}-value", "\"long\""));
        var records = Enumerable.Range(0, Records)
            .Select(day => new { key = KeyOf(day), value = SchemaFrame.Wrap(day < 80 ? older : newer, [14]) });
        (await world.Eu.V2Async(topic, "binary", JsonSerializer.Serialize(new { records }))).Ok();

        var read = new List<JsonNode?>();
        for (var (from, isDone) = ("earliest&until=end", false); !isDone;)
        {
            var page = await world.Eu.ReadAsync(topic, $"format=json&from={from}");
            read.AddRange(page.Ok()["records"]!.AsArray());
            (from, isDone) = (page.Cursor, (bool)page.Json["done"]!);
        }

        var events = HttpReadTests.EventsAsync(world.Eu, $"topics/{topic}/records?format=json&until=end", null);
        var messages = events.Where(static one => one.EventType == "message");
        read.AddRange(await messages.Select(static one => JsonNode.Parse(one.Data)).ToListAsync());
        var expected = Enumerable.Range(0, 2 * Records).Select(static index => $"{index % Records} 7");
        Assert.Equal(expected, read.Select(static record => $"{record!["offset"]} {record["value"]}"));
    }

    private static byte[] KeyOf(int day)
    {
        var key = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(key, (20_000L + day) * 86_400_000);
        return key;
    }

    private async Task<int> RegisterAsync(string subject, string schema) =>
        (int)(await world.Eu.ControlAsync($"/registry/subjects/{subject}/versions", new { schema }))["id"]!;
}

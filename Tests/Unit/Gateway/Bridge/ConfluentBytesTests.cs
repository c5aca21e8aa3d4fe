using System.Buffers.Binary;
using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Tests.Harness;
using Tests.Unit.Cli;

namespace Tests.Unit.Bridge;

/// <summary>REST v2 and v3, `fed` and the console write and read the same bytes as Confluent's serializers.</summary>
[Collection(nameof(BridgeWorld))]
public sealed class ConfluentBytesTests(BridgeWorld world)
{
    [Fact]
    public async Task Each_kind_of_key_and_value_is_written_with_their_bytes_and_null_is_a_tombstone()
    {
        foreach (var (topic, format, message, json, key, value) in await SerializeAsync())
        {
            await world.FedAsync("topic", "create", topic, "--partitions", "1", "--home", "eu");
            var text = json.ToJsonString();
            if (message == "Second")
            {
                // As in Confluent's REST Proxy, a request cannot name a message.
                await ProduceAsync(topic, text, "--message", message);
                Assert.Equal([$" {value.Framed}"], await StoredAsync(topic));
                continue;
            }

            var id = BinaryPrimitives.ReadInt32BigEndian(Convert.FromBase64String(value.Framed).AsSpan(1));
            foreach (var data in new[] { text, "null" })
            {
                var records = $$"""[{"key":{{text}},"value":{{data}}}]""";
                (await world.Eu.V2Async(
                    topic, format, $$"""{"key_schema_id":{{id}},"value_schema_id":{{id}},"records":{{records}}}""")).Ok();
                await V3Async(topic, $$$"""{"key":{"data":{{{text}}}},"value":{"data":{{{data}}}}}""");
                await ProduceAsync(topic, data, "--key-schema", "latest", $"--key={json}");
                await SubmitAsync(topic, $"{json}", data == "null" ? null : data);
            }

            string[] expected = [.. Enumerable.Repeat($"{key.Framed} {value.Framed}", 4), .. Enumerable.Repeat($"{key.Framed} ", 4)];
            Assert.Equal(expected, await StoredAsync(topic));
        }
    }

    [Fact]
    public async Task What_they_write_is_read_with_the_schema_in_the_frame_or_in_the_header()
    {
        var (topic, kinds) = (await world.TopicAsync(), await SerializeAsync());
        foreach (var (_, _, _, _, key, value) in kinds)
        {
            object[] headers =
                [new { key = "__key_schema_id", value = key.Header }, new { key = "__value_schema_id", value = value.Header }];
            object[] records = [new { key = key.Framed, value = value.Framed }, new { key = key.Bare, value = value.Bare, headers }];
            (await world.Eu.V2Async(topic, "binary", JsonSerializer.Serialize(new { records }))).Ok();
        }

        var (read, printed) = ((await world.Eu.ReadAsync(topic, "format=json")).Ok()["records"]!, await ConsumeAsync(topic, "records"));
        for (var offset = 0; offset < 2 * kinds.Count; offset++)
        {
            var (json, line) = (kinds[offset / 2].Json, JsonNode.Parse(printed[offset])!);
            JsonNode?[] shown = [read[offset]!["key"], read[offset]!["value"], line["key_decoded"], line["value_decoded"]];
            Assert.All(shown, part => Assert.True(JsonNode.DeepEquals(json, part), $"{json} is shown as {read[offset]} and {line}"));
            Assert.Equal(2, (await ShownAsync(topic, offset)).Count(text => JsonNode.DeepEquals(json, JsonNode.Parse(text))));
        }
    }

    [Fact]
    public async Task People_write_amounts_as_digits_and_see_dates_while_programs_keep_the_notation_of_Avro()
    {
        const string Sale = """{"amount":"10.67","day":"2026-03-04"}""";
        var topic = await world.TopicAsync();
        var schema = """
            {"type":"record","name":"Sale","fields":[
            {"name":"amount","type":{"type":"bytes","logicalType":"decimal","precision":18,"scale":2}},
            {"name":"day","type":{"type":"int","logicalType":"date"}}]}
            """;
        await V3Async(topic, JsonSerializer.Serialize(
            new { value = new { type = "AVRO", schema, data = new { amount = "\u0004+", day = 20516 } } }));
        await ProduceAsync(topic, Sale);
        await SubmitAsync(topic, "", Sale);
        Assert.Equal(Enumerable.Repeat("""{"amount":10.67,"day":20516}""", 3), await ConsumeAsync(topic, "value"));
        Assert.EndsWith("""{"amount":10.67,"day":"2026-03-04"}""", (await ConsumeAsync(topic, "text"))[0], StringComparison.Ordinal);
        Assert.Contains("\"day\":20516", (await world.Eu.ReadAsync(topic, "format=json")).Text, StringComparison.Ordinal);
        Assert.Contains("\"2026-03-04\"", (await ShownAsync(topic, 0))[^1], StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_string_that_reads_as_an_amount_is_stored_only_if_the_request_names_its_notation()
    {
        var topic = await world.TopicAsync();
        var schema = JsonSerializer.Serialize("""
            {"type":"record","name":"Sale","fields":[
            {"name":"amount","type":["null",{"type":"bytes","logicalType":"decimal","precision":18,"scale":2}],"default":null},
            {"name":"tax","type":{"type":"bytes","logicalType":"decimal","precision":18,"scale":2}}]}
            """);
        string[] amounts =
        [
            "10.67", "5", "-3", " 7 ", "10,67", "1,200.5", "$10.67", "10 EUR", "1e3", "N/A", "5.00-", "10,-", "5 kr", "5k", "-", "TBD", "A",
        ];
        var values = amounts.Select(static amount => $$"""{"tax":"{{amount}}"}""").Append("""{"amount":{"bytes":"10.67"},"tax":1}""");
        var v3 = $"v3/clusters/{await world.Eu.ClusterAsync()}/topics/{topic}/records";
        foreach (var value in values)
        {
            var refused = await V2Async(value, "null");
            Assert.Equal("400 400 invalid", refused.Error);
            Assert.Contains("Send a number without quotes", refused.Message, StringComparison.Ordinal);
            var report = await world.Eu.PostAsync(v3, V3Record(value, "null"), ("Content-Type", "application/json"));
            Assert.Contains("Send a number without quotes", report.Text, StringComparison.Ordinal);
        }

        foreach (var notation in new[] { "\"PLAIN\"", "\"avro\"" })
        {
            (await V2Async("""{"tax":"1"}""", notation)).Ok();
            await V3Async(topic, V3Record("""{"tax":"1"}""", notation));
        }

        Assert.Equal("400 400 invalid", (await V2Async("""{"tax":1}""", "\"TEXT\"")).Error);
        var stored = (await world.Eu.ReadAsync(topic, "format=json")).Ok()["records"]!.AsArray();
        Assert.Equal([1m, 1m, 0.49m, 0.49m], stored.Select(static record => (decimal)record!["value"]!["tax"]!));

        Task<Reply> V2Async(string value, string notation) => world.Eu.V2Async(
            topic, "avro", $$"""{"value_schema":{{schema}},{{Member(notation)}}"records":[{"value":{{value}}}]}""");

        string V3Record(string value, string notation) =>
            $$$"""{"value":{"type":"AVRO","schema":{{{schema}}},{{{Member(notation)}}}"data":{{{value}}}}}""";

        static string Member(string notation) => notation == "null" ? "" : $"\"notation\":{notation},";
    }

    private async Task<List<Kind>> SerializeAsync()
    {
        var clients = Path.Combine(SourceTree.Root, "Tests", "World", "clients");
        RealParts.Need(
            Directory.Exists($"{clients}/node_modules/@confluentinc"), "Confluent's serializers (npm ci in Tests/World/clients)");
        string[] arguments = [$"{clients}/registry/serialized.mjs", $"http://127.0.0.1:{world.Port(8081)}", world.NewName("kind")];
        var lines = LinesOf(await Programs.RunAsync(new(RealParts.Program("node"), arguments)));
        return [.. lines.Select(static line => JsonSerializer.Deserialize<Kind>(line, JsonSerializerOptions.Web)!)];
    }

    private static string[] LinesOf(FedRun run)
    {
        Assert.True(run.Code == 0, run.Errors);
        return run.Output.TrimEnd().Split('\n');
    }

    private async Task<string[]> ConsumeAsync(string topic, string format) => LinesOf(
        await Fed.RunProgramAsync("NO_COLOR", "1", "consume", topic, "--format", format, "--url", $"http://127.0.0.1:{world.Port(8080)}"));

    private async Task<string[]> StoredAsync(string topic) =>
        [.. (await world.Eu.ReadAsync(topic, "format=binary")).Ok()["records"]!.AsArray()
            .Select(static one => $"{one!["key"]} {one["value"]}")];

    private async Task V3Async(string topic, string record)
    {
        var path = $"v3/clusters/{await world.Eu.ClusterAsync()}/topics/{topic}/records";
        var report = await world.Eu.PostAsync(path, record, ("Content-Type", "application/json"));
        Assert.True((int)report.Ok()["error_code"]! == 200, report.Text);
    }

    private async Task ProduceAsync(string topic, string json, params string[] options)
    {
        var file = Path.GetTempFileName();
        try
        {
            await File.WriteAllTextAsync(file, json);
            await world.FedAsync(["produce", topic, file, "--format", "jsonl", "--schema", "latest", .. options]);
        }
        finally
        {
            File.Delete(file);
        }
    }

    /// <summary>Sends the console's form.</summary>
    private async Task SubmitAsync(string topic, string key, string? value)
    {
        using var form = new FormUrlEncodedContent(new Dictionary<string, string>
        {
            ["step"] = "run", ["key"] = key, ["value"] = value ?? "", ["format"] = value is null ? "tombstone" : "schema",
        });
        var page = await world.Eu.SendAsync(HttpMethod.Post, $"/console/topics/produce?tenant=demo&topic={topic}", form);
        Assert.True(page.Text.Contains("The record is stored", StringComparison.Ordinal), page.Text);
    }

    /// <summary>The key and the value on the console's page of a record.</summary>
    private async Task<string[]> ShownAsync(string topic, int offset)
    {
        var page = await world.Eu.GetAsync($"/console/record?tenant=demo&topic={topic}&partition=0&offset={offset}");
        var blocks = Regex.Matches(page.Text, "<pre.*?</pre>", RegexOptions.Singleline).Take(2);
        return [.. blocks.Select(static block => WebUtility.HtmlDecode(Regex.Replace(block.Value, "<[^>]*>", "")))];
    }

    private sealed record Kind(string Topic, string Format, string? Message, JsonNode Json, Written Key, Written Value);

    /// <summary>Base64 of the data after the schema's id, of the data alone, and of the header with the schema's GUID.</summary>
    private sealed record Written(string Framed, string Bare, string Header);
}

using System.IO.Compression;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Confluent.Kafka;
using Federation.Bridge.Http;
using Kernel;

namespace Tests.Unit.Bridge;

/// <summary>Producing over HTTP, and the routes that describe topics.</summary>
[Collection(nameof(BridgeWorld))]
public sealed class HttpProduceTests(BridgeWorld world)
{
    private const string Avro = """{"type":"record","name":"User","fields":[{"name":"id","type":"long"},{"name":"age","type":["null","int"]}]}""";
    private static readonly (string, string) Json = ("Content-Type", "application/json");

    private Caller Eu => world.Eu;

    [Fact]
    public async Task A_Kafka_client_reads_what_v2_writes_in_the_partition_that_its_own_key_has()
    {
        var topic = await world.TopicAsync(partitions: 7);
        var body = """{"records":[{"key":"é<","value":{ "n": 9007199254740993 },"timestamp":1700000000000,"headers":[{"key":"h","value":"MQ=="},{"key":"h"}]}]}""";
        var answer = JsonSerializer.Deserialize((await Eu.V2Async(topic, "json", body)).Text, BridgeJson.Default.V2Answer)!;

        using var producer = new ProducerBuilder<string, string>(new ProducerConfig(world.Kafka()) { Partitioner = Partitioner.Murmur2 }).Build();
        var own = await producer.ProduceAsync(topic, new() { Key = "\"é<\"", Value = "" });
        Assert.Equal(new OffsetAnswer(own.Partition.Value, 0, null, null), Assert.Single(answer.Offsets));
        using var consumer = new ConsumerBuilder<string, string>(new ConsumerConfig(world.Kafka()) { GroupId = "none", EnableAutoCommit = false }).Build();
        consumer.Assign(new TopicPartitionOffset(topic, own.Partition, 0));
        var record = consumer.Consume(TimeSpan.FromMinutes(1)).Message;
        Assert.Equal(("\"é<\"", """{"n":9007199254740993}""", 1700000000000), (record.Key, record.Value, record.Timestamp.UnixTimestampMs));
        Assert.Equal(["h=31", "h="], record.Headers.Select(static header => $"{header.Key}={Convert.ToHexString(header.GetValueBytes() ?? [])}"));
    }

    [Fact]
    public async Task Null_differs_from_empty_and_a_records_partition_wins_over_the_path()
    {
        var topic = await world.TopicAsync(partitions: 2);
        (await Eu.V2Async($"{topic}/partitions/1", "binary", """{"records":[{"key":"","value":null},{"value":"\/w==","partition":0},{"key":"AQ==","value":"AgM="}]}""")).Ok();
        var records = (await Eu.ReadAsync(topic, "format=binary")).Ok()["records"]!.AsArray();
        Assert.Equal(["0 null /w==", "1  null", "1 AQ== AgM="], records.Select(static record => $"{record!["partition"]} {record["key"] ?? "null"} {record["value"] ?? "null"}"));
    }

    [Theory]
    [InlineData("avro", Avro, """{"id":9007199254740993,"age":7}""", """{"id":"x"}""")]
    [InlineData("avro", """{"type":"bytes","logicalType":"decimal","precision":20,"scale":2}""", "-123456789012345678.91", "true")]
    [InlineData("protobuf", "syntax = \"proto3\"; message User { string name = 1; }", """{"name":"ann"}""", """{"name":7}""")]
    [InlineData("jsonschema", """{"type":"object","properties":{"n":{"type":"integer"}}}""", """{"n":1}""", """{"n":"x"}""")]
    public async Task A_schema_is_registered_and_its_records_are_read_as_JSON_in_another_region(string format, string schema, string value, string wrong)
    {
        var topic = await world.TopicAsync(1, "--mirror", "us");
        var id = (int)(await Eu.V2Async(topic, format, $$"""{"value_schema":{{JsonSerializer.Serialize(schema)}},"records":[{"value":{{value}}}]}""")).Ok()["value_schema_id"]!;

        var refused = await Eu.V2Async(topic, format, $$"""{"value_schema_id":{{id}},"records":[{"value":{{value}}},{"value":{{wrong}}}]}""");
        Assert.Equal("400 400 invalid", refused.Error);
        Assert.StartsWith($"records[1]: value does not match schema {id}: $", refused.Message, StringComparison.Ordinal);
        Assert.Equal("422 42201 invalid", (await Eu.V2Async(topic, format, $$"""{"value_schema_id":{{id}},"records":[{"key":1}]}""")).Error);
        Assert.Equal("422 42207 invalid", (await Eu.V2Async(topic, format, """{"value_schema_id":999999,"records":[{"value":1}]}""")).Error);
        Assert.Equal("422 42205 invalid", (await Eu.V2Async(topic, format, """{"value_schema":"{","records":[{"value":1}]}""")).Error);
        await Wait.UntilAsync(async () => (await world.Us.ReadAsync(topic, "format=json&wait=1")).Text.Contains($"\"value\":{value},\"value_schema_id\":{id},", StringComparison.Ordinal));
        Assert.Single((await Eu.ReadAsync(topic)).Ok()["records"]!.AsArray());
    }

    [Theory]
    [InlineData("binary", """{"records":[{"value":"YQ=="},{"value":"a b"}]}""", "400 400 invalid", "records[1]: value must be a string in base64, not '\"a b\"'")]
    [InlineData("json", "{\"records\":[\n{\"value\":1},]}", "400 400 invalid", "the JSON is malformed in line 2 at byte 13")]
    [InlineData("json", """{"records":[{"value":"\ud800"}]}""", "400 400 invalid", "records[0]: value: $")]
    [InlineData("json", """{"records":[{"value":1},{"valeu":1}]}""", "422 422 invalid", "records[1]: the field 'valeu' is not known")]
    [InlineData("json", """{"records":[{"value":1}],"records":[{"value":2}]}""", "400 400 invalid", "the body has the field records twice")]
    [InlineData("json", """{"records":[]}""", "422 422 invalid", "the request has no records")]
    [InlineData("json", "", "422 42206 invalid", "the body is empty")]
    [InlineData("json", """{"records":[{"value":1},{"value":1,"partition":1}]}""", "404 40402 unknown_partition", "records[1]: topic 'invalid' has no partition 1")]
    [InlineData("json", """{"records":[{"value":1,"timestamp":-5}]}""", "400 400 invalid", "records[0]: timestamp must be a whole number from 0")]
    [InlineData("xml", "<a/>", "415 415 invalid", "Content-Type is 'application/vnd.kafka.xml.v2+json'")]
    public async Task An_invalid_request_names_its_cause_and_writes_nothing(string format, string body, string error, string message)
    {
        await Eu.WriteAsync("invalid", "before");
        var cursor = (await Eu.ReadAsync("invalid", "from=latest")).Cursor;
        var answer = await Eu.V2Async("invalid", format, body);
        Assert.Equal(error, answer.Error);
        Assert.StartsWith(message, answer.Message, StringComparison.Ordinal);
        Assert.Empty((await Eu.ReadAsync("invalid", $"from={cursor}")).Values);
    }

    [Fact]
    public async Task A_byte_order_mark_and_gzip_are_read_and_other_encodings_are_named()
    {
        const string Body = """{"records":[{"value":"é"}]}""";
        var (topic, type, gzip) = (world.NewName("topic"), ("Content-Type", "application/vnd.kafka.v1+json; charset=utf-8"), ("Content-Encoding", "gzip"));
        (await Eu.PostAsync($"topics/{topic}", [.. Encoding.UTF8.Preamble, .. Encoding.UTF8.GetBytes(Body)], type)).Ok();
        (await Eu.PostAsync($"topics/{topic}", Gzip(Encoding.UTF8.GetBytes(Body)), type, gzip)).Ok();
        Assert.Contains("UTF-16", (await Eu.PostAsync($"topics/{topic}", Encoding.Unicode.GetBytes(Body), type)).Message, StringComparison.Ordinal);
        Assert.Contains("not in UTF-8", (await Eu.PostAsync($"topics/{topic}", Encoding.Latin1.GetBytes(Body), type)).Message, StringComparison.Ordinal);

        var path = $"topics/{topic}/records";
        Assert.Equal("400 400 invalid", (await Eu.PostAsync(path, Gzip(Encoding.UTF8.GetBytes(string.Join(' ', Enumerable.Range(0, 9000))))[..^900], gzip)).Error);
        Assert.Equal("400 400 invalid", (await Eu.PostAsync(path, "not gzip", gzip)).Error);
        Assert.Equal("413 413 too_large", (await Eu.PostAsync(path, Gzip(new byte[3 * Limits.MaxBridgeBodyBytes]), gzip)).Error);
        Assert.Equal("413 413 too_large", (await Eu.PostAsync(path, new byte[Limits.MaxBridgeBodyBytes + 1])).Error);
        Assert.Equal("413 413 too_large", (await Eu.PostAsync(path, new byte[Limits.MaxBridgeBodyBytes + 1], ("Transfer-Encoding", "chunked"))).Error);
        Assert.Equal(["\"é\"", "\"é\""], (await Eu.ReadAsync(topic)).Values);
    }

    [Fact]
    public async Task A_record_that_is_too_large_fails_alone_and_the_answer_says_so()
    {
        var topic = await world.TopicAsync(1, "--config", "max.message.bytes=2000");
        var large = new string('x', 3000);
        var offsets = (await Eu.V2Async(topic, "json", $$"""{"records":[{"value":1},{"value":"{{large}}"},{"value":2}]}""")).Ok()["offsets"]!.AsArray();
        Assert.Equal(["0 ", " 50002", "1 "], offsets.Select(static entry => $"{entry!["offset"]} {entry["error_code"]}"));
        Assert.Equal("413 413 too_large", (await Eu.V2Async(topic, "json", $$"""{"records":[{"value":"{{large}}"}]}""")).Error);
        Assert.Equal(["1", "2"], (await Eu.ReadAsync(topic)).Values);
    }

    [Fact]
    public async Task Concurrent_requests_get_their_own_offsets_and_a_refused_one_fails_alone()
    {
        var topic = await world.TopicAsync(1, "--config", "cleanup.policy=compact");

        // A compacted topic refuses records without a key.
        var answers = await Task.WhenAll(Enumerable.Range(0, 200).Select(n => Eu.PostAsync($"topics/{topic}/records{(n % 10 == 0 ? "" : $"?key={n}")}", $"{n}")));

        var values = (await Eu.ReadAsync(topic)).Values;
        Assert.Equal(180, values.Count);
        Assert.All(answers.Index(), answer => Assert.Equal(
            answer.Index % 10 == 0 ? "400 40002 refused" : $"{answer.Index}", answer.Item.Status == 200 ? values[(int)answer.Item.Json["offset"]!] : answer.Item.Error));
    }

    [Fact]
    public async Task A_plain_body_is_stored_as_it_is_with_its_key_and_headers()
    {
        var topic = world.NewName("topic");
        var answer = await Eu.PostAsync($"topics/{topic}/records?headers=X-Event&timestamp=1700000000000", "a=1&b=\u001b", ("Kafka-Key", "k"), ("Kafka-Header-Trace", "7"), ("X-Event", "push"));
        Assert.Equal(new WrittenAnswer(topic, 0, 0, 1700000000000), JsonSerializer.Deserialize(answer.Text, BridgeJson.Default.WrittenAnswer));
        (await Eu.PostAsync($"topics/{topic}/records?key=k&tombstone=true&timestamp=1700000000001", "")).Ok();
        Assert.Equal("400 400 invalid", (await Eu.PostAsync($"topics/{topic}/records?headers=authorization", "x")).Error);
        Assert.Equal("422 42206 invalid", (await Eu.PostAsync("topics/a%20b/records", "x")).Error);
        Assert.StartsWith(
            """{"records":[{"partition":0,"offset":0,"timestamp":1700000000000,"key":"k","value":"a=1&b=\u001B","headers":[{"key":"Trace","value":"7"},{"key":"X-Event","value":"push"}]},"""
            + """{"partition":0,"offset":1,"timestamp":1700000000001,"key":"k","value":null,"headers":[]}],"cursor":"A""",
            (await Eu.ReadAsync(topic)).Text,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_key_in_the_query_has_any_bytes_and_no_parameter_is_ignored()
    {
        var topic = await world.TopicAsync();
        (await Eu.PostAsync($"topics/{topic}/records?key=%FF%00+%25FF", "x")).Ok();
        Assert.Equal("400 400 invalid", (await Eu.PostAsync($"topics/{topic}/records?partiton=0", "x")).Error);
        Assert.Equal("400 400 invalid", (await Eu.PostAsync($"topics/{topic}/records?key=a", "x", ("Kafka-Key", "b"))).Error);
        Assert.Equal("400 400 invalid", (await Eu.V2Async($"{topic}?partition=0", "json", """{"records":[{"value":1}]}""")).Error);
        Assert.Equal("403 40301 forbidden", (await Eu.PostAsync($"topics/{topic}/records?ticket=any", "x")).Error);
        Assert.Equal("403 40301 forbidden", (await Eu.GetAsync("topics?ticket=any")).Error);
        var record = Assert.Single((await Eu.ReadAsync(topic, "from=start&format=binary")).Ok()["records"]!.AsArray());
        Assert.Equal([0xFF, 0, .. " %FF"u8], Convert.FromBase64String((string)record!["key"]!));
    }

    [Fact]
    public async Task CloudEvents_keep_their_mode_in_the_Kafka_binding()
    {
        const string Event = """{"specversion":"1.0","id":"2","source":"/s","type":"t","partitionkey":"p"}""";
        var topic = world.NewName("topic");
        var path = $"topics/{topic}/records";
        (await Eu.PostAsync(path, "{}", ("ce-specversion", "1.0"), ("ce-id", "\"1\""), ("Ce-Source", "/a+b%20%C3%A9"), ("ce-type", "t"), Json)).Ok();
        (await Eu.PostAsync(path, Event, ("Content-Type", CloudEvents.Structured))).Ok();
        Assert.Equal(2, (await Eu.PostAsync(path, $"[{Event}, {Event}]", ("Content-Type", CloudEvents.Batch))).Ok()["offsets"]!.AsArray().Count);
        Assert.Empty((await Eu.PostAsync(path, "[]", ("Content-Type", CloudEvents.Batch))).Ok()["offsets"]!.AsArray());
        Assert.Equal("events[1]: the event lacks the attribute id", (await Eu.PostAsync(path, $$"""[{{Event}}, {"specversion":"1.0"}]""", ("Content-Type", CloudEvents.Batch))).Message);
        Assert.Contains("not UTF-8", (await Eu.PostAsync(path, "", ("ce-specversion", "1.0"), ("ce-id", "%C0%A0"))).Message, StringComparison.Ordinal);

        var records = JsonSerializer.Deserialize((await Eu.ReadAsync(topic)).Text, BridgeJson.Default.ReadAnswer)!.Records;
        Assert.Equal(
            [
                " {} ce_id=1 ce_source=/a+b é ce_specversion=1.0 ce_type=t content-type=application/json", $"p {Event} content-type={CloudEvents.Structured}",
                $"p {Event} content-type={CloudEvents.Structured}; charset=UTF-8", $"p {Event} content-type={CloudEvents.Structured}; charset=UTF-8",
            ],
            records.Select(static record => $"{record.Key} {record.Value} {string.Join(' ', record.Headers.Select(static header => $"{header.Key}={header.Value}").Order(StringComparer.Ordinal))}"));
    }

    [Fact]
    public async Task V3_reports_each_record_and_finds_schemas_in_all_its_ways()
    {
        var topic = await world.TopicAsync();
        var path = await V3PathAsync(topic);
        const string User = """ "data":{"id":1,"age":null} """;
        var first = Report(await Eu.PostAsync(path, $$$"""{"timestamp":"2026-01-01T10:00:00.123456789+01:00","key":{"type":"STRING","data":"k"},"value":{"type":"AVRO","schema":{{{JsonSerializer.Serialize(Avro)}}},{{{User}}}}}""", Json));
        Assert.Equal((200, topic, 0, "2026-01-01T09:00:00.123Z", new V3DataReport("STRING", 1)), (first.ErrorCode, first.TopicName, (int)first.Offset!, first.Timestamp, first.Key));
        var stored = new V3DataReport("AVRO", 7, $"{topic}-value", first.Value!.SchemaId, 1);
        Assert.Equal(stored, first.Value);
        foreach (var choice in (string[])["", $"\"schema_id\":{stored.SchemaId},", "\"schema_version\":1,"])
        {
            Assert.Equal(stored, Report(await Eu.PostAsync(path, $$$"""{"value":{{{{choice}}}{{{User}}}}}""", Json)).Value);
        }

        var byName = Report(await Eu.PostAsync(path, $$$"""{"value":{"type":"AVRO","subject_name_strategy":"TOPIC_RECORD_NAME","schema":{{{JsonSerializer.Serialize(Avro)}}},{{{User}}}}}""", Json));
        Assert.Equal($"{topic}-User", byName.Value!.Subject);
        Assert.Equal("200 400 invalid", (await Eu.PostAsync(path, """{"value":{"type":"AVRO","schema_id":1}}""", Json)).Error);
        Assert.Equal("200 422 invalid", (await Eu.PostAsync(path, """{"key":{"data":"no schema"}}""", Json)).Error);
        Assert.Equal("404 40401 unknown_topic", (await Eu.PostAsync(await V3PathAsync("unknown"), "{}", Json)).Error);
        Assert.Equal("404 404 not_found", (await Eu.PostAsync($"v3/clusters/other/topics/{topic}/records", "{}", Json)).Error);

        static V3Report Report(Reply answer) => answer.Ok().Deserialize(BridgeJson.Default.V3Report)!;
    }

    [Fact]
    public async Task A_v3_stream_gets_each_report_while_it_is_open()
    {
        var topic = await world.TopicAsync();
        using var socket = new TcpClient("127.0.0.1", world.Port(8080));
        await using var writer = new StreamWriter(socket.GetStream()) { AutoFlush = true };
        using var reader = new StreamReader(socket.GetStream());
        await writer.WriteAsync($"POST /kafka/{await V3PathAsync(topic)} HTTP/1.1\r\nHost: here\r\nContent-Type: application/json\r\nTransfer-Encoding: chunked\r\n\r\n");

        await SendAsync("""{"value":{"type":"STRING","data":"a}\"{"}} {"value":{"ty""");
        Assert.Equal("200 0", await NextAsync());
        await SendAsync("""pe":"BINARY","data":"?"}}{"value":{"type":"JSON","data":[1]}}""");
        Assert.Equal(("400 ", "200 1"), (await NextAsync(), await NextAsync()));
        await SendAsync("{\"value\":");
        await SendAsync("");
        Assert.Equal("400 ", await NextAsync());
        Assert.Equal(["a}\"{", "[1]"], (await Eu.ReadAsync(topic)).Values);

        Task SendAsync(string text) => writer.WriteAsync($"{text.Length:x}\r\n{text}\r\n");

        async Task<string> NextAsync()
        {
            while (true)
            {
                var line = await reader.ReadLineAsync().WaitAsync(TimeSpan.FromMinutes(1));
                if (line!.StartsWith('{') && JsonNode.Parse(line) is { } report)
                {
                    return $"{report["error_code"]} {report["offset"]}";
                }
            }
        }
    }

    [Fact]
    public async Task A_v3_batch_writes_its_valid_entries()
    {
        var topic = await world.TopicAsync();
        var path = $"{await V3PathAsync(topic)}:batch";
        var answer = await Eu.PostAsync(path, """{"entries":[{"id":"a"},{"id":"b","partition_id":5},{"id":"c","x":1},{"id":"d","value":{"type":"STRING","data":"v"}}]}""", Json);
        var reports = answer.Ok().Deserialize(BridgeJson.Default.V3BatchAnswer)!;
        Assert.Equal(207, answer.Status);
        Assert.Equal(["a 0", "d 1"], reports.Successes.Select(static report => $"{report.Id} {report.Offset}"));
        Assert.Equal(["b 40402", "c 400"], reports.Failures.Select(static report => $"{report.Id} {report.ErrorCode}"));
        Assert.Equal("422 42208 invalid", (await Eu.PostAsync(path, """{"entries":[{"id":"a"},{"id":"a"}]}""", Json)).Error);
    }

    [Fact]
    public async Task A_repeated_key_returns_the_first_offsets_on_each_route_and_in_another_region()
    {
        var topic = await world.TopicAsync(3, "--mirror", "us");
        var large = new string('x', 600_000);
        (string Path, string Body, (string, string) Type)[] requests =
        [
            ($"topics/{topic}/records", "plain", Json),
            ($"topics/{topic}", $$"""{"records":[{"key":1},{"key":2},{"key":3},{"value":"{{large}}"},{"value":"{{large}}"}]}""", ("Content-Type", "application/vnd.kafka.json.v2+json")),
            (await V3PathAsync(topic), "{} {}", Json),
            ($"{await V3PathAsync(topic)}:batch", """{"entries":[{"id":"a"},{"id":"b"}]}""", Json),
        ];
        foreach (var (index, (path, body, type)) in requests.Index())
        {
            var key = ("Idempotency-Key", $"key {index}");
            var answers = await Task.WhenAll(Eu.PostAsync(path, body, type, key), Eu.PostAsync(path, body, type, key), world.Us.PostAsync(path, body, type, ("Idempotency-Key", $"\"key {index}\"")));
            Assert.True(answers[0].Status is 200 or 207, answers[0].Text);
            Assert.All(answers, answer => Assert.Equal(answers[0].Text, answer.Text));
        }

        Assert.Equal("422 422 key_reused", (await Eu.PostAsync(requests[0].Path, "other", ("Idempotency-Key", "key 0"))).Error);
        Assert.Equal("400 400 invalid", (await Eu.PostAsync(requests[0].Path, "other", ("Idempotency-Key", new string('k', 256)))).Error);
        Assert.Equal(10, (await Eu.ReadAsync(topic, "max_bytes=8000000")).Values.Count);
    }

    [Fact]
    public async Task A_key_holds_after_the_home_has_moved_and_for_an_active_active_topic()
    {
        var (moved, shared, key) = (await world.TopicAsync(1, "--mirror", "us"), world.NewName("topic"), ("Idempotency-Key", "k"));
        await world.FedAsync("topic", "create", shared, "--partitions", "1", "--active-active", "eu,us");
        foreach (var topic in (string[])[moved, shared])
        {
            var first = await Eu.PostAsync($"topics/{topic}/records", "once", key);
            if (topic == moved)
            {
                await world.FedAsync("topic", "move", moved, "--to", "us");
            }

            Assert.Equal("422 422 key_reused", (await Eu.PostAsync($"topics/{topic}/records", "other", key)).Error);
            Assert.Equal(first.Ok().ToJsonString(), (await Eu.PostAsync($"topics/{topic}/records", "once", key)).Ok().ToJsonString());
        }
    }

    [Fact]
    public async Task Topics_are_described_as_in_v2_and_what_is_left_out_names_its_replacement()
    {
        var topic = await world.TopicAsync(2, "--config", "retention.ms=3600000");
        (await Eu.PostAsync($"topics/{topic}/records?partition=1", "a")).Ok();
        Assert.Equal("{}\n", (await Eu.GetAsync("/kafka/")).Text);
        Assert.Equal("{\"brokers\":[1]}\n", (await Eu.GetAsync("brokers")).Text);
        Assert.Contains(topic, (await Eu.GetAsync("topics")).Ok().AsArray().GetValues<string>());
        var described = (await Eu.GetAsync($"topics/{topic}")).Ok();
        Assert.Equal(("3600000", 2), ((string?)described["configs"]!["retention.ms"], described["partitions"]!.AsArray().Count));
        Assert.Equal("""{"partition":1,"leader":1,"replicas":[{"broker":1,"leader":true,"in_sync":true}]}""", (await Eu.GetAsync($"topics/{topic}/partitions/1")).Text.Trim());
        Assert.Equal("""{"beginning_offset":0,"end_offset":1}""", (await Eu.GetAsync($"topics/{topic}/partitions/1/offsets")).Text.Trim());
        Assert.Equal("404 40402 unknown_partition", (await Eu.GetAsync($"topics/{topic}/partitions/2")).Error);
        Assert.Equal("404 40403 unknown_topic", (await Eu.GetAsync("topics/unknown")).Error);
        Assert.Equal("405 405 invalid", (await Eu.SendAsync(HttpMethod.Delete, $"topics/{topic}", null)).Error);
        Assert.Equal($"http://127.0.0.1:{world.Port(8084)}", (string?)(await Eu.GetAsync("endpoints")).Ok()["grpc"]);

        var (consumers, admin) = (await Eu.PostAsync("consumers/group", "{}"), await Eu.GetAsync("v3/clusters/c/acls"));
        Assert.Equal((501, 501), (consumers.Status, admin.Status));
        Assert.Contains("/kafka/topics/TOPIC/records", consumers.Message, StringComparison.Ordinal);
        Assert.Contains("fed acl", admin.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_OpenAPI_document_has_the_routes_of_records_and_of_the_control_API()
    {
        var answer = await Eu.GetAsync("/openapi.json");
        var (paths, schemas) = (answer.Ok()["paths"]!.AsObject(), answer.Json["components"]!["schemas"]!.AsObject());
        Assert.All(Federation.Bridge.BridgeNode.Routes, route => Assert.Equal(route.Summary, (string?)paths[route.Pattern]?[route.Method.ToLowerInvariant()]?["summary"]));
        Assert.Contains("value_schema_id", schemas["V2Request"]!["properties"]!.AsObject().Select(static property => property.Key));
        Assert.Contains("CreateTopicBody", paths["/v1/topics"]!["post"]!["requestBody"]!.ToJsonString(), StringComparison.Ordinal);

        // Each route of the control API says what it answers, and each schema that is named exists.
        Assert.Empty(paths.Where(static path => path.Key.StartsWith("/v1/", StringComparison.Ordinal)).SelectMany(static path => path.Value!.AsObject()
            .Where(static operation => !operation.Value!["responses"]!.AsObject().Any(static response => response.Key[0] == '2' && response.Value!["content"] is not null))
            .Select(operation => $"{operation.Key} {path.Key} lacks Produces")));
        Assert.All(answer.Text.Split("\"$ref\": \"").Skip(1), rest => Assert.True(schemas.ContainsKey(rest[..rest.IndexOf('"', StringComparison.Ordinal)].Replace("#/components/schemas/", "", StringComparison.Ordinal)), rest[..80]));
    }

    private static byte[] Gzip(byte[] plain)
    {
        using var packed = new MemoryStream();
        using (var gzip = new GZipStream(packed, CompressionLevel.Fastest))
        {
            gzip.Write(plain);
        }

        return packed.ToArray();
    }

    private async Task<string> V3PathAsync(string topic) => $"v3/clusters/{(await Eu.GetAsync("v3/clusters")).Ok()["data"]![0]!["cluster_id"]}/topics/{topic}/records";
}

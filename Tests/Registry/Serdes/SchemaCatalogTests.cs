using System.Text.Json;
using Avro.Generic;
using Confluent.Kafka;
using Confluent.SchemaRegistry.Serdes;
using Microsoft.Extensions.Time.Testing;
using SchemaRegistry.Core.Languages;
using SchemaRegistry.Serdes;
using Tests.Registry.Service;
using Xunit;

namespace Tests.Registry.Serdes;

/// <summary>Schemas from a running registry, and records of Confluent's serializers.</summary>
public sealed class SchemaCatalogTests : IAsyncLifetime
{
    private const string Flight = """{"type":"record","name":"Flight","fields":[{"name":"Id","type":"long"},{"name":"To","type":["null","string"]}]}""";
    private const string Json = """{"Id":9007199254740993,"To":"Zürich"}""";
    private static readonly SerializationContext Value = new(MessageComponentType.Value, "flights");

    private readonly FakeTimeProvider _time = new();
    private readonly HttpClient _http = new();
    private RegistryHost _host = null!;
    private SchemaCatalog _catalog = null!;
    private bool _isDown;
    private int _calls;

    public async ValueTask InitializeAsync()
    {
        _host = await RegistryHost.StartAsync(static options => options with { Languages = SchemaLanguages.Of });
        _catalog = new(
            (method, path, body, cancel) =>
            {
                _calls++;
                return _isDown ? throw new HttpRequestException("refused") : _http.SendAsync(new(method, new Uri(_host.Node.Url, path)) { Content = body }, cancel);
            },
            _time);
    }

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await _host.DisposeAsync();
    }

    [Fact]
    public async Task Fields_that_a_rule_encrypts_are_not_written_in_plain_text()
    {
        const string Rule = """{"name":"r","kind":"TRANSFORM","mode":"WRITEREAD","type":"ENCRYPT","tags":["PII"]}""";
        var id = await _host.RegisterAsync("s", Flight, $"\"ruleSet\":{{\"domainRules\":[{Rule}]}}");
        RecordSchema[] found =
        [
            await _catalog.ByIdAsync(id, null, default), await _catalog.ByVersionAsync("s", null, default),
            await _catalog.RegisterAsync("s", SchemaType.Avro, Flight, default),
        ];

        var refusals = found.Select(static schema => Assert.Throws<ConversionException>(() => schema.Serialize(JsonElement.Parse(Json))));
        Assert.All(refusals, static refusal => Assert.Contains("has a rule that encrypts", refusal.Message, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Avro_records_are_those_of_Confluents_serializers()
    {
        using var registry = Client();
        var flight = new GenericRecord((global::Avro.RecordSchema)global::Avro.Schema.Parse(Flight));
        flight.Add("Id", 9007199254740993);
        flight.Add("To", "Zürich");
        var ours = await ConvertAsync(await new AvroSerializer<GenericRecord>(registry).SerializeAsync(flight, Value));
        Assert.Equal(flight, await new AvroDeserializer<GenericRecord>(registry).DeserializeAsync(ours, false, Value));
    }

    [Fact]
    public async Task JSON_records_are_those_of_Confluents_serializers()
    {
        using var registry = Client();
        var flight = new Departure { Id = 9007199254740993, To = "Zürich" };
        var ours = await ConvertAsync(await new JsonSerializer<Departure>(registry).SerializeAsync(flight, Value));
        Assert.Equal(flight, await new JsonDeserializer<Departure>(registry).DeserializeAsync(ours, false, Value));
    }

    [Theory]
    [InlineData("AVRO", "Place", """{"type":"record","name":"Place","fields":[{"name":"code","type":"string"}]}""",
        """{"type":"record","name":"Trip","fields":[{"name":"to","type":"Place"}]}""")]
    [InlineData("PROTOBUF", "place.proto", "syntax = \"proto3\"; message Place { string code = 1; }", "syntax = \"proto3\"; import \"place.proto\"; message Trip { Place to = 1; }")]
    [InlineData("JSON", "place.json", """{"properties":{"code":{"type":"string"}}}""", """{"properties":{"to":{"$ref":"place.json"}}}""")]
    public async Task References_are_followed_within_their_context(string type, string name, string place, string trip)
    {
        await _host.RegisterAsync(":.team:a/place", place, $"\"schemaType\":\"{type}\"");
        var id = await _host.RegisterAsync(":.team:trips", trip, $$"""
            "schemaType":"{{type}}","references":[{"name":"{{name}}","subject":"a/place","version":1}]
            """);
        var schema = await _catalog.ByVersionAsync(":.team:trips", null, default);
        Assert.Equal((id, 1), (schema.Id, schema.Version));
        var bytes = schema.BytesFor("""{"to":{"code":"LHR"}}""");
        Assert.Equal("""{"to":{"code":"LHR"}}""", (await _catalog.OfRecordAsync(bytes, ":.team:trips", default))!.JsonFor(bytes));
        Assert.StartsWith("$.to.code: expected", schema.ErrorFor("""{"to":{"code":1}}"""), StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_answer_is_used_for_its_lifetime_and_while_the_registry_is_down()
    {
        var first = await _catalog.RegisterAsync("s", SchemaType.Avro, "\"int\"", default);
        Assert.Equal((1, 1), ((await _catalog.ByVersionAsync("s", null, default)).Version, await _catalog.VersionOfAsync("s", first.Id, default)));
        await _host.RegisterAsync("s", "\"long\"");
        var calls = _calls;
        Assert.Equal((1, calls), ((await _catalog.ByVersionAsync("s", null, default)).Version, _calls));

        _isDown = true;
        _time.Advance(SchemaCatalog.Lifetime);
        Assert.Equal(1, (await _catalog.ByVersionAsync("s", null, default)).Version);
        Assert.Equal(SchemaLookupFailure.Unavailable, await FailureOf(_catalog.ByVersionAsync("other", null, default)));

        _isDown = false;
        _time.Advance(SchemaCatalog.Lifetime);
        Assert.Equal(2, (await _catalog.ByVersionAsync("s", null, default)).Version);
    }

    [Fact]
    public async Task Failures_say_whether_another_attempt_can_help()
    {
        await _catalog.RegisterAsync("s", SchemaType.Avro, "\"int\"", default);
        Assert.Equal(SchemaLookupFailure.NotFound, await FailureOf(_catalog.ByIdAsync(99, null, default)));
        Assert.Equal(SchemaLookupFailure.Refused, await FailureOf(_catalog.RegisterAsync("s", SchemaType.Avro, "\"string\"", default)));
        Assert.Equal(SchemaLookupFailure.Invalid, await FailureOf(_catalog.RegisterAsync("t", SchemaType.Protobuf, "message M { Missing m = 1; }", default)));
        Assert.Equal(SchemaLookupFailure.NotFound, await FailureOf(_catalog.ByVersionAsync("t", null, default)));
        Assert.Equal(SchemaLookupFailure.Invalid, await FailureOf(_catalog.ByVersionAsync("..", null, default)));
        Assert.Null(await _catalog.OfRecordAsync("plain text"u8.ToArray(), null, default));
    }

    private static async Task<SchemaLookupFailure> FailureOf(ValueTask<RecordSchema> lookup) => (await Assert.ThrowsAsync<SchemaLookupException>(lookup.AsTask)).Failure;

    private Confluent.SchemaRegistry.CachedSchemaRegistryClient Client() => new(new Confluent.SchemaRegistry.SchemaRegistryConfig { Url = $"{_host.Node.Url}" });

    /// <summary>Reads a record of Confluent's serializer, and returns the same record as we write it.</summary>
    private async Task<byte[]> ConvertAsync(byte[] theirs)
    {
        var schema = (await _catalog.OfRecordAsync(theirs, "flights-value", default))!;
        Assert.Equal(Json, schema.JsonFor(theirs, AvroJson.Plain));
        var ours = schema.Serialize(JsonElement.Parse(Json));
        Assert.Equal(theirs, ours);
        return ours;
    }

    public sealed record Departure
    {
        public long Id { get; set; }

        public string? To { get; set; }
    }
}

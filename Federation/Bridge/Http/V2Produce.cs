using System.Text.Json;
using Federation.Bridge.Sessions;
using Federation.Bridge.Writing;
using Microsoft.AspNetCore.Http;
using Protocol.Wire.Records;
using SchemaRegistry.Core.Languages;
using SchemaRegistry.Serdes;

namespace Federation.Bridge.Http;

/// <summary>Producing as in the API v2 of Confluent's REST Proxy. All records are converted before the first one is sent, so a malformed one writes nothing.</summary>
internal static class V2Produce
{
    private const int Unprocessable = StatusCodes.Status422UnprocessableEntity;

    private static readonly Dictionary<string, Format> Formats = new(StringComparer.Ordinal)
    {
        ["application/vnd.kafka.json.v2+json"] = new(),
        ["application/vnd.kafka.binary.v2+json"] = new(IsBinary: true),
        ["application/vnd.kafka.avro.v2+json"] = new(Schemas: SchemaType.Avro),
        ["application/vnd.kafka.protobuf.v2+json"] = new(Schemas: SchemaType.Protobuf),
        ["application/vnd.kafka.jsonschema.v2+json"] = new(Schemas: SchemaType.Json),

        // rsyslog sends this type, with values in JSON.
        ["application/vnd.kafka.v1+json"] = new(),
    };

    public static IReadOnlyList<string> BodyTypes { get; } = [.. Formats.Keys.Where(static type => type.Contains(".v2", StringComparison.Ordinal))];

    public static async Task ServeAsync(HttpCall call)
    {
        var type = MediaTypes.Of(call.Context.Request);
        if (!Formats.TryGetValue(type, out var format))
        {
            throw ProblemKind.Invalid.Error(
                $"Content-Type is {Problem.Quote(type)}, but this route takes application/vnd.kafka.FORMAT.v2+json with json, binary, avro, protobuf or jsonschema; "
                + "to write a body as it is, add /records to the path",
                StatusCodes.Status415UnsupportedMediaType);
        }

        using var body = await RequestBody.ReadAsync(call).ConfigureAwait(false);
        using var document = await call.ParseAsync(body.Bytes, recordDepth: 2).ConfigureAwait(false);
        var (records, key, value, notation) = ReadEnvelope(document.Root);
        var keySchema = await key.FindAsync(call, format).ConfigureAwait(false);
        var valueSchema = await value.FindAsync(call, format).ConfigureAwait(false);
        using var list = new RecordList(call.Session.NewAllowance(), body.Bytes.Length);
        using var binary = format.IsBinary ? new Base64Buffer(body.Bytes.Length) : null;
        var partition = call.Partition;
        Func<JsonElement, string, ReadOnlyMemory<byte>?> convert = binary is not null ? binary.Decode
            : (json, name) => OutgoingRecord.BytesOf(
                format.Convert(json, name, name == "key" ? keySchema : valueSchema, call.Conversions.Budget, notation));
        foreach (var record in document.Records(records))
        {
            using var turn = await call.TakeTurnAsync(format.Schemas is not null).ConfigureAwait(false);
            try
            {
                call.Conversions.Check();
                list.Add(ReadRecord(record, partition, convert));
            }
            catch (ProblemException e)
            {
                throw e.At($"records[{list.Records.Count}]");
            }
        }

        // Other requests can use its memory while this one waits for the brokers.
        document.Dispose();
        var write = await call.Session.Writers.WriteAsync(call.Topic, list.Records, call.IdempotencyKey, call.Aborted).ConfigureAwait(false);
        call.WarnAboutKey();

        // Clients repeat a request after an error. That would store the other records again and again, while a refused one stays refused.
        var failure = write.Failure() is { } problem && (write.Stored == 0 || problem.IsRetriable || problem.MayBeWritten || problem.HttpStatus is 401 or 403 or Unprocessable) ? problem : null;
        using (var json = call.Begin(failure))
        {
            json.WriteStartObject();
            if (failure is not null)
            {
                Answers.WriteProblem(json, failure, failure.Code);
            }

            Answers.WriteOffsets(json, write.Results);
            if (failure is null)
            {
                Answers.WriteNumber(json, "key_schema_id"u8, keySchema?.Id);
                Answers.WriteNumber(json, "value_schema_id"u8, valueSchema?.Id);
            }

            json.WriteEndObject();
        }

        await call.EndAsync().ConfigureAwait(false);
    }

    private static (JsonElement Records, SchemaChoice Key, SchemaChoice Value, InputNotation? Notation) ReadEnvelope(JsonElement json)
    {
        var (records, key, value) = (default(JsonElement), new SchemaChoice("key"), new SchemaChoice("value"));
        string? notation = null;
        foreach (var (name, member) in JsonInput.Members(json, "the body"))
        {
            switch (name)
            {
                case "records":
                    records = records.ValueKind == JsonValueKind.Undefined ? member : throw ProblemKind.Invalid.Error("the body has the field records twice");
                    break;
                case "key_schema":
                    key = key with { Text = JsonInput.Text(member, name) };
                    break;
                case "key_schema_id":
                    key = key with { Id = JsonInput.Int32(member, name) };
                    break;
                case "value_schema":
                    value = value with { Text = JsonInput.Text(member, name) };
                    break;
                case "value_schema_id":
                    value = value with { Id = JsonInput.Int32(member, name) };
                    break;
                case "notation":
                    notation = JsonInput.Text(member, name)?.ToUpperInvariant();
                    notation = notation is null or "AVRO" or "PLAIN" ? notation : throw JsonInput.Expected(name, "AVRO or PLAIN", member);
                    break;
                default:
                    throw JsonInput.Unknown(
                        name, "records, key_schema, key_schema_id, value_schema, value_schema_id and notation", Unprocessable);
            }
        }

        Write.CheckCount(JsonInput.IsMissing(records) ? 0 : records.ValueKind == JsonValueKind.Array ? records.GetArrayLength() : throw JsonInput.Expected("records", "an array", records));
        return (records, key, value, JsonInput.NotationOf(notation));
    }

    private static OutgoingRecord ReadRecord(JsonElement json, int? partition, Func<JsonElement, string, ReadOnlyMemory<byte>?> convert)
    {
        var (key, value, timestamp) = (default(ReadOnlyMemory<byte>?), default(ReadOnlyMemory<byte>?), default(long?));
        RecordHeader[] headers = [];
        foreach (var (name, member) in JsonInput.Members(json, "a record"))
        {
            switch (name)
            {
                case "key":
                    key = convert(member, name);
                    break;
                case "value":
                    value = convert(member, name);
                    break;
                case "partition":
                    partition = JsonInput.Int32(member, name) ?? partition;
                    break;
                case "timestamp":
                    timestamp = JsonInput.Int64(member, name);
                    break;
                case "headers":
                    headers = JsonInput.Headers(member, "key", Unprocessable);
                    break;
                default:
                    throw JsonInput.Unknown(name, "key, value, partition, timestamp and headers", Unprocessable);
            }
        }

        return new(key, value, headers, partition, timestamp);
    }

    /// <param name="Schemas">Null for a format without schemas.</param>
    private sealed record Format(bool IsBinary = false, SchemaType? Schemas = null)
    {
        public byte[]? Convert(JsonElement json, string name, RecordSchema? schema, ConversionBudget budget, InputNotation? notation) =>
            schema is not null && !JsonInput.IsMissing(json) ? JsonInput.Serialize(json, name, schema, budget, notation)
            : Schemas is not null && !JsonInput.IsMissing(json)
                ? throw ProblemKind.Invalid.Error($"it has a {name}, but the request has neither {name}_schema nor {name}_schema_id", name == "key" ? 42201 : 42202)
            : JsonInput.Serialize(json, name);
    }

    /// <summary>How a request names the schema of its keys or values.</summary>
    /// <param name="Part">"key" or "value".</param>
    private readonly record struct SchemaChoice(string Part, string? Text = null, int? Id = null)
    {
        /// <summary>Null if the request names none.</summary>
        public async ValueTask<RecordSchema?> FindAsync(HttpCall call, Format format)
        {
            if (Text is null && Id is null)
            {
                return null;
            }

            var type = format.Schemas ?? throw ProblemKind.Invalid.Error($"the request has a schema for its {Part}s, but its Content-Type is for a format without schemas", Unprocessable);
            var (catalog, subject) = (await call.Session.SchemasAsync().ConfigureAwait(false), $"{call.Topic}-{Part}");
            try
            {
                var schema = await (Id is { } id ? catalog.ByIdAsync(id, subject, call.Aborted) : catalog.RegisterAsync(subject, type, Text!, call.Aborted)).ConfigureAwait(false);
                return schema.Type == type ? schema : throw ProblemKind.Invalid.Error($"schema {schema.Id} has the type {schema.Type.Name()}, but Content-Type is for {type.Name()}", 42205);
            }
            catch (SchemaLookupException e)
            {
                throw new ProblemException(RegistryClient.ProblemOf(e).At(Id is null ? $"{Part}_schema" : $"{Part}_schema_id"));
            }
        }
    }
}

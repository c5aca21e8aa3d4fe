using System.Text;
using System.Text.Json;
using Federation.Bridge.Sessions;
using Kernel;
using Microsoft.AspNetCore.Http;
using SchemaRegistry.Core.Languages;
using SchemaRegistry.Serdes;

namespace Federation.Bridge.Http;

/// <summary>A key or a value as a request of the API v3 describes it. Members throw <see cref="ProblemException"/>.</summary>
/// <param name="Part">"key" or "value".</param>
internal sealed record V3Payload(string Part)
{
    private const string TopicName = "TOPIC_NAME";

    private JsonElement Data { get; init; }

    private string? Type { get; init; }

    private string? Schema { get; init; }

    private int? SchemaId { get; init; }

    private int? SchemaVersion { get; init; }

    private string? Subject { get; init; }

    private string? Strategy { get; init; }

    private string? Notation { get; init; }

    /// <summary>The bytes to store, and what the report says about them. Both are null if the request has no such part.</summary>
    public static async ValueTask<(byte[]? Bytes, V3DataReport? Report)> ConvertAsync(JsonElement json, string part, HttpCall call)
    {
        if (JsonInput.IsMissing(json))
        {
            return default;
        }

        var payload = Read(json, part);
        if (payload.Type is "BINARY" or "STRING" or "JSON")
        {
            var plain = payload.ConvertPlain();
            return (plain, plain is null ? null : new(payload.Type, plain.Length));
        }

        try
        {
            var (schema, subject, version) = await payload.FindSchemaAsync(call).ConfigureAwait(false);
            using var turn = await call.TakeTurnAsync(hasSchemas: true).ConfigureAwait(false);
            var notation = JsonInput.NotationOf(payload.Notation);
            var bytes = JsonInput.IsMissing(payload.Data) ? null
                : JsonInput.Serialize(payload.DataFor(schema), $"{part}.data", schema, call.Conversions.Budget, notation);
            return (bytes, bytes is null ? null : new(schema.Type == SchemaType.Json ? "JSONSCHEMA" : schema.Type.Name(), bytes.Length, subject, schema.Id, version));
        }
        catch (SchemaLookupException e)
        {
            var isImplicit = e.Failure == SchemaLookupFailure.NotFound && payload is { Type: null, SchemaId: null, SchemaVersion: null, Subject: null };
            throw new ProblemException(RegistryClient.ProblemOf(e).At(isImplicit ? $"{part} has no type, so it needs a schema" : part));
        }
    }

    private static V3Payload Read(JsonElement json, string part)
    {
        var payload = new V3Payload(part);
        foreach (var (name, member) in JsonInput.Members(json, part))
        {
            payload = name switch
            {
                "data" => payload with { Data = member },
                "type" => payload with { Type = JsonInput.Text(member, $"{part}.type")?.ToUpperInvariant() },
                "notation" => payload with { Notation = JsonInput.Text(member, $"{part}.notation")?.ToUpperInvariant() },
                "schema" => payload with { Schema = JsonInput.Text(member, $"{part}.schema") },
                "schema_id" => payload with { SchemaId = JsonInput.Int32(member, $"{part}.schema_id") },
                "schema_version" => payload with { SchemaVersion = JsonInput.Int32(member, $"{part}.schema_version") },
                "subject" => payload with { Subject = JsonInput.Text(member, $"{part}.subject") },
                "subject_name_strategy" => payload with { Strategy = JsonInput.Text(member, $"{part}.subject_name_strategy") },
                _ => throw JsonInput.Unknown(
                    name,
                    "type, data, notation, schema, schema_id, schema_version, subject and subject_name_strategy",
                    StatusCodes.Status400BadRequest).At(part),
            };
        }

        return payload.WhyInvalid() is { } why ? throw ProblemKind.Invalid.Error($"{part} {why}") : payload;
    }

    private string? WhyInvalid() => this switch
    {
        { Type: not (null or "BINARY" or "STRING" or "JSON" or "AVRO" or "PROTOBUF" or "JSONSCHEMA") } =>
            $"has the type {Problem.Quote(Type!)}; possible are BINARY, STRING, JSON, AVRO, PROTOBUF and JSONSCHEMA",
        { Strategy: not (null or TopicName or "RECORD_NAME" or "TOPIC_RECORD_NAME") } => "has an unknown subject_name_strategy; possible are TOPIC_NAME, RECORD_NAME and TOPIC_RECORD_NAME",
        { Notation: not (null or "AVRO" or "PLAIN" or "TEXT") } => "has an unknown notation; possible are AVRO, PLAIN and TEXT",
        { Type: not null } and ({ SchemaId: not null } or { SchemaVersion: not null }) => "has a type together with schema_id or schema_version; remove the type",
        { Type: "BINARY" or "STRING" or "JSON" } => (Schema ?? Subject ?? Strategy) is null ? null : $"has the type {Type}, which has no schema and no subject",
        { Type: not null, Schema: null } => $"has the type {Type}, but no schema; add it, or remove the type to use the latest one of the subject",
        { Type: null, Schema: not null } => "has a schema, but no type",
        { SchemaId: not null, SchemaVersion: not null } => "has both schema_id and schema_version",
        { Subject: not null, Strategy: not null } => "has both subject and subject_name_strategy",
        { Strategy: not (null or TopicName), Schema: null, SchemaId: null } => $"has the strategy {Strategy}, which needs schema or schema_id",
        _ => null,
    };

    private JsonElement DataFor(RecordSchema schema)
    {
        if (Notation != "TEXT")
        {
            return Data;
        }

        try
        {
            var text = JsonInput.Text(Data, $"{Part}.data")!;
            return text.Length <= Limits.MaxTextNotationChars
                ? TextValues.JsonOf(text, schema.KindsOf(null))
                : throw ProblemKind.Invalid.Error($"{Part}.data has more than {Limits.MaxTextNotationChars} characters; send it as JSON");
        }
        catch (Exception e) when (e is JsonException or ConversionException)
        {
            throw ProblemKind.Invalid.Error($"{Part}.data: {(e is JsonException fault ? JsonProblem.Of(fault) : e.Message)}");
        }
    }

    private byte[]? ConvertPlain() => Type switch
    {
        "BINARY" => JsonInput.Base64(Data, $"{Part}.data"),
        "STRING" => JsonInput.Text(Data, $"{Part}.data") is { } text ? Encoding.UTF8.GetBytes(text) : null,
        _ => JsonInput.Serialize(Data, $"{Part}.data"),
    };

    private async Task<(RecordSchema Schema, string Subject, int? Version)> FindSchemaAsync(HttpCall call)
    {
        var catalog = await call.Session.SchemasAsync().ConfigureAwait(false);
        var subject = Subject ?? $"{call.Topic}-{Part}";
        var isByName = Strategy is not (null or TopicName);
        if (SchemaId is { } id)
        {
            var known = await catalog.ByIdAsync(id, subject, call.Aborted).ConfigureAwait(false);
            subject = isByName ? SubjectOf(known.Name) : subject;
            return await catalog.VersionOfAsync(subject, id, call.Aborted).ConfigureAwait(false) is { } version
                ? (known, subject, version)
                : throw ProblemKind.Invalid.Error($"{Part}: schema {id} is not registered under the subject {Problem.Quote(subject)}", 42207);
        }

        var type = Type switch { "AVRO" => SchemaType.Avro, "PROTOBUF" => SchemaType.Protobuf, _ => SchemaType.Json };
        subject = isByName ? SubjectOf(RecordSchema.NameOf(type, Schema!)) : subject;
        var schema = await (Schema is null ? catalog.ByVersionAsync(subject, SchemaVersion, call.Aborted) : catalog.RegisterAsync(subject, type, Schema, call.Aborted)).ConfigureAwait(false);
        return (schema, subject, schema.Version);

        string SubjectOf(string? name) => name is null ? throw ProblemKind.Invalid.Error($"{Part}: the schema has no name for the strategy {Strategy}")
            : Strategy == "RECORD_NAME" ? name : $"{call.Topic}-{name}";
    }
}

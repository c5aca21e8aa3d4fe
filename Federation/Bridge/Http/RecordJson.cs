using System.Buffers;
using System.Text.Json;
using System.Text.Unicode;
using Federation.Bridge.Reading;
using Federation.Bridge.Sessions;
using Kernel;
using Protocol.Wire.Records;
using SchemaRegistry.Serdes;

namespace Federation.Bridge.Http;

/// <summary>How keys and values are shown.</summary>
internal enum RecordFormat
{
    Text,
    Binary,
    Json,
}

/// <summary>Writes records as JSON on one line. A key or a value that does not have the format is shown in another member, so no record stops a reader. One owner.</summary>
internal sealed class RecordJson(HttpCall call, RecordFormat format)
{
    /// <summary>Parsing needs many times the memory of the JSON, so larger values are shown as text.</summary>
    private const int MaxParsedBytes = 2 * 1024 * 1024;

    /// <summary>Each id is a request to the registry, and binary values can look like any id. Further ones in a page are not looked up.</summary>
    private const int MaxSchemasPerPage = 64;

    private static readonly Names Key = new("key");
    private static readonly Names Value = new("value");

    private readonly Dictionary<int, (RecordSchema? Schema, string? Error)> _schemas = [];
    private readonly ArrayBufferWriter<byte> _scratch = new();

    /// <summary>Finds the schemas of the records that are written next. Throws <see cref="ProblemException"/> if the registry cannot be asked now.</summary>
    public async ValueTask PrepareAsync(List<StoredRecord> records)
    {
        _schemas.Clear();
        SchemaCatalog? catalog = null;
        foreach (var (bytes, part) in format == RecordFormat.Json ? records.SelectMany(static record => new[] { (record.Key, "key"), (record.Value, "value") }) : [])
        {
            if (!SchemaFrame.TryUnwrap(bytes, out var id, out _) || _schemas.ContainsKey(id) || _schemas.Count >= MaxSchemasPerPage)
            {
                continue;
            }

            try
            {
                catalog ??= await call.Session.SchemasAsync().ConfigureAwait(false);
                _schemas[id] = (await catalog.OfRecordAsync(bytes, $"{call.Topic}-{part}", call.Aborted).ConfigureAwait(false), null);
            }
            catch (SchemaLookupException e)
            {
                _schemas[id] = RegistryClient.ProblemOf(e) is { IsRetriable: true } problem ? throw new ProblemException(problem) : (null, e.Message);
            }
        }
    }

    public void Write(Utf8JsonWriter json, StoredRecord record)
    {
        json.WriteStartObject();
        json.WriteNumber("partition"u8, record.Partition);
        json.WriteNumber("offset"u8, record.Offset);
        json.WriteNumber("timestamp"u8, record.TimestampMs);
        Write(json, Key, record.Key, format);
        Write(json, Value, record.Value, format);
        json.WriteStartArray("headers"u8);
        foreach (var header in record.Headers)
        {
            json.WriteStartObject();
            json.WriteString(Key.Own, header.Key);
            Write(json, Value, header.Value, format == RecordFormat.Binary ? format : RecordFormat.Text);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteEndObject();
    }

    private void Write(Utf8JsonWriter json, Names names, byte[]? bytes, RecordFormat wanted)
    {
        if (bytes is null)
        {
            json.WriteNull(names.Own);
        }
        else if (wanted == RecordFormat.Binary)
        {
            json.WriteBase64String(names.Own, bytes);
        }
        else if (wanted == RecordFormat.Json && SchemaFrame.TryUnwrap(bytes, out var id, out _) && _schemas.GetValueOrDefault(id) is var found && found != default)
        {
            WriteWithSchema(json, names, bytes, found.Schema, found.Error);
        }
        else if (!Utf8.IsValid(bytes))
        {
            json.WriteBase64String(names.Base64, bytes);
        }
        else if (wanted == RecordFormat.Text || bytes.Length > MaxParsedBytes || !TryEmbed(json, names, bytes))
        {
            json.WriteString(wanted == RecordFormat.Text ? names.Own : names.Text, bytes);
        }
    }

    private void WriteWithSchema(Utf8JsonWriter json, Names names, byte[] bytes, RecordSchema? schema, string? error)
    {
        try
        {
            if (schema is not null && TryEmbed(json, names, schema.ToJson(bytes, AvroJson.Plain, call.Conversions.Budget)))
            {
                json.WriteNumber(names.SchemaId, schema.Id);
                return;
            }
        }
        catch (ConversionException e)
        {
            error = $"it does not match schema {schema!.Id}: {e.Message}";
        }

        json.WriteBase64String(names.Base64, bytes);
        json.WriteString(names.Error, error ?? "it cannot be shown as JSON");
    }

    /// <summary>Serializes a record's JSON again, because it may have line breaks and control characters. Numbers keep their digits.</summary>
    private bool TryEmbed(Utf8JsonWriter json, Names names, byte[] bytes)
    {
        try
        {
            using var document = JsonDocument.Parse(bytes, new() { MaxDepth = 2 * Limits.MaxConvertedDepth });
            _scratch.ResetWrittenCount();
            using var compact = new Utf8JsonWriter(_scratch, Answers.Style);
            document.WriteTo(compact);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or ArgumentException)
        {
            return false;
        }

        json.WritePropertyName(names.Own);
        json.WriteRawValue(_scratch.WrittenSpan, skipInputValidation: true);
        return true;
    }

    /// <summary>The members that can have a key or a value.</summary>
    private sealed class Names(string part)
    {
        public JsonEncodedText Own { get; } = JsonEncodedText.Encode(part);

        public JsonEncodedText Text { get; } = JsonEncodedText.Encode($"{part}_text");

        public JsonEncodedText Base64 { get; } = JsonEncodedText.Encode($"{part}_base64");

        public JsonEncodedText SchemaId { get; } = JsonEncodedText.Encode($"{part}_schema_id");

        public JsonEncodedText Error { get; } = JsonEncodedText.Encode($"{part}_error");
    }
}

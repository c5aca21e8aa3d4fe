using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Federation.Bridge.Reading;
using Federation.Bridge.Sessions;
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
internal sealed class RecordJson(HttpCall call, RecordFormat format, bool showsDates)
{
    /// <summary>Larger values are shown as text.</summary>
    private const int MaxParsedBytes = 2 * 1024 * 1024;

    /// <summary>Each id is a request to the registry, and binary values can look like any id. So this many are found at a time.</summary>
    private const int MaxSchemasAtOnce = 64;

    private static readonly Names Key = new("key");
    private static readonly Names Value = new("value");

    // The subjects of keys and of values can be in different contexts, where one id means different schemas.
    private readonly Dictionary<(string Part, SchemaId Id), (RecordSchema? Schema, string? Error)> _schemas = [];
    private readonly HashSet<SchemaId> _ids = [];

    /// <summary>
    /// Finds the schemas of some records from a position on. Returns the position behind them. Only these records can be written.
    /// Throws <see cref="ProblemException"/> if the registry cannot be asked now.
    /// </summary>
    public async ValueTask<int> PrepareAsync(List<StoredRecord> records, int first = 0)
    {
        _schemas.Clear();
        _ids.Clear();
        var end = format == RecordFormat.Json ? first : records.Count;
        for (; end < records.Count && _ids.Count < MaxSchemasAtOnce; end++)
        {
            await FindAsync(records[end], "key").ConfigureAwait(false);
            await FindAsync(records[end], "value").ConfigureAwait(false);
        }

        return end;
    }

    public async ValueTask WriteAsync(Utf8JsonWriter json, StoredRecord record)
    {
        using var turn = await call.TakeTurnAsync(_schemas.Count > 0).ConfigureAwait(false);
        json.WriteStartObject();
        json.WriteNumber("partition"u8, record.Partition);
        json.WriteNumber("offset"u8, record.Offset);
        json.WriteNumber("timestamp"u8, record.TimestampMs);
        Write(json, Key, record.Key, format, DataOf(record, "key"));
        Write(json, Value, record.Value, format, DataOf(record, "value"));
        json.WriteStartArray("headers"u8);
        foreach (var header in record.Headers)
        {
            json.WriteStartObject();
            json.WriteText(Key.Own, Encoding.UTF8.GetBytes(header.Key));
            Write(json, Value, header.Value, format == RecordFormat.Binary ? format : RecordFormat.Text);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteEndObject();
    }

    private async ValueTask FindAsync(StoredRecord record, string part)
    {
        if (DataOf(record, part) is not { Schema: var id } || _schemas.ContainsKey((part, id)))
        {
            return;
        }

        _ids.Add(id);
        try
        {
            var catalog = await call.Session.SchemasAsync().ConfigureAwait(false);
            _schemas[(part, id)] = (await catalog.OfAsync(id, $"{call.Topic}-{part}", call.Aborted).ConfigureAwait(false), null);
        }
        catch (SchemaLookupException e)
        {
            var problem = RegistryClient.ProblemOf(e);
            _schemas[(part, id)] = problem.IsRetriable ? throw new ProblemException(problem) : (null, e.Message);
        }
    }

    private SchemaData? DataOf(StoredRecord record, string part) => format != RecordFormat.Json ? null : SchemaData.Of(
        part == "key" ? record.Key : record.Value, Array.FindLast(record.Headers, header => header.Key == SchemaData.HeaderOf(part)).Value);

    private void Write(Utf8JsonWriter json, Names names, byte[]? bytes, RecordFormat wanted, SchemaData? data = null)
    {
        if (bytes is null)
        {
            json.WriteNull(names.Own);
        }
        else if (wanted == RecordFormat.Binary)
        {
            json.WriteBase64(names.Own, bytes);
        }
        else if (data is not null)
        {
            var found = _schemas[(names.Part, data.Schema)];
            WriteWithSchema(json, names, bytes, data, found.Schema, found.Error);
        }
        else if (!Utf8.IsValid(bytes))
        {
            json.WriteBase64(names.Base64, bytes);
        }
        else if (wanted == RecordFormat.Text || bytes.Length > MaxParsedBytes || !json.TryWriteJson(names.Own, bytes))
        {
            json.WriteText(wanted == RecordFormat.Text ? names.Own : names.Text, bytes);
        }
    }

    private void WriteWithSchema(Utf8JsonWriter json, Names names, byte[] bytes, SchemaData data, RecordSchema? schema, string? error)
    {
        try
        {
            var style = showsDates ? AvroJson.PlainWithDates : AvroJson.Plain;
            if (schema is not null && json.TryWriteJson(names.Own, schema.Decode(data, style, call.Conversions.Budget)))
            {
                json.WriteNumber(names.SchemaId, schema.Id);
                return;
            }
        }
        catch (ConversionException e)
        {
            error = $"it does not match schema {schema!.Id}: {e.Message}";
        }

        json.WriteBase64(names.Base64, bytes);
        json.WriteString(names.Error, error ?? "it cannot be shown as JSON");
    }

    /// <summary>The members that can have a key or a value.</summary>
    private sealed class Names(string part)
    {
        public string Part => part;

        public JsonEncodedText Own { get; } = JsonEncodedText.Encode(part);

        public JsonEncodedText Text { get; } = JsonEncodedText.Encode($"{part}_text");

        public JsonEncodedText Base64 { get; } = JsonEncodedText.Encode($"{part}_base64");

        public JsonEncodedText SchemaId { get; } = JsonEncodedText.Encode($"{part}_schema_id");

        public JsonEncodedText Error { get; } = JsonEncodedText.Encode($"{part}_error");
    }
}

using System.Text;
using System.Text.Json;
using Kernel;
using SchemaRegistry.Serdes;

namespace Federation.Cli.Records.Input;

/// <summary>Turns the input of `fed produce` into records, one at a time. Throws <see cref="CliException"/> with the place of what is wrong.</summary>
internal sealed class RecordInput(TextInput input, InputSettings settings)
{
    private readonly InputNotation _notation = settings.IsAvroJson ? InputNotation.Avro : InputNotation.Plain("add --avro-json");

    /// <summary>Nothing is read before the first record is asked for.</summary>
    public static IEnumerable<(TopicRecord Record, InputPlace Place)> Read(Stream stream, InputSettings settings)
    {
        var input = new TextInput(stream, settings.FileName ?? "standard input", isText: settings.Format != InputFormat.Raw);
        for (var skipped = 0; settings.Format != InputFormat.Raw && skipped < settings.SkipLines && input.ReadLine() is not null; skipped++)
        {
        }

        var format = settings.Format ?? InputFormat.Detect(settings, input);
        if (settings.Format is null && input.Peek(1).Length == 0 && input.IsComplete)
        {
            // An empty input has every format.
            yield break;
        }

        InputFormat.Check(format, settings);
        var reader = new RecordInput(input, settings);
        var records = format switch
        {
            InputFormat.Lines => reader.Lines(),
            InputFormat.Csv => reader.Rows(),
            InputFormat.Raw => reader.Whole(),
            InputFormat.Records => reader.Values(opensArray: true, RecordJson.Read),
            _ => reader.Values(format == InputFormat.Json, reader.RecordOf),
        };
        foreach (var (record, place) in records)
        {
            var partition = settings.Partition ?? (settings.Repartitions ? null : record.Partition);
            yield return (record with { Partition = partition, Headers = [.. record.Headers, .. settings.Headers] }, place);
        }
    }

    /// <summary>Adds the place to the errors of a conversion.</summary>
    private static T At<T>(InputPlace place, Func<T> convert)
    {
        try
        {
            return convert();
        }
        catch (Exception e) when (e is FormatException or ConversionException)
        {
            var needsBranch = e is ConversionException { Path: "$", IsAmbiguous: true };
            throw place.Error(needsBranch ? $"{e.Message}, or for all records with --message" : e.Message);
        }
        catch (JsonException e)
        {
            throw place.Error($"not JSON: {JsonProblem.Of(e).Replace("line 1, ", "", StringComparison.Ordinal)}");
        }
    }

    private IEnumerable<(TopicRecord, InputPlace)> Lines()
    {
        var count = 0L;
        for (var place = input.Place; input.ReadLine()?.TrimEnd('\r', '\n') is { } line; place = input.Place)
        {
            if (!string.IsNullOrWhiteSpace(line))
            {
                place = place with { Number = ++count };
                yield return (At(place, () => RecordOf(line)), place);
            }
        }
    }

    private IEnumerable<(TopicRecord, InputPlace)> Values(bool opensArray, Func<JsonElement, TopicRecord> convert)
    {
        for (var json = new JsonInput(input, opensArray); json.Read() is var (value, place);)
        {
            yield return (At(place, () => convert(value)), place);
        }
    }

    private IEnumerable<(TopicRecord, InputPlace)> Rows()
    {
        using var csv = new CsvInput(input, settings);
        if (csv.Columns.Length == 0)
        {
            yield break;
        }

        var values = At(input.Place, () => new CsvValues(csv.Columns, csv.Delimiter, settings));
        while (csv.Read() is var (fields, place))
        {
            yield return (At(place, () => RecordOf(values, fields)), place);
        }
    }

    private IEnumerable<(TopicRecord, InputPlace)> Whole()
    {
        while (input.Fill())
        {
        }

        yield return (new(At(input.Place, () => KeyOf(settings.Key)), input.Unread.ToArray()), input.Place with { Number = 1 });
    }

    private TopicRecord RecordOf(string line)
    {
        var (key, value) = settings.KeySeparator is not { } separator ? (settings.Key, line)
            : line.Split(separator, 2) is [var before, var after] ? (before, after)
            : throw new FormatException($"the line has no '{separator}' between key and value");
        return new(KeyOf(key), settings.HasTombstones && value.Length == 0 ? null
            : settings.ValueSchema is null ? Encoding.UTF8.GetBytes(value)
            : ValueOf(JsonElement.Parse(value)));
    }

    private TopicRecord RecordOf(JsonElement json)
    {
        var value = ValueOf(json);
        if (settings.KeyField is not { } field)
        {
            return new(KeyOf(settings.Key), value);
        }

        var key = FieldOf(json, field);
        return new(KeyOf(key.ValueKind == JsonValueKind.Number ? JsonElement.Parse(AsStored(key.GetRawText(), value)) : key), value);
    }

    private TopicRecord RecordOf(CsvValues values, string[] cells)
    {
        var (row, key) = values.Read(cells);
        try
        {
            var value = ValueOf(row);
            return new(KeyOf(key is null ? settings.Key : AsStored(key, value)), value);
        }
        catch (ConversionException e) when (!e.IsAmbiguous)
        {
            throw new FormatException(values.Explain(e, cells));
        }
    }

    /// <summary>
    /// If the schema stores 1.0 or 1e3 as a whole number, the key is that number too. Otherwise one id would have two keys.
    /// </summary>
    private string AsStored(string key, byte[]? value)
    {
        if (settings.ValueSchema is not { } schema || IsInteger(key) || !JsonNumbers.IsNumber(key))
        {
            return key;
        }

        var stored = JsonElement.Parse(schema.ToJson(value, AvroJson.Plain), new() { MaxDepth = 2 * Limits.MaxConvertedDepth });
        foreach (var name in settings.KeyField!.Split('.'))
        {
            stored = MemberOf(stored, name) ?? MemberOf(WithoutBranch(stored), name) ?? default;
        }

        return $"{WithoutBranch(stored)}" is var text && IsInteger(text) ? text : key;

        static bool IsInteger(string text) => JsonNumbers.IsNumber(text) && !text.AsSpan().ContainsAny(".eE");

        static JsonElement WithoutBranch(JsonElement json) =>
            json.ValueKind == JsonValueKind.Object && json.GetPropertyCount() == 1 ? json.EnumerateObject().First().Value : json;

        static JsonElement? MemberOf(JsonElement json, string name) => json.ValueKind == JsonValueKind.Object
            && FieldNames.Find(name, [.. json.EnumerateObject().Select(static member => member.Name)]) is { } found
                ? json.GetProperty(found)
                : null;
    }

    /// <summary>A member by its name, or by the names on its path with dots between them.</summary>
    private static JsonElement FieldOf(JsonElement json, string path)
    {
        for (var rest = path; json.ValueKind == JsonValueKind.Object;)
        {
            if (json.TryGetProperty(rest, out var found))
            {
                return found;
            }

            if (rest.Split('.', 2) is not [var outer, var inner] || !json.TryGetProperty(outer, out found))
            {
                const int MaxNames = 20;
                throw new FormatException($"there is no field {path} for the key{Spelling.Hint(rest, [.. json.EnumerateObject().Take(MaxNames).Select(static member => member.Name)])}");
            }

            (json, rest) = (found, inner);
        }

        throw new FormatException($"there is no field {path} for the key, because the value is not an object");
    }

    /// <summary>As in Confluent's serializers, null is a tombstone also with a schema.</summary>
    private byte[]? ValueOf(JsonElement json) => json.ValueKind == JsonValueKind.Null ? null
        : settings.ValueSchema?.SerializeFrom(_notation, json, settings.Message) ?? CompactJson.Of(json);

    private byte[]? KeyOf(string? text) => text is null ? null
        : settings.KeySchema is { } schema ? KeyOf(TextValues.JsonOf(text, schema.KindsOf(null)))
        : Encoding.UTF8.GetBytes(text);

    private byte[]? KeyOf(JsonElement json)
    {
        try
        {
            return json.ValueKind != JsonValueKind.Null && settings.KeySchema is { } schema
                ? schema.SerializeFrom(_notation, json) : RecordJson.BytesOf(json);
        }
        catch (ConversionException e)
        {
            throw new FormatException($"the key: {e.Message}");
        }
    }
}

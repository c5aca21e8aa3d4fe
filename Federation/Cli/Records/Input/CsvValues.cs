using System.Buffers;
using System.Text.Json;
using System.Text.RegularExpressions;
using Kernel;
using SchemaRegistry.Serdes;

namespace Federation.Cli.Records.Input;

/// <summary>
/// Turns rows of CSV into JSON objects. CSV has no types, and guessing them would turn the postal code 00501 into 501. So a field is a string, unless the schema or the user
/// says otherwise.
/// </summary>
internal sealed partial class CsvValues
{
    private readonly (string Name, JsonKinds Kinds)[] _columns;
    private readonly bool _hasSchema;

    /// <summary>Throws <see cref="CliException"/> if an option names an unknown column.</summary>
    public CsvValues(string[] columns, InputSettings settings)
    {
        if (columns.Length > 0 && settings.Numbers.Append(settings.KeyField).FirstOrDefault(name => name is not null && !columns.Contains(name)) is { } unknown)
        {
            throw new CliException($"there is no column {unknown}{Spelling.Hint(unknown, columns)}{(Spelling.Nearest(unknown, columns) is null ? $". {CsvInput.TitleHint}" : "")}", ExitCode.Usage);
        }

        _columns = [.. columns.Select(name =>
            (name, settings.Numbers.Contains(name) ? JsonKinds.Number | JsonKinds.Null : settings.ValueSchema?.KindsOf(name, settings.Message) ?? JsonKinds.Any))];
        _hasSchema = settings.ValueSchema is not null;
    }

    /// <summary>A text as JSON of one of these kinds, or else as a string. Throws <see cref="JsonException"/>.</summary>
    public static JsonElement ValueOf(string text, JsonKinds kinds) => JsonElement.Parse(Write(writer => Write(writer, text, kinds)));

    /// <summary>Throws <see cref="FormatException"/>.</summary>
    public JsonElement ObjectOf(string[] fields) => JsonElement.Parse(Write(writer =>
    {
        writer.WriteStartObject();
        foreach (var ((name, kinds), text) in _columns.Zip(fields))
        {
            // Without the member, the schema's default applies.
            if (text.Length == 0 && (kinds & (JsonKinds.Null | JsonKinds.String)) == 0)
            {
                continue;
            }

            if (kinds.HasFlag(JsonKinds.Number) && !kinds.HasFlag(JsonKinds.String) && text.Trim() is { Length: > 0 } number && !JsonNumbers.IsNumber(number)
                && (!_hasSchema || LocalNumber().IsMatch(number)))
            {
                throw new FormatException($"column {name}: '{number[..Math.Min(number.Length, 40)]}' is not a number such as 1234.5, with a point and without separators or leading zeros");
            }

            try
            {
                writer.WritePropertyName(name);
                Write(writer, text, kinds);
            }
            catch (JsonException e)
            {
                throw new FormatException($"column {name} is not JSON: {JsonProblem.Of(e)}");
            }
        }

        writer.WriteEndObject();
    }), new() { MaxDepth = Limits.MaxConvertedDepth + 1 });

    private static ReadOnlySpan<byte> Write(Action<Utf8JsonWriter> write)
    {
        var bytes = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(bytes))
        {
            write(writer);
        }

        return bytes.WrittenSpan;
    }

    private static void Write(Utf8JsonWriter writer, string text, JsonKinds kinds)
    {
        var trimmed = text.Trim();
        var kind = trimmed switch
        {
            _ when kinds == JsonKinds.Any => JsonKinds.None,
            "" => text.Length == 0 || !kinds.HasFlag(JsonKinds.String) ? JsonKinds.Null : JsonKinds.None,
            ['{', ..] => JsonKinds.Object,
            ['[', ..] => JsonKinds.Array,
            _ when bool.TryParse(trimmed, out _) => JsonKinds.Boolean,
            _ => JsonNumbers.IsNumber(trimmed) ? JsonKinds.Number : JsonKinds.None,
        };
        if ((kinds & kind) == 0)
        {
            writer.WriteStringValue(text);
            return;
        }

        writer.WriteRawValue(kind switch
        {
            JsonKinds.Null => "null",
            JsonKinds.Boolean => trimmed.ToLowerInvariant(),
            _ => trimmed,
        });
    }

    // Other strings can be right where a schema has a number: a date, NaN, or the name of an enum's value.
    [GeneratedRegex(@"^[+-]?[0-9][0-9., ']*$", RegexOptions.NonBacktracking)]
    private static partial Regex LocalNumber();
}

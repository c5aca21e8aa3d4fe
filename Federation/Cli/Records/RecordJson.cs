using System.Buffers;
using System.Buffers.Text;
using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;
using Kernel;
using SchemaRegistry.Serdes;

namespace Federation.Cli.Records;

/// <summary>A key or value as JSON, by its schema.</summary>
internal sealed record Decoded(int SchemaId, byte[] Json);

/// <summary>
/// The format `records`: one JSON object for each record, from which the same bytes can be written again. A key or value is null, a compact JSON object or array as it is, a
/// string with other UTF-8, or base64 in a member of its own. What a schema has decoded is only for readers, so a copy needs no registry.
/// </summary>
internal static class RecordJson
{
    /// <summary>The last millisecond of the year 9999.</summary>
    public const long MaxTimestamp = 253_402_300_799_999;

    private static readonly SearchValues<char> Unescaped =
        SearchValues.Create([.. Enumerable.Range(' ', '~' - ' ' + 1).Select(static code => (char)code).Except(['"', '\\'])]);

    private static readonly string[] Parts = ["", "_base64", "_schema_id", "_decoded"];
    private static readonly string[] Members =
        ["topic", "partition", "offset", "timestamp", "headers", .. Parts.Select(static part => $"key{part}"), .. Parts.Select(static part => $"value{part}")];

    /// <summary>
    /// Whether a text begins with a record of this format, also after a tool has indented it, sorted its members or put it in an array. Null if the text is too short to tell.
    /// </summary>
    public static bool? IsAtStartOf(string text)
    {
        const int MembersToTell = 4;
        var reader = new Utf8JsonReader(Encoding.UTF8.GetBytes(text.StartsWith('[') ? text[1..] : text), isFinalBlock: false, default);
        var (count, hasTopic) = (0, false);
        try
        {
            while (reader.Read())
            {
                if (reader is { CurrentDepth: 0, TokenType: not JsonTokenType.StartObject })
                {
                    return false;
                }

                if (reader is { CurrentDepth: 1, TokenType: JsonTokenType.PropertyName } && reader.GetString() is { } name)
                {
                    hasTopic |= name == "topic";
                    if (!Members.Contains(name) || (++count >= MembersToTell && hasTopic))
                    {
                        return Members.Contains(name);
                    }
                }
            }

            return null;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return false;
        }
    }

    /// <summary>One line, without its end. It has no control characters.</summary>
    public static string Write(string topic, TopicRecord record, Decoded? key = null, Decoded? value = null)
    {
        var each = record.Headers.Select(static header => $"{{\"key\":{Quote(header.Name)},{Part("value", header.Value, null)}}}");
        var headers = record.Headers.Count > 0 ? $",\"headers\":[{string.Join(',', each)}]" : "";
        return $"{{\"topic\":{Quote(topic)},\"partition\":{Number(record.Partition)},\"offset\":{Number(record.Offset)},"
            + $"\"timestamp\":{Number(record.Timestamp)},{Part("key", record.Key, key)},{Part("value", record.Value, value)}{headers}}}";

        static string Number(long? number) => number?.ToString(CultureInfo.InvariantCulture) ?? "null";
    }

    /// <summary>Reads a record, without its topic and offset. Throws <see cref="FormatException"/> and <see cref="ConversionException"/>.</summary>
    public static TopicRecord Read(JsonElement json)
    {
        var members = MembersOf(json, Members);
        if (!members.ContainsKey("value") && !members.ContainsKey("value_base64"))
        {
            throw new FormatException("the record has no member value or value_base64; a tombstone has \"value\":null");
        }

        return new(BytesOf(members, "key"), BytesOf(members, "value"))
        {
            Partition = (int?)NumberOf(members, "partition", 0, int.MaxValue),
            Timestamp = NumberOf(members, "timestamp", long.MinValue, long.MaxValue),
            Headers = members.GetValueOrDefault("headers") switch
            {
                { ValueKind: JsonValueKind.Undefined or JsonValueKind.Null } => [],
                { ValueKind: JsonValueKind.Array } headers => [.. headers.EnumerateArray().Select(HeaderOf)],
                _ => throw new FormatException("headers must be an array such as [{\"key\":\"source\",\"value\":\"web\"}]"),
            },
        };
    }

    /// <summary>A string's text, and other values as compact JSON. Throws <see cref="ConversionException"/>.</summary>
    public static byte[]? BytesOf(JsonElement json)
    {
        // This also checks that strings are valid Unicode.
        var compact = CompactJson.Of(json);
        return json.ValueKind switch
        {
            JsonValueKind.Null => null,
            JsonValueKind.String => Encoding.UTF8.GetBytes(json.GetString()!),
            _ => compact,
        };
    }

    private static string Quote(string text) => !text.AsSpan().ContainsAnyExcept(Unescaped)
        ? $"\"{text}\""
        : $"\"{TerminalText.Of(JsonEncodedText.Encode(text, JavaScriptEncoder.UnsafeRelaxedJsonEscaping).EncodedUtf8Bytes)}\"";

    private static string Part(string name, byte[]? bytes, Decoded? decoded) =>
        bytes is null ? $"\"{name}\":null"
        : decoded is not null ? $"\"{name}_decoded\":{TerminalText.Of(decoded.Json)},\"{name}_schema_id\":{decoded.SchemaId},\"{name}_base64\":\"{Convert.ToBase64String(bytes)}\""
        : IsCompactJson(bytes) ? $"\"{name}\":{TerminalText.Of(bytes)}"
        : Utf8.IsValid(bytes) && !bytes.Contains((byte)0) ? $"\"{name}\":{Quote(Encoding.UTF8.GetString(bytes))}"
        : $"\"{name}_base64\":\"{Convert.ToBase64String(bytes)}\"";

    private static bool IsCompactJson(byte[] bytes)
    {
        try
        {
            return bytes is [(byte)'{', .., (byte)'}'] or [(byte)'[', .., (byte)']'] && CompactJson.Of(JsonElement.Parse(bytes)).AsSpan().SequenceEqual(bytes);
        }
        catch (Exception e) when (e is JsonException or ConversionException)
        {
            return false;
        }
    }

    private static Dictionary<string, JsonElement> MembersOf(JsonElement json, string[] known)
    {
        var members = new Dictionary<string, JsonElement>(StringComparer.Ordinal);
        foreach (var member in json.ValueKind == JsonValueKind.Object ? json.EnumerateObject() : throw new FormatException("expected an object such as {\"key\":\"k\",\"value\":\"v\"}"))
        {
            var name = NameOf(member);
            if (!known.Contains(name) || !members.TryAdd(name, member.Value))
            {
                throw new FormatException(known.Contains(name) ? $"{name} is given twice" : $"the member {name} is unknown{Spelling.Hint(name, known)}");
            }
        }

        return members;
    }

    private static string NameOf(JsonProperty member)
    {
        const int MaxChars = 60;
        try
        {
            return member.Name is { Length: > MaxChars } name ? name[..MaxChars] : member.Name;
        }
        catch (InvalidOperationException)
        {
            throw new FormatException("a name is not valid Unicode");
        }
    }

    private static RecordHeader HeaderOf(JsonElement json)
    {
        var members = MembersOf(json, ["key", "value", "value_base64"]);
        return members.GetValueOrDefault("key") is { ValueKind: JsonValueKind.String } name ? new(Encoding.UTF8.GetString(BytesOf(name)!), BytesOf(members, "value"))
            : throw new FormatException("a header needs a string as its key");
    }

    private static byte[]? BytesOf(Dictionary<string, JsonElement> members, string name)
    {
        if (!members.TryGetValue($"{name}_base64", out var encoded))
        {
            return members.TryGetValue(name, out var plain) ? BytesOf(plain) : null;
        }

        return members.ContainsKey(name) ? throw new FormatException($"{name} and {name}_base64 are both given")
            : encoded.ValueKind == JsonValueKind.String && BytesOf(encoded) is { } text && Base64.IsValid(text) ? Convert.FromBase64String(Encoding.ASCII.GetString(text))
            : throw new FormatException($"{name}_base64 is not base64");
    }

    private static long? NumberOf(Dictionary<string, JsonElement> members, string name, long least, long most) => members.GetValueOrDefault(name) switch
    {
        { ValueKind: JsonValueKind.Undefined or JsonValueKind.Null } => null,
        { ValueKind: JsonValueKind.Number } json when json.TryGetInt64(out var number) && number >= least && number <= most => number,
        _ => throw new FormatException($"{name} must be a whole number{(least == 0 ? " that is not negative" : " of milliseconds since 1970")}"),
    };
}

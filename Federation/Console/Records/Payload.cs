using System.Text;
using System.Text.Json;
using Federation.WebConsole.Parts;

namespace Federation.WebConsole.Records;

/// <summary>A piece of a key or a value.</summary>
/// <param name="Kind">The class in the style sheet; null for plain text.</param>
public readonly record struct Token(string Text, string? Kind = null);

/// <summary>What a search compares: a field, or a whole key, value or header.</summary>
/// <param name="IsNumber">Whether it is a number in JSON.</param>
internal readonly record struct FieldValue(string Text, bool IsNumber = false);

/// <summary>A record's key or value: JSON, text, bytes or null. It is formatted here, because a browser's JSON would round large numbers. Pure.</summary>
/// <param name="Error">Why its schema could not decode it.</param>
internal sealed record Payload(JsonElement? Json, string? Text, string? Base64, int? SchemaId, string? Error)
{
    public string Format => SchemaId is { } id ? $"schema {id}" : Json is not null ? "JSON" : Text is not null ? "text" : Base64 is not null ? "bytes" : "null";

    /// <summary>Null unless it is neither JSON nor text.</summary>
    public byte[]? Bytes => Base64 is null ? null : Convert.FromBase64String(Base64);

    /// <summary>The pieces of about the first characters. The last one has the kind "cut" if there are more.</summary>
    public List<Token> Tokens(int maxChars, bool isIndented)
    {
        var tokens = new List<Token>();
        var left = maxChars;
        if (Json is { } json)
        {
            Walk(json, 0);
        }
        else
        {
            Add(Text ?? Escaped(maxChars + 1) ?? "null", Text is not null ? null : Base64 is not null ? "bytes" : "null");
        }

        return left < 0 ? [.. tokens, new("…", "cut")] : tokens;

        void Add(string text, string? kind = null)
        {
            if (left > 0)
            {
                tokens.Add(new(Show.Visible(text[..Math.Min(left, text.Length)], left), kind));
            }

            left = Math.Max(-1, left - text.Length);
        }

        void Walk(JsonElement element, int depth)
        {
            if (element.ValueKind is not (JsonValueKind.Object or JsonValueKind.Array))
            {
                var isString = element.ValueKind == JsonValueKind.String;
                Add(isString ? Quote(element.GetString()!) : element.GetRawText(), isString ? "string" : element.ValueKind == JsonValueKind.Number ? "number" : "word");
                return;
            }

            var (isObject, count) = (element.ValueKind == JsonValueKind.Object, 0);
            Add(isObject ? "{" : "[");
            foreach (var (name, member) in MembersOf(element).TakeWhile(_ => left >= 0))
            {
                Add((count++ == 0 ? "" : isIndented ? "," : ", ") + NewLine(depth + 1));
                if (name is not null)
                {
                    Add(Quote(name), "name");
                    Add(": ");
                }

                Walk(member, depth + 1);
            }

            Add((count > 0 ? NewLine(depth) : "") + (isObject ? "}" : "]"));
        }

        string NewLine(int depth) => isIndented ? "\n" + new string(' ', 2 * depth) : "";
    }

    /// <summary>Whether it has a text, in upper or lower case. JSON is searched as it is stored, and with its strings unescaped; bytes as UTF-8, and as they are shown.</summary>
    public bool Contains(string text)
    {
        return Json is { } json ? json.GetRawText() is var raw && (Has(raw) || (raw.Contains('\\', StringComparison.Ordinal) && InStrings(json)))
            : Has(Text ?? (Bytes is { } bytes ? Encoding.UTF8.GetString(bytes) : null)) || (text.Contains('\\', StringComparison.Ordinal) && Has(Escaped(int.MaxValue)));

        bool Has(string? whole) => whole?.Contains(text, StringComparison.OrdinalIgnoreCase) == true;

        bool InStrings(JsonElement element) =>
            element.ValueKind == JsonValueKind.String ? Has(element.GetString()) : MembersOf(element).Any(member => Has(member.Name) || InStrings(member.Value));
    }

    /// <summary>The values of a field, as text. If the path crosses an array, each item is searched.</summary>
    /// <param name="path">The names of the members; none for the whole key or value.</param>
    public IEnumerable<FieldValue> ValuesAt(string[] path)
    {
        return Json is { } json ? At(json, 0) : path.Length == 0 ? [new(Text ?? Escaped(int.MaxValue) ?? "null")] : [];

        IEnumerable<FieldValue> At(JsonElement element, int depth) => element.ValueKind switch
        {
            JsonValueKind.Array => element.EnumerateArray().SelectMany(item => At(item, depth)),
            _ when depth == path.Length => [new(element.ValueKind == JsonValueKind.String ? element.GetString()! : element.GetRawText(), element.ValueKind == JsonValueKind.Number)],
            JsonValueKind.Object when element.TryGetProperty(path[depth], out var member) => At(member, depth + 1),
            _ => [],
        };
    }

    /// <summary>The first bytes, with escapes in hexadecimal for all but printable ASCII; null if it has none.</summary>
    private string? Escaped(int maxBytes) =>
        Bytes is { } bytes ? string.Concat(bytes.Take(maxBytes).Select(static one => one is >= 0x20 and < 0x7f and not 0x5c ? $"{(char)one}" : $"\\x{one:x2}")) : null;

    private static IEnumerable<(string? Name, JsonElement Value)> MembersOf(JsonElement element) => element.ValueKind switch
    {
        JsonValueKind.Object => element.EnumerateObject().Select(static member => ((string?)member.Name, member.Value)),
        JsonValueKind.Array => element.EnumerateArray().Select(static item => ((string?)null, item)),
        _ => [],
    };

    private static string Quote(string text) => $"\"{text.Replace("\\", "\\\\").Replace("\"", "\\\"").Replace("\n", "\\n").Replace("\r", "\\r").Replace("\t", "\\t")}\"";
}

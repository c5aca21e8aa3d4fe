using System.Text.Json;
using Federation.WebConsole.Parts;
using Kernel.Search;
using static Kernel.Search.ShownText;

namespace Federation.WebConsole.Records;

/// <summary>A piece of a key or a value.</summary>
/// <param name="Kind">The class in the style sheet; null for plain text.</param>
public readonly record struct Token(string Text, string? Kind = null);

/// <summary>A record's key or value: JSON, text, bytes or null. It is formatted here, because a browser's JSON would round large numbers. Pure.</summary>
/// <param name="Error">Why its schema could not decode it.</param>
internal sealed record Payload(JsonElement? Json, string? Text, string? Base64, int? SchemaId, string? Error)
{
    public string Format => SchemaId is { } id ? $"schema {id}" : Json is not null ? "JSON" : Text is not null ? "text" : Base64 is not null ? "bytes" : "null";

    /// <summary>Null unless it is neither JSON nor text.</summary>
    public byte[]? Bytes => Base64 is null ? null : Convert.FromBase64String(Base64);

    public RecordPart Searched => new(Json, Text, Bytes);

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
            foreach (var (name, member) in RecordPart.MembersOf(element).TakeWhile(_ => left >= 0))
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

    private string? Escaped(int maxBytes) => Bytes is { } bytes ? ShownText.Of(bytes.Take(maxBytes)) : null;
}

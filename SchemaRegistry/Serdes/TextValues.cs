using System.Text.Json;

namespace SchemaRegistry.Serdes;

/// <summary>Gives a type to a text that has none, such as a key that a person has typed. Pure.</summary>
public static class TextValues
{
    /// <summary>A text as JSON of one of these kinds, or else as a string. Throws <see cref="JsonException"/>.</summary>
    public static JsonElement JsonOf(string text, JsonKinds kinds)
    {
        var trimmed = text.Trim();
        var (kind, json) = trimmed switch
        {
            "" when text.Length == 0 || !kinds.HasFlag(JsonKinds.String) => (JsonKinds.Null, "null"),
            ['{', ..] => (JsonKinds.Object, trimmed),
            ['[', ..] => (JsonKinds.Array, trimmed),
            _ when bool.TryParse(trimmed, out var flag) => (JsonKinds.Boolean, flag ? "true" : "false"),
            _ => (JsonNumbers.IsNumber(trimmed) ? JsonKinds.Number : JsonKinds.None, trimmed),
        };
        return JsonElement.Parse(kinds == JsonKinds.Any || (kinds & kind) == 0 ? $"\"{JsonEncodedText.Encode(text)}\"" : json);
    }
}

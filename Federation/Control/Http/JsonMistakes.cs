using System.Text.Json;

namespace Federation.Control.Http;

/// <summary>Says what is wrong with the JSON that a client has sent. The serializer's own messages name .NET types, which mean nothing to the client. Pure.</summary>
internal static class JsonMistakes
{
    public static string Describe(JsonException mistake)
    {
        // The serializer tells its mistakes apart only by their messages.
        bool Says(string words) => mistake.Message.Contains(words, StringComparison.Ordinal);
        var place = mistake.Path is null or "$" ? "it" : $"`{mistake.Path.TrimStart('$').TrimStart('.')}`";
        return mistake.InnerException is JsonException ? $"it is not valid JSON at line {mistake.LineNumber + 1}, byte {mistake.BytePositionInLine + 1}"
            : Says("could not be mapped") ? $"{place} is not a known member"
            : Says("missing required") ? $"{place} lacks a required member"
            : mistake.InnerException is FormatException ? $"{place} has a value in the wrong format or out of range"
            : $"{place} has the wrong JSON type{Expected(mistake.InnerException?.Message)}";
    }

    private static string Expected(string? cause) =>
        Array.Find(["string", "number", "boolean"], type => cause?.EndsWith($" as a {type}.", StringComparison.Ordinal) == true) is { } expected ? $": it takes a {expected}" : "";
}

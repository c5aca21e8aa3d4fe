using System.Text;
using System.Text.Json;
using System.Text.Unicode;

namespace Kernel.Search;

/// <summary>A record as a search sees it.</summary>
internal sealed record SearchedRecord(RecordPart Key, RecordPart Value, IReadOnlyList<(string Name, RecordPart Value)> Headers);

/// <summary>What a search compares: a field, or a whole key, value or header.</summary>
/// <param name="IsNumber">Whether it is a number in JSON.</param>
internal readonly record struct FieldValue(string Text, bool IsNumber = false);

/// <summary>A record's key, its value, or the value of a header: JSON, text, bytes or null. At most one parameter is set.</summary>
internal sealed class RecordPart(JsonElement? json, string? text, byte[]? bytes)
{
    public bool IsJson => json is not null;

    /// <summary>The part as a list of records shows it, on one line.</summary>
    public string Shown => field ??= json is { } element ? ShownText.Of(element) : ShownText.Visible(text ?? ShownText.Of(bytes ?? []));

    private string Stored => field ??= json?.GetRawText() ?? text ?? Encoding.UTF8.GetString(bytes ?? []);

    /// <summary>Takes bytes as JSON if they are JSON, and else as text if they are UTF-8.</summary>
    public static RecordPart Of(byte[]? bytes)
    {
        if (bytes is null || !Utf8.IsValid(bytes))
        {
            return new(null, null, bytes);
        }

        try
        {
            var part = new RecordPart(JsonElement.Parse(bytes, new() { MaxDepth = Limits.MaxSearchedJsonDepth }), null, null);

            // Half of a surrogate pair is found only when a string is read.
            _ = bytes.AsSpan().IndexOf("\\u"u8) < 0 ? null : part.Shown;
            return part;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return new(null, Encoding.UTF8.GetString(bytes), null);
        }
    }

    /// <summary>The members of an object, or the items of an array without names.</summary>
    public static IEnumerable<(string? Name, JsonElement Value)> MembersOf(JsonElement element) => element.ValueKind switch
    {
        JsonValueKind.Object => element.EnumerateObject().Select(static member => ((string?)member.Name, member.Value)),
        JsonValueKind.Array => element.EnumerateArray().Select(static item => ((string?)null, item)),
        _ => [],
    };

    /// <summary>Whether the part has a text, in upper or lower case: as it is stored, as it is shown, or in a string of its JSON.</summary>
    public bool Contains(string wanted)
    {
        var mayBeShownOnly = wanted.AsSpan().ContainsAny(IsJson ? "\\\":,{}[]" : "\\");
        return Has(Stored)
            || (mayBeShownOnly && Has(Shown))
            || (json is { } root && Stored.Contains('\\', StringComparison.Ordinal) && InStrings(root));

        bool Has(string? whole) => whole?.Contains(wanted, StringComparison.OrdinalIgnoreCase) == true;

        bool InStrings(JsonElement element) => element.ValueKind == JsonValueKind.String
            ? Has(element.GetString())
            : MembersOf(element).Any(member => Has(member.Name) || InStrings(member.Value));
    }

    /// <summary>The values of a field. If the path crosses an array, each item is searched.</summary>
    /// <param name="path">The names of the members; none for the whole part.</param>
    public IEnumerable<FieldValue> ValuesAt(string[] path)
    {
        if (json is { } root)
        {
            return At(root, 0);
        }

        return path.Length == 0 ? [new(text ?? (bytes is null ? "null" : Shown))] : [];

        IEnumerable<FieldValue> At(JsonElement element, int depth) => element.ValueKind switch
        {
            JsonValueKind.Array => element.EnumerateArray().SelectMany(item => At(item, depth)),
            JsonValueKind.String when depth == path.Length => [new(element.GetString()!)],
            _ when depth == path.Length => [new(element.GetRawText(), element.ValueKind == JsonValueKind.Number)],
            JsonValueKind.Object when element.TryGetProperty(path[depth], out var member) => At(member, depth + 1),
            _ => [],
        };
    }
}

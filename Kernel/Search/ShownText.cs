using System.Text;
using System.Text.Json;

namespace Kernel.Search;

/// <summary>How the console writes the parts of a record. A search uses the same rules, so that it finds what a user has copied.</summary>
internal static class ShownText
{
    /// <summary>Bytes, with escapes in hexadecimal for all but printable ASCII.</summary>
    public static string Of(IEnumerable<byte> bytes) =>
        string.Concat(bytes.Select(static one => one is >= 0x20 and < 0x7f and not 0x5c ? $"{(char)one}" : $"\\x{one:x2}"));

    /// <summary>JSON on one line, with a space after each colon and comma.</summary>
    public static string Of(JsonElement json) => Visible(Append(new(), json).ToString());

    public static string Quote(string text) =>
        $"\"{text.Replace("\\", "\\\\").Replace("\"", "\\\"").Replace("\n", "\\n").Replace("\r", "\\r").Replace("\t", "\\t")}\"";

    /// <summary>Removes the escapes that <see cref="Quote"/> adds.</summary>
    public static string Unescape(string text) => string.Join('\\', text.Split("\\\\")
        .Select(static piece => piece.Replace("\\\"", "\"").Replace("\\n", "\n").Replace("\\r", "\r").Replace("\\t", "\t")));

    /// <summary>Writes the characters that are invisible, or that reorder what follows them, as escapes.</summary>
    public static string Visible(string text) =>
        text.Any(static c => EscapeOf(c) is not null) ? string.Concat(text.Select(static c => EscapeOf(c) ?? $"{c}")) : text;

    /// <summary>Gives a piece of JSON the spaces that it has on one line. The piece may begin or end within a string.</summary>
    public static string OnOneLine(string piece)
    {
        var line = new StringBuilder();
        var firstQuote = piece.IndexOf('"', StringComparison.Ordinal);
        var (isInString, isEscaped) = (firstQuote > 0 && char.IsLetterOrDigit(piece[firstQuote - 1]), false);
        foreach (var c in piece)
        {
            if (isInString || !char.IsWhiteSpace(c))
            {
                line.Append(c).Append(!isInString && c is ':' or ',' ? " " : "");
            }

            isInString ^= c == '"' && !isEscaped;
            isEscaped = c == '\\' && !isEscaped;
        }

        return line.ToString().TrimEnd();
    }

    private static string? EscapeOf(char c) => c switch
    {
        (< ' ' and not ('\n' or '\t')) or '\u007f' => $"\\x{(int)c:x2}",
        (>= '\u0080' and <= '\u009f') or (>= '\u202a' and <= '\u202e') or (>= '\u2066' and <= '\u2069') => $"\\u{(int)c:x4}",
        _ => null,
    };

    private static StringBuilder Append(StringBuilder line, JsonElement json)
    {
        if (json.ValueKind is not (JsonValueKind.Object or JsonValueKind.Array))
        {
            return line.Append(json.ValueKind == JsonValueKind.String ? Quote(json.GetString()!) : json.GetRawText());
        }

        var brackets = json.ValueKind == JsonValueKind.Object ? "{}" : "[]";
        line.Append(brackets[0]);
        foreach (var (index, (name, value)) in RecordPart.MembersOf(json).Index())
        {
            Append(line.Append(index == 0 ? "" : ", ").Append(name is null ? "" : $"{Quote(name)}: "), value);
        }

        return line.Append(brackets[1]);
    }
}

using System.Globalization;
using System.Text.Json;

namespace Kernel;

/// <summary>Describes an error in a JSON text for the person who wrote it: with line and column as editors count them, and without advice for programmers.</summary>
public static class JsonProblem
{
    /// <summary>Describes an error that the JSON reader found.</summary>
    /// <param name="firstLine">The line where the text starts, if it is part of a larger file.</param>
    public static string Of(JsonException fault, int firstLine = 1) => fault.LineNumber is { } line && fault.BytePositionInLine is { } bytes
        ? string.Create(CultureInfo.InvariantCulture, $"line {line + firstLine}, column {bytes + 1}: {Reason(fault)}")
        : Reason(fault);

    /// <summary>The same without the line and the column.</summary>
    public static string Reason(JsonException fault)
    {
        // The reader's message ends with the position in its own notation.
        var text = fault.Message;
        var place = text.IndexOf(" Path: ", StringComparison.Ordinal);
        place = place < 0 ? text.IndexOf(" LineNumber: ", StringComparison.Ordinal) : place;
        text = (place < 0 ? text : text[..place]).TrimEnd('.', ' ');
        return text switch
        {
            _ when text.Contains("trailing comma", StringComparison.Ordinal) => "there is a comma behind the last item",
            _ when text.Contains("does not contain any JSON tokens", StringComparison.Ordinal) => "there is no JSON in it",
            _ when text.Contains("Expected depth to be zero", StringComparison.Ordinal) => "it ends before all brackets are closed",
            _ when text.Contains("instead reached end of data", StringComparison.Ordinal) => "it ends too early",
            _ when text.Contains("maximum configured depth", StringComparison.Ordinal) =>
                $"it is nested more than {new string([.. text.Where(char.IsAsciiDigit)])} levels deep",
            _ when text.Contains("could not be converted to", StringComparison.Ordinal) => $"{Member(fault)} has another type than expected",
            _ when text.Contains("missing required properties", StringComparison.Ordinal) => $"{text[(text.LastIndexOf(':') + 1)..].Trim()} is missing",
            _ => CauseOf(text) is { } cause ? $"{text}: {cause}" : text,
        };
    }

    /// <summary>The usual cause of a message that begins with the character that the reader did not expect.</summary>
    private static string? CauseOf(string text)
    {
        var found = text is ['\'', _, ..] && text.IndexOf("' is ", 2, StringComparison.Ordinal) is > 0 and var end ? text[1..end] : "";
        return found switch
        {
            _ when text.Contains("escapable character", StringComparison.Ordinal) => @"write a backslash as \\",
            _ when text.Contains("within a JSON string", StringComparison.Ordinal) =>
                @"close the quotes, or write a line end as \n and a tab as \t",
            "/" or "#" => "JSON has no comments; remove them",
            "`" => "this is a code fence of Markdown; remove the lines with ```",
            "'" or "0xE2" => "JSON needs straight double quotes (\")",
            "0xC2" or "0xEF" => "this may be a non-breaking space or a byte-order mark; remove it",
            _ when text.Contains("start of a property name", StringComparison.Ordinal) => "a name needs double quotes",
            "N" or "I" or ['n', 'a', 'n', ..] => "JSON has no NaN, Infinity or None; write null, or put the text in double quotes",
            "T" or "F" => "write true and false in lower case, and texts in double quotes",
            _ => null,
        };
    }

    private static string Member(JsonException fault) => fault.Path is { Length: > 2 } path ? path[2..] : "the value";
}

using System.Buffers;
using System.Globalization;
using System.Text;

namespace Federation.Cli.Records;

/// <summary>Makes text that clients have written safe to print: what a terminal would interpret is escaped.</summary>
internal static class TerminalText
{
    public static string Of(string text) => Of(Encoding.UTF8.GetBytes(text));

    public static string Of(ReadOnlySpan<byte> bytes)
    {
        var text = new StringBuilder();
        for (int length; !bytes.IsEmpty; bytes = bytes[length..])
        {
            var isValid = Rune.DecodeFromUtf8(bytes, out var rune, out length) == OperationStatus.Done;
            var isPlain = isValid && Rune.GetUnicodeCategory(rune) is not (UnicodeCategory.Control or UnicodeCategory.Format);
            text.Append(isPlain ? rune.ToString() : string.Concat(bytes[..length].ToArray().Select(static b => $"\\x{b:x2}")));
        }

        return text.ToString();
    }
}

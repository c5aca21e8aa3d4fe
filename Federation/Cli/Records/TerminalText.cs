using System.Buffers;
using System.Globalization;
using System.Text;

namespace Federation.Cli.Records;

/// <summary>
/// Makes the text of records safe to print. Control characters could move the cursor, change the clipboard or forge lines, and bidirectional controls reorder what the reader
/// sees. They are written as in JSON, so compact JSON stays valid and keeps its meaning. Bytes that are not UTF-8 are written as \xFF.
/// </summary>
internal static class TerminalText
{
    public static string Of(string text) => Of(Encoding.UTF8.GetBytes(text));

    public static string Of(ReadOnlySpan<byte> bytes)
    {
        if (!bytes.ContainsAnyExceptInRange((byte)' ', (byte)'~'))
        {
            return Encoding.ASCII.GetString(bytes);
        }

        var text = new StringBuilder(bytes.Length);
        for (int length; !bytes.IsEmpty; bytes = bytes[length..])
        {
            if (Rune.DecodeFromUtf8(bytes, out var rune, out length) != OperationStatus.Done)
            {
                length = 1;
                text.Append(CultureInfo.InvariantCulture, $"\\x{bytes[0]:X2}");
                continue;
            }

            text.Append(rune.Value switch
            {
                '\n' => "\\n",
                '\r' => "\\r",
                '\t' => "\\t",
                var code when Kernel.ControlCharacters.Contains(code) => $"\\u{rune.Value:X4}",
                _ => rune.ToString(),
            });
        }

        return text.ToString();
    }
}

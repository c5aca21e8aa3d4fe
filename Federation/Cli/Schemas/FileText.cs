using System.Text;

namespace Federation.Cli.Schemas;

/// <summary>
/// Decodes text files as editors and shells save them: in UTF-8, or in the encoding of a byte-order mark (PowerShell's &gt; writes UTF-16). Never replaces
/// invalid bytes: the error names the byte and how to fix the file.
/// </summary>
internal static class FileText
{
    public const int MaxMarkBytes = 4;

    // A StreamReader replaces an encoding without a mark by a lenient one when it finds the mark.
    private static readonly UTF8Encoding Utf8 = new(encoderShouldEmitUTF8Identifier: true, throwOnInvalidBytes: true);

    /// <summary>Longer marks first, because UTF-32's begins with UTF-16's.</summary>
    private static readonly (byte[] Mark, Encoding Encoding)[] Marks =
    [
        ([0xFF, 0xFE, 0, 0], new UTF32Encoding(bigEndian: false, byteOrderMark: true, throwOnInvalidCharacters: true)),
        ([0, 0, 0xFE, 0xFF], new UTF32Encoding(bigEndian: true, byteOrderMark: true, throwOnInvalidCharacters: true)),
        ([0xEF, 0xBB, 0xBF], Utf8),
        ([0xFF, 0xFE], new UnicodeEncoding(bigEndian: false, byteOrderMark: true, throwOnInvalidBytes: true)),
        ([0xFE, 0xFF], new UnicodeEncoding(bigEndian: true, byteOrderMark: true, throwOnInvalidBytes: true)),
    ];

    /// <summary>The encoding of a text by its first <see cref="MaxMarkBytes"/> bytes, and the length of its byte-order mark.</summary>
    public static (int Mark, Encoding Encoding) EncodingOf(ReadOnlySpan<byte> bytes)
    {
        foreach (var (mark, named) in Marks)
        {
            if (bytes.StartsWith(mark))
            {
                return (mark.Length, named);
            }
        }

        // Texts have no zero characters, so every second byte being zero means UTF-16 without a byte-order mark.
        return (0, bytes.Length < 2 || (bytes[0] == 0) == (bytes[1] == 0) ? Utf8 : bytes[0] == 0 ? Marks[^1].Encoding : Marks[^2].Encoding);
    }

    /// <summary>The text without its byte-order mark. Throws <see cref="CliException"/> for invalid bytes.</summary>
    public static string Decode(ReadOnlySpan<byte> bytes, string path)
    {
        var (length, encoding) = EncodingOf(bytes);
        try
        {
            // Some old files end lines with \r only. A .proto parser would take everything after the first // for a comment.
            var text = encoding.GetString(bytes[length..]);
            return text.Contains('\n') ? text : text.Replace('\r', '\n');
        }
        catch (DecoderFallbackException bad)
        {
            var line = bytes[..Math.Min(bytes.Length, length + Math.Max(bad.Index, 0))].Count((byte)'\n') + 1;
            throw Bad($"{path}, line {line}", bad, encoding);
        }
    }

    /// <summary>A reader for files that are too large to be held at once. It throws <see cref="DecoderFallbackException"/>: see <see cref="Bad"/>.</summary>
    public static StreamReader Reader(Stream stream) => new(stream, Utf8, detectEncodingFromByteOrderMarks: true);

    public static CliException Bad(string where, DecoderFallbackException bad, Encoding? encoding = null) => new(
        $"{where}: byte 0x{Convert.ToHexString(bad.BytesUnknown is { Length: > 0 } bytes ? bytes[..1] : [0])} is not {(encoding ?? Utf8).WebName.ToUpperInvariant()}. "
        + "Save the file as UTF-8 (iconv -f ENCODING -t UTF-8; in PowerShell: Set-Content -Encoding utf8)",
        ExitCode.Usage);
}

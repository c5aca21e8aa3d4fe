using System.Text;

namespace Kernel;

/// <summary>The one place that knows byte-order marks, for parsers that read UTF-8. Its encodings throw for invalid bytes.</summary>
public static class Utf8Text
{
    /// <summary>It has a mark, because a StreamReader replaces an encoding without one by a lenient one when it finds the mark.</summary>
    public static readonly Encoding Strict = new UTF8Encoding(encoderShouldEmitUTF8Identifier: true, throwOnInvalidBytes: true);

    private static readonly Encoding LittleEndian = new UnicodeEncoding(bigEndian: false, byteOrderMark: true, throwOnInvalidBytes: true);
    private static readonly Encoding BigEndian = new UnicodeEncoding(bigEndian: true, byteOrderMark: true, throwOnInvalidBytes: true);

    /// <summary>UTF-32 is first, because its mark begins with that of UTF-16.</summary>
    private static readonly Encoding[] Marked =
    [
        new UTF32Encoding(bigEndian: false, byteOrderMark: true, throwOnInvalidCharacters: true),
        new UTF32Encoding(bigEndian: true, byteOrderMark: true, throwOnInvalidCharacters: true),
        Strict, LittleEndian, BigEndian,
    ];

    /// <summary>The length of a text's byte-order mark, and its encoding. Four bytes are enough.</summary>
    public static (int Mark, Encoding Encoding) EncodingOf(ReadOnlySpan<byte> text)
    {
        foreach (var encoding in Marked)
        {
            if (text.StartsWith(encoding.Preamble))
            {
                return (encoding.Preamble.Length, encoding);
            }
        }

        // Texts have no zero characters, so a zero byte means UTF-16 without a mark.
        return (0, text switch { [not 0, 0, ..] => LittleEndian, [0, not 0, ..] => BigEndian, _ => Strict });
    }

    /// <summary>Removes the byte-order mark with which some editors and libraries begin a text.</summary>
    public static ReadOnlyMemory<byte> WithoutMark(ReadOnlyMemory<byte> text) => text[^WithoutMark(text.Span).Length..];

    /// <inheritdoc cref="WithoutMark(ReadOnlyMemory{byte})"/>
    public static ReadOnlySpan<byte> WithoutMark(ReadOnlySpan<byte> text) =>
        text.StartsWith(Encoding.UTF8.Preamble) ? text[Encoding.UTF8.Preamble.Length..] : text;

    /// <inheritdoc cref="WithoutMark(ReadOnlyMemory{byte})"/>
    public static string WithoutMark(string text) => text.StartsWith('\uFEFF') ? text[1..] : text;
}

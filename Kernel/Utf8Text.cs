using System.Text;

namespace Kernel;

/// <summary>For parsers that read UTF-8 from bytes.</summary>
public static class Utf8Text
{
    /// <summary>Removes the byte-order mark with which some editors and libraries begin a text.</summary>
    public static ReadOnlyMemory<byte> WithoutMark(ReadOnlyMemory<byte> text) => text[^WithoutMark(text.Span).Length..];

    /// <inheritdoc cref="WithoutMark(ReadOnlyMemory{byte})"/>
    public static ReadOnlySpan<byte> WithoutMark(ReadOnlySpan<byte> text) =>
        text.StartsWith(Encoding.UTF8.Preamble) ? text[Encoding.UTF8.Preamble.Length..] : text;
}

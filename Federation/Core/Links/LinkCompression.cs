using ZstdSharp;

namespace Federation.Core.Links;

/// <summary>
/// Compresses the messages of one topic or one client on their way to another region, with zstd. Each message is compressed alone, so
/// its size says nothing about another tenant's data. After a message that does not shrink, the next ones are not tried. Not thread-safe.
/// </summary>
internal sealed class LinkCompression
{
    /// <summary>With this response header, a link says that it accepts compressed forwarded writes.</summary>
    public const string Header = "link-compression";

    private const int Level = 1;
    private const int MinBytes = 512;
    private const int SkippedAfterFailure = 15;

    [ThreadStatic]
    private static Compressor? _compressor;

    [ThreadStatic]
    private static Decompressor? _decompressor;

    private int _skips;

    /// <summary>Restores a message. Throws <see cref="InvalidDataException"/> unless it fills <paramref name="plain"/> exactly.</summary>
    public static void Decompress(ReadOnlySpan<byte> packed, Span<byte> plain)
    {
        try
        {
            if (!(_decompressor ??= new()).TryUnwrap(packed, plain, out var written) || written != plain.Length)
            {
                throw new InvalidDataException($"a compressed message of the link does not have the {plain.Length} bytes that it states");
            }
        }
        catch (Exception e) when (e is ZstdException or ArgumentException or InvalidOperationException or OverflowException)
        {
            throw new InvalidDataException($"a compressed message of the link is damaged: {e.Message}", e);
        }
    }

    /// <summary>The size of a message after decompression. Throws <see cref="InvalidDataException"/> if it is beyond the limit.</summary>
    public static int CheckedSize(uint plainBytes) => plainBytes <= Kernel.Limits.MaxLinkMessageBytes ? (int)plainBytes
        : throw new InvalidDataException(
            $"a compressed message of the link has {plainBytes} bytes; the limit is {Kernel.Limits.MaxLinkMessageBytes}");

    /// <summary>Returns the length of the compressed message; null if it would not save a tenth.</summary>
    /// <param name="packed">At least as long as <paramref name="plain"/>.</param>
    public int? Compress(ReadOnlySpan<byte> plain, Span<byte> packed)
    {
        if (plain.Length < MinBytes || (_skips = Math.Max(-1, _skips - 1)) >= 0)
        {
            return null;
        }

        if ((_compressor ??= new(Level)).TryWrap(plain, packed[..(plain.Length - (plain.Length / 10))], out var written))
        {
            return written;
        }

        _skips = SkippedAfterFailure;
        return null;
    }
}

using System.Text;
using Kernel;

namespace Federation.Cli.Schemas;

/// <summary>
/// Decodes text files as editors and shells save them: in UTF-8, or in the encoding of a byte-order mark (PowerShell's &gt; writes UTF-16). Never replaces
/// invalid bytes: the error names the byte and how to fix the file.
/// </summary>
internal static class FileText
{
    public const int MaxMarkBytes = 4;

    /// <summary>The text without its byte-order mark. Throws <see cref="CliException"/> for invalid bytes.</summary>
    public static string Decode(ReadOnlySpan<byte> bytes, string path)
    {
        var (length, encoding) = Utf8Text.EncodingOf(bytes);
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
    public static StreamReader Reader(Stream stream) => new(stream, Utf8Text.Strict, detectEncodingFromByteOrderMarks: true);

    public static CliException Bad(string where, DecoderFallbackException bad, Encoding? encoding = null) => new(
        $"{where}: byte 0x{Convert.ToHexString(bad.BytesUnknown is { Length: > 0 } bytes ? bytes[..1] : [0])} "
        + $"is not {encoding?.WebName.ToUpperInvariant() ?? "UTF-8"}. "
        + "Save the file as UTF-8 (iconv -f ENCODING -t UTF-8; in PowerShell: Set-Content -Encoding utf8)",
        ExitCode.Usage);
}

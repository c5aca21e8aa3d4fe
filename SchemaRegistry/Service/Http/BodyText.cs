using System.Text;
using SchemaRegistry.Core.Subjects;

namespace SchemaRegistry.Service.Http;

/// <summary>
/// Brings JSON bodies to UTF-8 without a byte-order mark. Scripts send files as editors and shells save them, and PowerShell saves UTF-16. Confluent's registry
/// takes these too.
/// </summary>
internal static class BodyText
{
    private static readonly UnicodeEncoding LittleEndian = new(bigEndian: false, byteOrderMark: false, throwOnInvalidBytes: true);
    private static readonly UnicodeEncoding BigEndian = new(bigEndian: true, byteOrderMark: false, throwOnInvalidBytes: true);

    /// <summary>Throws <see cref="RegistryException"/> 422 for invalid UTF-16. Invalid UTF-8 stays as it is.</summary>
    public static ReadOnlyMemory<byte> ToUtf8(ReadOnlyMemory<byte> body) => body.Span switch
    {
        [0xFF, 0xFE, ..] => FromUtf16(LittleEndian, body.Span[2..]),
        [0xFE, 0xFF, ..] => FromUtf16(BigEndian, body.Span[2..]),

        // JSON begins with an ASCII character and has no zero characters: this is UTF-16 without a byte-order mark.
        [not 0, 0, ..] => FromUtf16(LittleEndian, body.Span),
        [0, not 0, ..] => FromUtf16(BigEndian, body.Span),
        _ => Kernel.Utf8Text.WithoutMark(body),
    };

    private static ReadOnlyMemory<byte> FromUtf16(UnicodeEncoding encoding, ReadOnlySpan<byte> body)
    {
        try
        {
            return Encoding.UTF8.GetBytes(encoding.GetString(body));
        }
        catch (DecoderFallbackException)
        {
            throw new RegistryException(HttpErrors.Unprocessable("The body cannot be read: it is no valid UTF-16"));
        }
    }
}

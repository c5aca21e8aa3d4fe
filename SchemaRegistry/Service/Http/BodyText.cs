using System.Text;
using SchemaRegistry.Core.Subjects;

namespace SchemaRegistry.Service.Http;

/// <summary>
/// Brings JSON bodies to UTF-8 without a byte-order mark. Scripts send files as editors and shells save them, and PowerShell saves UTF-16. Confluent's registry
/// takes these too.
/// </summary>
internal static class BodyText
{
    /// <summary>Throws <see cref="RegistryException"/> 422 for invalid UTF-16. Invalid UTF-8 stays as it is.</summary>
    public static ReadOnlyMemory<byte> ToUtf8(ReadOnlyMemory<byte> body)
    {
        var (mark, encoding) = Kernel.Utf8Text.EncodingOf(body.Span);
        try
        {
            return encoding is UTF8Encoding ? body[mark..] : Encoding.UTF8.GetBytes(encoding.GetString(body.Span[mark..]));
        }
        catch (DecoderFallbackException)
        {
            var name = encoding.WebName.ToUpperInvariant();
            throw new RegistryException(HttpErrors.Unprocessable($"The body cannot be read: it is no valid {name}"));
        }
    }
}

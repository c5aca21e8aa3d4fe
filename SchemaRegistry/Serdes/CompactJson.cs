using System.Buffers;
using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Unicode;
using Kernel;

namespace SchemaRegistry.Serdes;

/// <summary>The bytes that are stored for a JSON key or value without a schema.</summary>
public static class CompactJson
{
    /// <summary>
    /// UTF-8 without white space. Members keep their order, numbers keep their digits, and only what JSON requires is escaped. Throws <see cref="ConversionException"/> for
    /// strings that are not valid Unicode, and for values that are nested too deeply.
    /// </summary>
    /// <param name="json">Parsed without comments and trailing commas.</param>
    public static byte[] Of(JsonElement json) =>
        JsonMarshal.GetRawUtf8Value(json) is var text && IsPlain(text) ? WithoutWhiteSpace(text) : Rewrite(json);

    internal static byte[] Rewrite(JsonElement json) => Conversion.Run(json, budget: null, at =>
    {
        var output = new JsonOutput(at);
        output.Value(json);
        return output.Written.ToArray();
    });

    /// <summary>Most values have no escapes and reach no limit. Copying them is several times as fast as writing each member.</summary>
    private static bool IsPlain(ReadOnlySpan<byte> text) => text.Length <= Limits.MaxConvertedBytes && !text.Contains((byte)'\\')
        && text.Count((byte)'{') + text.Count((byte)'[') < Limits.MaxConvertedDepth && Utf8.IsValid(text);

    private static byte[] WithoutWhiteSpace(ReadOnlySpan<byte> text)
    {
        var buffer = ArrayPool<byte>.Shared.Rent(text.Length);
        var (length, isInString) = (0, false);
        foreach (var next in text)
        {
            isInString ^= next == '"';
            if (isInString || next > ' ')
            {
                buffer[length++] = next;
            }
        }

        var compact = buffer[..length];
        ArrayPool<byte>.Shared.Return(buffer);
        return compact;
    }
}

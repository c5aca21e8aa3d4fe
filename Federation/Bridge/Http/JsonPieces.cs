using System.Text.Json;
using Kernel;

namespace Federation.Bridge.Http;

/// <summary>Writes large values in pieces. For a whole value, the writer takes pooled arrays of six times its size. Pure.</summary>
internal static class JsonPieces
{
    private const int PieceBytes = 768;

    public static void WriteText(this Utf8JsonWriter json, JsonEncodedText name, ReadOnlySpan<byte> utf8)
    {
        json.WritePropertyName(name);
        WriteText(json, utf8);
    }

    public static void WriteBase64(this Utf8JsonWriter json, JsonEncodedText name, ReadOnlySpan<byte> bytes)
    {
        json.WritePropertyName(name);
        for (; bytes.Length > PieceBytes; bytes = bytes[PieceBytes..])
        {
            json.WriteBase64StringSegment(bytes[..PieceBytes], isFinalSegment: false);
        }

        json.WriteBase64StringSegment(bytes, isFinalSegment: true);
    }

    /// <summary>
    /// Writes JSON again, token by token, because it may have line breaks and control characters. Numbers keep their digits.
    /// Returns false, and writes nothing, if it is not valid.
    /// </summary>
    public static bool TryWriteJson(this Utf8JsonWriter json, JsonEncodedText name, ReadOnlySpan<byte> utf8)
    {
        var reader = new Utf8JsonReader(utf8, new JsonReaderOptions { MaxDepth = 2 * Limits.MaxConvertedDepth });
        if (!IsValid(reader))
        {
            return false;
        }

        json.WritePropertyName(name);
        while (reader.Read())
        {
            switch (reader.TokenType)
            {
                case JsonTokenType.StartObject:
                    json.WriteStartObject();
                    break;
                case JsonTokenType.EndObject:
                    json.WriteEndObject();
                    break;
                case JsonTokenType.StartArray:
                    json.WriteStartArray();
                    break;
                case JsonTokenType.EndArray:
                    json.WriteEndArray();
                    break;
                case JsonTokenType.PropertyName:
                    json.WritePropertyName(TextOf(reader));
                    break;
                case JsonTokenType.String:
                    WriteText(json, TextOf(reader));
                    break;
                default:
                    json.WriteRawValue(reader.ValueSpan, skipInputValidation: true);
                    break;
            }
        }

        return true;
    }

    private static bool IsValid(Utf8JsonReader reader)
    {
        try
        {
            while (reader.Read())
            {
                // This finds half of a surrogate pair.
                _ = TextOf(reader);
            }

            return true;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return false;
        }
    }

    private static ReadOnlySpan<byte> TextOf(in Utf8JsonReader reader)
    {
        if (!reader.ValueIsEscaped)
        {
            return reader.ValueSpan;
        }

        var text = new byte[reader.ValueSpan.Length];
        return text.AsSpan(0, reader.CopyString(text));
    }

    private static void WriteText(Utf8JsonWriter json, ReadOnlySpan<byte> utf8)
    {
        for (; utf8.Length > PieceBytes; utf8 = utf8[PieceBytes..])
        {
            json.WriteStringValueSegment(utf8[..PieceBytes], isFinalSegment: false);
        }

        json.WriteStringValueSegment(utf8, isFinalSegment: true);
    }
}

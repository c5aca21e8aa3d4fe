using System.Globalization;
using System.Numerics;
using System.Text.Json;
using Kernel;
using SchemaRegistry.Core.Avro;

namespace SchemaRegistry.Serdes.AvroRecords;

/// <summary>Values of Avro's logical types as people write them: decimals as numbers, and dates and times in ISO 8601.</summary>
internal static class AvroLogicalValues
{
    /// <summary>The type's precision and scale; null if it is no decimal, or has too many digits to be converted.</summary>
    public static AvroLogicalType? DecimalOf(AvroType type) =>
        AvroLogicalType.Of(type) is { Name: "decimal", Precision: <= Limits.MaxSchemaAvroNumberChars } logical
        && type is not AvroFixed { Size: > Limits.MaxSchemaAvroNumberChars } ? logical : null;

    /// <summary>A decimal's bytes: its digits as a big-endian integer. A number is never rounded.</summary>
    public static byte[] BytesOf(JsonElement json, AvroType type, AvroLogicalType logical, Conversion at)
    {
        var unscaled = (JsonNumbers.Exact(json) is { } exact ? JsonNumbers.Unscaled(exact, logical.Scale, logical.Precision) : null)
            ?? throw at.Expected($"a decimal with at most {logical.Precision - logical.Scale} digits before the point and {logical.Scale} after it", json);
        var bytes = unscaled.ToByteArray(isBigEndian: true);
        return type is AvroFixed { Size: var size } ? [.. Enumerable.Repeat(unscaled.Sign < 0 ? byte.MaxValue : byte.MinValue, size - bytes.Length), .. bytes] : bytes;
    }

    /// <summary>A decimal as a JSON number; null if the number would not give the same bytes again.</summary>
    public static string? TextOf(ReadOnlySpan<byte> bytes, AvroType type, AvroLogicalType logical)
    {
        if (bytes.Length > Limits.MaxSchemaAvroNumberChars)
        {
            return null;
        }

        var unscaled = new BigInteger(bytes, isBigEndian: true);
        var digits = BigInteger.Abs(unscaled).ToString(CultureInfo.InvariantCulture);
        if (digits.Length > logical.Precision || (type is not AvroFixed && unscaled.GetByteCount() != bytes.Length))
        {
            return null;
        }

        digits = digits.PadLeft(logical.Scale + 1, '0');
        return $"{(unscaled.Sign < 0 ? "-" : "")}{digits[..^logical.Scale]}{(logical.Scale > 0 ? "." : "")}{digits[^logical.Scale..]}";
    }

    /// <summary>Whether a serializer can have written these bytes for a decimal.</summary>
    public static bool IsEncoded(byte[] bytes, AvroType type, AvroLogicalType logical) =>
        bytes.Length is > 0 and <= Limits.MaxSchemaAvroNumberChars && (type is not AvroFixed { Size: var size } || size == bytes.Length)
        && BigInteger.Abs(new(bytes, isBigEndian: true)).ToString(CultureInfo.InvariantCulture).Length <= logical.Precision;

    /// <summary>What a date or time type means, and the nanoseconds in its unit; the default for other types.</summary>
    public static (TimeKind Kind, long Unit) TimeOf(AvroType type) => AvroLogicalType.Of(type)?.Name switch
    {
        "date" => (TimeKind.Date, IsoTime.Day),
        "time-millis" => (TimeKind.TimeOfDay, 1_000_000),
        "time-micros" => (TimeKind.TimeOfDay, 1000),
        "timestamp-millis" => (TimeKind.Instant, 1_000_000),
        "timestamp-micros" => (TimeKind.Instant, 1000),
        "timestamp-nanos" => (TimeKind.Instant, 1),
        "local-timestamp-millis" => (TimeKind.Local, 1_000_000),
        "local-timestamp-micros" => (TimeKind.Local, 1000),
        "local-timestamp-nanos" => (TimeKind.Local, 1),
        _ => default,
    };

    /// <summary>The number that a date or time type stores for a string; null if the type is none of them.</summary>
    public static long? NumberOf(JsonElement json, AvroType type, Conversion at)
    {
        if (json.ValueKind != JsonValueKind.String || TimeOf(type) is not (not TimeKind.None and var kind, var unit))
        {
            return null;
        }

        if (IsoTime.Parse(json.GetString()!, kind) is { } nanos && nanos % unit == 0 && nanos / unit == (long)(nanos / unit))
        {
            return (long)(nanos / unit);
        }

        var example = kind switch
        {
            TimeKind.Date => "2026-01-31",
            TimeKind.TimeOfDay => "10:00:00",
            TimeKind.Local => "2026-01-31T10:00:00",
            _ => "2026-01-31T10:00:00Z",
        };
        throw at.Expected($"a {AvroLogicalType.Of(type)?.Name} as a number or like \"{example}\"", json);
    }
}

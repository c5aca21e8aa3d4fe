using System.Globalization;
using System.Numerics;
using System.Text.Json;
using Kernel;
using SchemaRegistry.Core.Avro;

namespace SchemaRegistry.Serdes.AvroRecords;

/// <summary>Values of Avro's logical types as people write them: decimals as numbers, and dates and times in ISO 8601.</summary>
internal static class AvroLogicalValues
{
    private const string Date = "yyyy-MM-dd";
    private static readonly string[] Times = ["HH:mm", "HH:mm:ss.FFFFFFF"];
    private static readonly string[] LocalTimestamps = [.. Times.SelectMany(static time => new[] { $"{Date}'T'{time}", $"{Date} {time}" })];
    private static readonly string[] Timestamps = [.. LocalTimestamps.SelectMany(static local => new[] { $"{local}'Z'", $"{local}zzz" })];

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

    /// <summary>The number that a date or time type stores for a string; null if the type is none of them.</summary>
    public static long? NumberOf(JsonElement json, AvroType type, Conversion at)
    {
        if (json.ValueKind != JsonValueKind.String || AvroLogicalType.Of(type) is not { Name: var name })
        {
            return null;
        }

        var (formats, example) = name.Split('-')[0] switch
        {
            "date" => ([Date], "2026-01-31"),
            "time" => (Times, "10:00:00"),
            "local" => (LocalTimestamps, "2026-01-31T10:00:00"),
            _ => (Timestamps, "2026-01-31T10:00:00Z"),
        };
        var nanosPerUnit = name.Split('-')[^1] switch
        {
            "date" => TimeSpan.TicksPerDay * TimeSpan.NanosecondsPerTick,
            "millis" => 1_000_000,
            "micros" => 1000,
            _ => 1,
        };
        if (DateTimeOffset.TryParseExact(json.GetString(), formats, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time))
        {
            var nanos = (Int128)(formats == Times ? time.TimeOfDay : time - DateTimeOffset.UnixEpoch).Ticks * TimeSpan.NanosecondsPerTick;
            if (Int128.DivRem(nanos, nanosPerUnit) is var (units, rest) && rest == 0 && Int128.Abs(units) <= long.MaxValue)
            {
                return (long)units;
            }
        }

        throw at.Expected($"a {name} as a number or like \"{example}\"", json);
    }
}

using System.Globalization;
using System.Text.RegularExpressions;

namespace SchemaRegistry.Serdes;

/// <summary>Converts between ISO 8601 and nanoseconds since 1970, or since midnight. Pure.</summary>
public static partial class IsoTime
{
    /// <summary>The nanoseconds in a second.</summary>
    public const long Second = 1_000_000_000;

    /// <summary>The nanoseconds in a day.</summary>
    public const long Day = 86_400 * Second;

    private const string Date = "yyyy-MM-dd";
    private const int NanoDigits = 9;
    private static readonly string[] Times = ["HH:mm", "HH:mm:ss"];
    private static readonly string[] Locals = [.. Times.SelectMany(static time => new[] { $"{Date}'T'{time}", $"{Date} {time}" })];
    private static readonly string[] Instants = [.. Locals.SelectMany(static local => new[] { $"{local}'Z'", $"{local}zzz" })];

    /// <summary>Null if the text is no time of this kind.</summary>
    public static Int128? Parse(string text, TimeKind kind)
    {
        // The platform reads only seven digits of a fraction.
        var fraction = Fraction().Match(text);
        var whole = text.Remove(fraction.Index, fraction.Length);
        string[] formats = kind switch { TimeKind.Date => [Date], TimeKind.TimeOfDay => Times, TimeKind.Local => Locals, _ => Instants };
        if (!DateTimeOffset.TryParseExact(whole, formats, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time))
        {
            return null;
        }

        var ticks = (kind == TimeKind.TimeOfDay ? time.TimeOfDay : time - DateTimeOffset.UnixEpoch).Ticks;
        var nanos = int.Parse(fraction.Value.TrimStart('.').PadRight(NanoDigits, '0'), CultureInfo.InvariantCulture);
        return ((Int128)ticks * TimeSpan.NanosecondsPerTick) + nanos;
    }

    /// <summary>Null outside the years 1 to 9999, and for a time of day outside the day.</summary>
    public static string? Format(Int128 nanos, TimeKind kind)
    {
        var rest = (long)(((nanos % Second) + Second) % Second);
        if (ClockOf(nanos - rest) is not { } time || (kind == TimeKind.TimeOfDay && (nanos < 0 || nanos >= Day)))
        {
            return null;
        }

        var text = time.ToString("s", CultureInfo.InvariantCulture) + $".{rest:D9}".TrimEnd('0').TrimEnd('.');
        return kind switch
        {
            TimeKind.Date => text[..Date.Length],
            TimeKind.TimeOfDay => text[(Date.Length + 1)..],
            TimeKind.Local => text,
            _ => $"{text}Z",
        };
    }

    /// <summary>The date and time, without a time zone; null outside the years 1 to 9999.</summary>
    public static DateTime? ClockOf(Int128 nanos)
    {
        var ticks = (nanos / TimeSpan.NanosecondsPerTick) + DateTime.UnixEpoch.Ticks;
        return ticks >= 0 && ticks <= DateTime.MaxValue.Ticks ? new DateTime((long)ticks) : null;
    }

    [GeneratedRegex(@"(?<=:[0-9]{2}:[0-9]{2})\.[0-9]{0,9}(?![0-9])")]
    private static partial Regex Fraction();
}

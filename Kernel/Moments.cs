using System.Globalization;

namespace Kernel;

/// <summary>Points in time as people write them: `2027-01-31T08:00:00Z`, or how long ago, as `2h`. Pure.</summary>
public static class Moments
{
    private static readonly string[] Forms =
    [
        .. from time in (string[])["HH:mm", "HH:mm:ss.FFFFFFF"] from separator in (string[])["'T'", " "] from zone in (string[])["'Z'", "zzz"] select $"yyyy-MM-dd{separator}{time}{zone}",
    ];

    /// <summary>Reads a time with its zone, or how long ago, in milliseconds since the Unix epoch. Without a zone, people mean different times.</summary>
    public static bool TryParse(string text, DateTimeOffset now, out long ms, out string why)
    {
        long? found = DateTimeOffset.TryParseExact(text.Trim(), Forms, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time) ? time.ToUnixTimeMilliseconds()
            : text.Trim() != "0" && Durations.TryParse(text, out var agoMs, out _) ? now.ToUnixTimeMilliseconds() - agoMs
            : null;
        ms = Math.Max(0, found ?? 0);
        why = found is null ? $"'{text}' is not a time. Write it with its zone, as 2027-01-31T08:00:00Z or 2027-01-31T09:00+01:00, or write how long ago it was, as 2h" : "";
        return found is not null;
    }
}

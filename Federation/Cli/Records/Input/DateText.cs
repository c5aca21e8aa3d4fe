using System.Globalization;
using System.Text.RegularExpressions;
using SchemaRegistry.Serdes;

namespace Federation.Cli.Records.Input;

/// <summary>A date, a time of day or both, as people, databases and spreadsheets write them. A part that the text lacks is null.</summary>
/// <param name="Date">Nanoseconds since 1970.</param>
/// <param name="Time">Nanoseconds since midnight.</param>
internal sealed partial record DateText(Int128? Date, Int128? Time, TimeSpan? Offset)
{
    private const RegexOptions Style = RegexOptions.IgnoreCase | RegexOptions.ExplicitCapture | RegexOptions.CultureInvariant;
    private const int MaxChars = 100;
    private static readonly string[] WithNames = ["d MMM yyyy", "d MMMM yyyy", "MMM d yyyy", "MMMM d yyyy", "yyyy MMM d"];
    private static readonly string[] Unambiguous =
        ["yyyy M d", "yyyyMMdd", .. WithNames.SelectMany(static format => new[] { format, $"ddd {format}", $"dddd {format}" })];

    /// <summary>Null if the text is none. Throws <see cref="FormatException"/> if it can be several.</summary>
    /// <param name="order">dmy or mdy, if the user has named it.</param>
    public static DateText? Parse(string text, string? order)
    {
        if (text.Length > MaxChars)
        {
            return null;
        }

        text = Compact().Replace(text, "${date} ${h}:${m}:${s}");
        var clock = Clock().Match(text);
        var (date, zone) = (clock.Success ? text[..clock.Index] : text, clock.Groups["zone"].Value);
        var read = new DateText(DateOf(date, order), clock.Success ? TimeOf(clock.Groups) : null, OffsetOf(zone));
        var isComplete = read.Date.HasValue == date.Length > 0 && read.Time.HasValue == clock.Success
            && read.Offset.HasValue == zone.Length > 0;
        return isComplete ? read : null;
    }

    /// <summary>The offset of Z, UTC, +01, +0100 or +01:00; null for other texts.</summary>
    public static TimeSpan? OffsetOf(string zone)
    {
        if (zone.ToUpperInvariant() is "Z" or "UTC" or "GMT")
        {
            return TimeSpan.Zero;
        }

        return DateTimeOffset.TryParseExact(zone, ["zzz", "zz"], CultureInfo.InvariantCulture, default, out var time) ? time.Offset : null;
    }

    private static Int128? TimeOf(GroupCollection parts)
    {
        var hour = int.Parse(parts["hour"].ValueSpan, CultureInfo.InvariantCulture);
        if (parts["half"].Success)
        {
            if (hour is 0 or > 12)
            {
                return null;
            }

            hour = (hour % 12) + (parts["half"].Value is "p" or "P" ? 12 : 0);
        }

        return IsoTime.Parse($"{hour:D2}{parts["rest"].Value.Replace(',', '.')}", TimeKind.TimeOfDay);
    }

    private static Int128? DateOf(string text, string? order)
    {
        var words = string.Join(' ', text.Split([' ', '-', '/', '.', ','], StringSplitOptions.RemoveEmptyEntries));
        if (Read(Unambiguous) is { } date)
        {
            return date;
        }

        var (dayFirst, monthFirst) = (order == "mdy" ? null : Read("d M yyyy"), order == "dmy" ? null : Read("M d yyyy"));
        if (dayFirst is { } one && monthFirst is { } other && one != other)
        {
            throw new FormatException(
                $"can be {IsoTime.Format(one, TimeKind.Date)} or {IsoTime.Format(other, TimeKind.Date)}. "
                + "Choose with --dates dmy or --dates mdy");
        }

        return Read("d M yy", "M d yy", "d MMM yy", "MMM d yy") is null
            ? dayFirst ?? monthFirst
            : throw new FormatException("does not name its century. Write the year with four digits");

        Int128? Read(params string[] formats) => DateTime.TryParseExact(words, formats, CultureInfo.InvariantCulture, default, out var day)
            ? (Int128)(day - DateTime.UnixEpoch).Days * IsoTime.Day
            : null;
    }

    [GeneratedRegex("^(?<date>[0-9]{8})T?(?<h>[0-9]{2})(?<m>[0-9]{2})(?<s>[0-9]{2})", Style)]
    private static partial Regex Compact();

    [GeneratedRegex(@"(^|[T\s])(?<hour>[0-9]{1,2})(?<rest>:[0-9]{2}(:[0-9]{2}([.,][0-9]+)?)?)\s*((?<half>[AP])M)?\s*(?<zone>\S*)\z", Style)]
    private static partial Regex Clock();
}

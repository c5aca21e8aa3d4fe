using System.Globalization;
using SchemaRegistry.Serdes;

namespace Federation.Cli.Records.Input;

/// <summary>
/// Reads the dates or times of one column. A number says neither its unit nor its first day, so the user has to name them, unless its size
/// fits only the schema's unit. One owner. Throws <see cref="FormatException"/> with what follows the cell in a message.
/// </summary>
/// <param name="form">One of <see cref="Forms"/>; null if the user has named none.</param>
internal sealed class TimeCells(string column, FieldShape shape, string? form, TimeZoneInfo? zone, NumberCells numbers)
{
    private const string Excel = "excel";
    private const long Milli = 1_000_000;
    private const int ExcelDaysBefore1970 = 25_569;

    /// <summary>1 March 1900. Spreadsheets disagree about earlier days.</summary>
    private const int FirstExcelDay = 61;

    private static readonly Dictionary<string, long> Units = new()
    {
        [Excel] = IsoTime.Day, ["days"] = IsoTime.Day, ["seconds"] = IsoTime.Second, ["millis"] = Milli, ["micros"] = 1000, ["nanos"] = 1,
    };

    public static string[] Forms { get; } = ["dmy", "mdy", .. Units.Keys];

    /// <summary>Whether a text is a number, a date or a time, and not some other text.</summary>
    public bool Recognizes(string text) => numbers.Recognizes(text) || (text.Length > 0 && DateText.Parse(text, form) is not null);

    /// <summary>The time in ISO 8601, or as a number in the schema's unit.</summary>
    public string Read(string text)
    {
        var isKept = shape is { KeepsText: true, Time: TimeKind.Instant } && zone is null
            && IsoTime.Parse(text, TimeKind.Local) is not null;
        var isStandard = !text.Contains(' ', StringComparison.Ordinal) && text is not [.., 'T', _, _, ':', _, _, 'Z'];
        if (isKept || ((isStandard || shape.NanosPerUnit > 0) && IsoTime.Parse(text, shape.Time) is not null))
        {
            return text;
        }

        var number = numbers.Read(text);
        if (number is null)
        {
            return Convert(DateText.Parse(text, form) ?? throw NoTime());
        }

        NumberCells.CheckUnrounded(number);
        if (!decimal.TryParse(number, NumberStyles.Float, CultureInfo.InvariantCulture, out var count) || Math.Abs(count) > ulong.MaxValue)
        {
            throw NoTime();
        }

        // As days, the digits of a date are beyond the year 9999.
        var unit = Units.GetValueOrDefault(form ?? "");
        var mayBeDigits = unit is 0 or IsoTime.Day && shape.Time != TimeKind.TimeOfDay
            && text is [not '0', ..] && text.All(char.IsAsciiDigit);
        if (mayBeDigits && DateText.Parse(text, form) is { } compact)
        {
            return Convert(compact);
        }

        if (form == Excel)
        {
            return Convert(OfSpreadsheet(count));
        }

        if (unit == 0 && !FitsOnlyOwnUnit(count, text))
        {
            var (start, units) = (shape.Time == TimeKind.TimeOfDay ? "midnight" : "1970", "days, seconds, millis, micros or nanos");
            throw new FormatException(
                $"does not say what it counts. Use --dates {column}=excel for a spreadsheet's days, or one of {units} (since {start})");
        }

        return unit == 0 || unit == shape.NanosPerUnit ? number : Format(NanosOf(count, unit));
    }

    private static Int128 NanosOf(decimal count, long unit) => ((Int128)count * unit) + (Int128)(count % 1 * unit);

    /// <summary>From 1973 to 2286, no other unit gives a likely time. But 202603041200 can be a date with its hour and minute.</summary>
    private bool FitsOnlyOwnUnit(decimal count, string text)
    {
        var seconds = Int128.Abs(NanosOf(count, shape.NanosPerUnit)) / IsoTime.Second;
        var isLikely = shape.Time is TimeKind.Instant or TimeKind.Local && seconds >= 100_000_000 && seconds < 10_000_000_000;
        var mayBeDigits = text is ['1', '9', ..] or ['2', '0', ..] && DateText.Parse($"{text}00", null) is not null;
        return (isLikely && !mayBeDigits) || (count == 0 && shape.NanosPerUnit > 0);
    }

    private DateText OfSpreadsheet(decimal days)
    {
        // A spreadsheet keeps milliseconds, and rounds their fraction of a day.
        var time = (Int128)Math.Round(days % 1 * (IsoTime.Day / Milli)) * Milli;
        return days switch
        {
            >= 0 and < 1 => new(null, time, null),
            >= FirstExcelDay => new(((Int128)days - ExcelDaysBefore1970) * IsoTime.Day, time, null),
            _ => throw NoTime(),
        };
    }

    private string Convert(DateText read)
    {
        if (read.Date is null != (shape.Time == TimeKind.TimeOfDay))
        {
            throw NoTime();
        }

        var nanos = (read.Date ?? 0) + (read.Time ?? 0);
        if (shape.Time == TimeKind.Instant)
        {
            return Format(nanos - ((read.Offset ?? OffsetAt(nanos)).Ticks * TimeSpan.NanosecondsPerTick));
        }

        return read.Offset is null || shape.Time == TimeKind.Date
            ? Format(nanos)
            : throw new FormatException("has a time zone, which the schema's field cannot store");
    }

    private TimeSpan OffsetAt(Int128 nanos)
    {
        var clock = IsoTime.ClockOf(nanos) ?? throw NoTime();
        if (zone is null)
        {
            throw new FormatException("has no time zone. Name it with --time-zone, such as UTC or Europe/Oslo");
        }

        return zone.IsAmbiguousTime(clock) || zone.IsInvalidTime(clock)
            ? throw new FormatException($"is in the hour in which the clocks change in {zone.Id}. Add its offset, such as +01:00")
            : zone.GetUtcOffset(clock);
    }

    private string Format(Int128 nanos) => shape.Time == TimeKind.Date && nanos % IsoTime.Day != 0
        ? throw new FormatException("has a time of day, which the schema's date cannot store")
        : IsoTime.Format(nanos, shape.Time) ?? throw NoTime();

    private FormatException NoTime()
    {
        var expected = shape.Time switch
        {
            TimeKind.Date => "a date such as 2026-01-31",
            TimeKind.TimeOfDay => "a time such as 10:00:00",
            _ => "a date and time such as 2026-01-31 10:00:00",
        };
        return new($"is not {expected}{(form is null ? "" : $", also not with --dates {form}")}. {CsvColumn.NullHint}");
    }
}

using System.Globalization;

namespace Kernel;

/// <summary>Durations as people write them: `500ms`, `90s`, `5m`, `1.5h`, `7d`, `2 weeks`, `1h30m`. The result is a whole number of milliseconds. Pure.</summary>
public static class Durations
{
    /// <summary>The longest duration in milliseconds. A time can be added to it without an overflow.</summary>
    public const long MaxMs = 1_000_000_000_000_000_000;

    /// <summary>The length of the longest text.</summary>
    public const int MaxChars = 40;

    private const string Form = "write a number and one of the units ms, s, m, h, d and w, as 7d or 1h30m";

    // The first name of each unit is the one that Text writes.
    private static readonly (long Ms, string[] Names)[] Units =
    [
        (604_800_000, ["w", "week", "weeks"]), (86_400_000, ["d", "day", "days"]), (3_600_000, ["h", "hr", "hrs", "hour", "hours"]),
        (60_000, ["m", "min", "mins", "minute", "minutes"]), (1_000, ["s", "sec", "secs", "second", "seconds"]), (1, ["ms", "millisecond", "milliseconds"]),
    ];

    /// <summary>Reads a duration. Only 0 needs no unit. If the text is not a duration, returns false with the reason and an example.</summary>
    public static bool TryParse(string text, out long ms, out string why)
    {
        (ms, why) = (0, "");
        var rest = text.AsSpan().Trim();
        if (rest.Length > MaxChars)
        {
            why = $"a duration has at most {MaxChars} characters";
            return false;
        }

        if (rest is "0")
        {
            return true;
        }

        var (sum, previous) = (0m, long.MaxValue);
        do
        {
            var digits = Take(ref rest, static c => char.IsAsciiDigit(c) || c == '.');
            var name = Take(ref rest, char.IsAsciiLetter);
            if (name == "M")
            {
                why = $"'{text}' could mean minutes or months; write m for minutes, or a number of days, as 30d";
                return false;
            }

            // Units come in descending order, each at most once: 5m5m is more likely a mistake than ten minutes.
            var unit = Array.Find(Units, known => known.Names.Contains(name, StringComparer.OrdinalIgnoreCase)).Ms;
            if (unit == 0 || unit >= previous || !decimal.TryParse(digits, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var number))
            {
                why = $"'{text}' is not a duration; {Form}";
                return false;
            }

            if (number > MaxMs || (sum += number * unit) > MaxMs)
            {
                why = $"'{text}' is longer than {MaxMs}ms";
                return false;
            }

            previous = unit;
        }
        while (!rest.IsEmpty);

        if (sum != decimal.Truncate(sum))
        {
            why = $"'{text}' is not a whole number of milliseconds";
            return false;
        }

        ms = (long)sum;
        return true;
    }

    /// <summary>Reads the value of a setting whose plain numbers have a unit, such as seconds. The result has that unit, and must be a whole number of it.</summary>
    /// <param name="unitMs">The milliseconds of the setting's unit.</param>
    public static bool TryParse(string text, long unitMs, out long count, out string why)
    {
        why = "";
        if (long.TryParse(text.AsSpan().Trim(), NumberStyles.None, CultureInfo.InvariantCulture, out count))
        {
            return true;
        }

        if (TryParse(text, out var ms, out why) && ms % unitMs != 0)
        {
            why = $"'{text}' is not a multiple of {Text(unitMs)}";
        }

        count = why.Length == 0 ? ms / unitMs : 0;
        return why.Length == 0;
    }

    /// <summary>A text that means exactly this duration, in the largest unit up to days that divides it: 129600000 is `36h`.</summary>
    public static string Text(long ms)
    {
        var (unit, names) = Units.Skip(1).First(known => ms % known.Ms == 0);
        return ms == 0 ? "0" : string.Create(CultureInfo.InvariantCulture, $"{ms / unit}{names[0]}");
    }

    /// <summary>Removes characters of one kind from the start of a text, and the white space behind them.</summary>
    private static string Take(ref ReadOnlySpan<char> text, Func<char, bool> belongs)
    {
        var length = 0;
        while (length < text.Length && belongs(text[length]))
        {
            length++;
        }

        var taken = text[..length].ToString();
        text = text[length..].TrimStart();
        return taken;
    }
}

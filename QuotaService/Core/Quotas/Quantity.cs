using System.Globalization;

namespace QuotaService.Core.Quotas;

/// <summary>
/// Sizes and rates as people write them: `10 MB`, `10mb/s`, `1.5 GiB`, `10_000_000`. k, M, G and T are powers of 1000, Ki, Mi, Gi and Ti
/// powers of 1024. The result is a whole number of bytes (or requests, or connections), at most <see cref="Max"/>. Units that can mean bits, such as `Mb`, are refused.
/// </summary>
public static class Quantity
{
    /// <summary>The largest amount: 1 PB. The store calculates with doubles, which are exact up to 2^53.</summary>
    public const long Max = 1_000_000_000_000_000;

    private const int MaxChars = 40;

    private static readonly (string Suffix, long Factor)[] Units =
    [
        ("kib", 1L << 10), ("mib", 1L << 20), ("gib", 1L << 30), ("tib", 1L << 40),
        ("ki", 1L << 10), ("mi", 1L << 20), ("gi", 1L << 30), ("ti", 1L << 40),
        ("kb", 1_000), ("mb", 1_000_000), ("gb", 1_000_000_000), ("tb", 1_000_000_000_000),
        ("k", 1_000), ("m", 1_000_000), ("g", 1_000_000_000), ("t", 1_000_000_000_000), ("b", 1),
    ];

    private static readonly (string Prefix, long Factor)[] DecimalPrefixes = [("G", 1_000_000_000), ("M", 1_000_000), ("k", 1_000), ("", 1)];
    private static readonly (string Prefix, long Factor)[] BytePrefixes = [.. DecimalPrefixes, ("Ti", 1L << 40), ("Gi", 1L << 30), ("Mi", 1L << 20), ("Ki", 1L << 10)];

    /// <summary>Reads an amount. If the text is not an amount, returns false with the reason and an example.</summary>
    /// <param name="isRate">Whether `/s` may follow.</param>
    public static bool TryParse(string text, bool isRate, out long amount, out string why)
    {
        amount = 0;
        why = "";
        var rest = text.Trim().Replace("/ ", "/", StringComparison.Ordinal);
        if (rest.Length is 0 or > MaxChars)
        {
            why = rest.Length == 0 ? "an amount is missing; write for example 10MB" : $"an amount has at most {MaxChars} characters";
            return false;
        }

        if (WithoutPerSecond(rest) is { } withoutSlash)
        {
            if (!isRate)
            {
                why = $"'{text}' is a rate, but this limit is an amount at any time; write {withoutSlash}";
                return false;
            }

            rest = withoutSlash;
        }

        if (CanMeanBits(rest))
        {
            why = $"'{text}' could mean bits; write the number of bytes with a capital B, as 10MB{(isRate ? "/s" : "")} (8 bits are 1 byte)";
            return false;
        }

        var factor = 1L;
        foreach (var (suffix, value) in Units)
        {
            if (rest.EndsWith(suffix, StringComparison.OrdinalIgnoreCase))
            {
                factor = value;
                rest = rest[..^suffix.Length].TrimEnd();
                break;
            }
        }

        var digits = rest.Replace("_", "", StringComparison.Ordinal);
        if (digits.Contains(','))
        {
            why = $"'{text}': write thousands as 10_000 and fractions as 1.5";
            return false;
        }

        if (!decimal.TryParse(digits, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var number) || number > Max)
        {
            why = number > Max ? TooMuch(text) : $"'{text}' is not an amount; write for example 10MB{(isRate ? "/s" : "")}, 1.5GiB or 10_000_000";
            return false;
        }

        var exact = number * factor;
        if (exact > Max)
        {
            why = TooMuch(text);
            return false;
        }

        if (exact != decimal.Truncate(exact) && factor == 1)
        {
            why = $"'{text}' is not a whole number";
            return false;
        }

        amount = (long)exact;
        return true;
    }

    /// <summary>Reads a size or a count. A count may have a prefix, as `2k`, but no unit of bytes.</summary>
    public static bool TryParse(string text, bool isBytes, bool isRate, out long amount, out string why)
    {
        var isAmount = TryParse(text, isRate, out amount, out why);
        if (isBytes || text.Split('/')[0].TrimEnd() is not [.., 'b' or 'B'])
        {
            return isAmount;
        }

        (amount, why) = (0, $"'{text}' is a size, but this limit is a count; write for example 500 or 2k{(isRate ? "/s" : "")}");
        return false;
    }

    /// <summary>A text that means exactly this amount, in the largest unit that divides it: 2000000 is `2MB`, 2097152 is `2MiB`, 1500 is `1500B`.</summary>
    public static string Text(long amount, bool isBytes, bool isRate)
    {
        var (prefix, factor) = amount == 0 ? ("", 1) : (isBytes ? BytePrefixes : DecimalPrefixes).Where(unit => amount % unit.Factor == 0).MaxBy(static unit => unit.Factor);
        return $"{amount / factor}{prefix}{(isBytes ? "B" : "")}{(isRate ? "/s" : "")}";
    }

    /// <summary>A measured number of bytes, rounded: 1234567 is `1.2MB`.</summary>
    public static string Rounded(long bytes)
    {
        var (unit, divisor) = bytes switch
        {
            >= 1_000_000_000 => ("GB", 1e9),
            >= 1_000_000 => ("MB", 1e6),
            >= 1_000 => ("kB", 1e3),
            _ => ("B", 1.0),
        };
        return string.Create(CultureInfo.InvariantCulture, $"{bytes / divisor:0.#}{unit}");
    }

    /// <summary>Whether the unit is one of bits, or has a small b behind a capital letter. A unit in small letters only says nothing about that, and means bytes.</summary>
    private static bool CanMeanBits(string text) =>
        text is [.., >= 'A' and <= 'Z', 'b'] or [.., >= 'A' and <= 'Z', 'i', 'b']
        || text.EndsWith("bps", StringComparison.Ordinal) || text.TrimEnd('s').EndsWith("bit", StringComparison.OrdinalIgnoreCase);

    private static string TooMuch(string text) => $"'{text}' is more than {Max / 1_000_000_000_000}TB";

    /// <summary>The text before `/s`; null if there is no `/s`.</summary>
    private static string? WithoutPerSecond(string text)
    {
        foreach (var suffix in (ReadOnlySpan<string>)["/second", "/sec", "/s"])
        {
            if (text.EndsWith(suffix, StringComparison.OrdinalIgnoreCase))
            {
                return text[..^suffix.Length].TrimEnd();
            }
        }

        return null;
    }
}

using System.Globalization;

namespace Broker.Core.Configs;

/// <summary>Reads a value of share.auto.offset.reset such as by_duration:PT12H.</summary>
internal static class OffsetResetDuration
{
    private const string Prefix = "by_duration:P";
    private const string Units = "DTHMS";
    private static readonly double[] UnitMs = [86_400_000, 0, 3_600_000, 60_000, 1000];

    /// <summary>The milliseconds of a duration PnDTnHnMn.nS, which has at least one part; null for any other value.</summary>
    public static long? Read(string value)
    {
        if (!value.StartsWith(Prefix[..^1], StringComparison.Ordinal) || !value.StartsWith(Prefix, StringComparison.OrdinalIgnoreCase))
        {
            return null;
        }

        var (ms, parts, start, nextUnit) = (0.0, 0, Prefix.Length, 0);
        for (var at = start; at < value.Length; at++)
        {
            if (char.IsAsciiDigit(value[at]) || (value[at] == '.' && at > start))
            {
                continue;
            }

            var unit = Units.IndexOf(char.ToUpperInvariant(value[at]), nextUnit);
            var number = 0.0;
            if (unit < 0 || (Units[unit] == 'T') != (at == start)
                || (at > start && !double.TryParse(value.AsSpan(start..at), NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out number)))
            {
                return null;
            }

            (ms, parts, start, nextUnit) = (ms + (number * UnitMs[unit]), parts + (at > start ? 1 : 0), at + 1, unit + 1);
        }

        return start == value.Length && parts > 0 ? (long)Math.Min(ms, long.MaxValue / 2) : null;
    }
}

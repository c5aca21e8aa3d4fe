using System.Globalization;

namespace Broker.Core.Configs;

/// <summary>Reads times with a unit: 500ms, 5s, or 0.</summary>
internal static class TimeText
{
    /// <summary>Nine digits are 31 years in seconds, and cannot overflow.</summary>
    private const int MaxDigits = 9;

    /// <summary>The time; null if the text is not one.</summary>
    public static TimeSpan? Read(string text)
    {
        var unitMs = text.EndsWith("ms", StringComparison.Ordinal) ? 1 : text.EndsWith('s') ? 1000 : 0;
        var digits = text.AsSpan(0, text.Length - (unitMs == 1 ? 2 : unitMs == 1000 ? 1 : 0));
        if (digits.Length > MaxDigits || !long.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var number) || (unitMs == 0 && number != 0))
        {
            return null;
        }

        return new TimeSpan(number * unitMs * TimeSpan.TicksPerMillisecond);
    }
}

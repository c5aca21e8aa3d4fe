using System.Globalization;
using System.Numerics;

namespace Kernel.Search;

/// <summary>A decimal number of any size, for exact comparisons. Its value is 0.DIGITS times a power of ten, and its digits neither begin nor end with 0. Pure.</summary>
internal readonly record struct DecimalText(int Sign, BigInteger Exponent, string Digits)
{
    /// <summary>Reads a number as JSON writes it, also with + or zeros before it. Returns null for other texts.</summary>
    public static DecimalText? Parse(string text)
    {
        var number = text.AsSpan().Trim();
        var (mark, power) = (number.IndexOfAny('e', 'E'), 0L);
        if (mark >= 0 && !long.TryParse(number[(mark + 1)..], NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out power))
        {
            return null;
        }

        var unsigned = number[(number is ['-' or '+', ..] ? 1 : 0)..(mark < 0 ? number.Length : mark)];
        var point = unsigned.IndexOf('.');
        var digits = point < 0 ? unsigned.ToString() : string.Concat(unsigned[..point], unsigned[(point + 1)..]);
        if (digits.Length == 0 || digits.AsSpan().ContainsAnyExceptInRange('0', '9'))
        {
            return null;
        }

        var zeros = digits.AsSpan().IndexOfAnyExcept('0');
        return zeros < 0 ? new(0, 0, "") : new(number[0] == '-' ? -1 : 1, (BigInteger)power + (point < 0 ? digits.Length : point) - zeros, digits.Trim('0'));
    }

    /// <summary>Negative if this number is the smaller one, and 0 if they are equal.</summary>
    public int CompareTo(DecimalText other) => Sign != other.Sign ? Sign - other.Sign
        : Sign * (Exponent != other.Exponent ? Exponent.CompareTo(other.Exponent) : string.CompareOrdinal(Digits, other.Digits));
}

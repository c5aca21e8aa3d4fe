using System.Globalization;
using System.Numerics;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using SchemaRegistry.Core.JsonSchema.Text;

namespace SchemaRegistry.Serdes;

/// <summary>Reads JSON numbers. An integer never passes through a double, so all 64 bits stay exact.</summary>
public static partial class JsonNumbers
{
    /// <summary>Digits of the largest 64-bit integer.</summary>
    private const int IntegerDigits = 20;

    /// <summary>Whether a text is a number in JSON's notation.</summary>
    public static bool IsNumber(ReadOnlySpan<char> text) => Notation().IsMatch(text);

    /// <summary>A number with a point, such as +5, .50 or 007, in JSON's notation; null for other texts.</summary>
    public static string? FromText(string text)
    {
        if (IsNumber(text))
        {
            return text;
        }

        var parts = LooseNotation().Match(text.Trim()).Groups;
        var (whole, fraction) = (parts["whole"].Value, parts["fraction"].Value.TrimEnd('.'));
        return whole.Length + fraction.Length == 0 ? null
            : $"{parts["minus"]}{whole.TrimStart('0').PadLeft(1, '0')}{fraction}{parts["power"]}";
    }

    /// <summary>The value of a number; null for other values, and for numbers with too many digits.</summary>
    /// <param name="mayBeQuoted">Whether a string with a number counts too, as in Protobuf's JSON.</param>
    internal static ExactDecimal? Exact(JsonElement json, bool mayBeQuoted = false) =>
        TextOf(json, mayBeQuoted) is { IsEmpty: false } text && JsonNumberReader.TryRead(text, out var number) ? number!.Value : null;

    /// <summary>The value of a whole number in the range of <typeparamref name="T"/>, also if it is written as 1.0 or 1e3; otherwise null.</summary>
    internal static T? Integer<T>(JsonElement json, bool mayBeQuoted = false)
        where T : struct, IBinaryInteger<T>, IMinMaxValue<T>
    {
        if (json.ValueKind == JsonValueKind.Number && T.TryParse(JsonMarshal.GetRawUtf8Value(json), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var plain))
        {
            return plain;
        }

        return Exact(json, mayBeQuoted) is { } exact && Unscaled(exact, 0, IntegerDigits) is { } whole
            && whole >= BigInteger.CreateChecked(T.MinValue) && whole <= BigInteger.CreateChecked(T.MaxValue)
            ? T.CreateChecked(whole)
            : null;
    }

    /// <summary>The nearest value of <typeparamref name="T"/>; null for what is no number, or is too large. NaN and the infinities are strings.</summary>
    internal static T? Floating<T>(JsonElement json, bool mayBeQuoted = false)
        where T : struct, IFloatingPointIeee754<T>
    {
        if (json.ValueKind == JsonValueKind.String && json.GetString() is "NaN" or "Infinity" or "-Infinity")
        {
            return T.Parse(json.GetString()!, CultureInfo.InvariantCulture);
        }

        return T.TryParse(TextOf(json, mayBeQuoted), NumberStyles.Float, CultureInfo.InvariantCulture, out var value) && T.IsFinite(value) ? value : null;
    }

    /// <summary>A number times ten to the scale; null if that is no integer, or has more digits than the precision.</summary>
    internal static BigInteger? Unscaled(ExactDecimal number, int scale, int precision)
    {
        var zeros = number.Exponent - number.Digits.Length + scale;
        return number.IsZero ? BigInteger.Zero
            : zeros < 0 || number.Exponent + scale > precision ? null
            : BigInteger.Parse(number.Digits, CultureInfo.InvariantCulture) * BigInteger.Pow(10, (int)zeros) * (number.Negative ? -1 : 1);
    }

    private static ReadOnlySpan<byte> TextOf(JsonElement json, bool mayBeQuoted) => json.ValueKind switch
    {
        JsonValueKind.Number => JsonMarshal.GetRawUtf8Value(json),
        JsonValueKind.String when mayBeQuoted && json.GetString() is { } text && IsNumber(text) => Encoding.ASCII.GetBytes(text),
        _ => default,
    };

    [GeneratedRegex(@"^-?(0|[1-9][0-9]*)(\.[0-9]+)?([eE][+-]?[0-9]+)?\z", RegexOptions.ExplicitCapture)]
    private static partial Regex Notation();

    [GeneratedRegex(@"^(\+|(?<minus>-))?(?<whole>[0-9]*)(?<fraction>\.[0-9]*)?(?<power>[eE][+-]?[0-9]+)?\z", RegexOptions.ExplicitCapture)]
    private static partial Regex LooseNotation();
}

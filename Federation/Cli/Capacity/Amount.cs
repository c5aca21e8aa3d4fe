using System.Globalization;

namespace Federation.Cli.Capacity;

/// <summary>
/// A number with its unit and with the arithmetic that has led to it. The operators compute both, so the text that users see cannot differ from the calculation. Immutable.
/// </summary>
/// <param name="Text">Without outer brackets.</param>
/// <param name="Binding">How tightly the text's last operator binds: 0 for a sum, 1 for a product, 2 for a single number.</param>
internal readonly record struct Amount(double Value, string Text, int Binding = 2)
{
    public const string Bytes = "B";
    public const string BytesPerSecond = "B/s";
    public const string RecordsPerSecond = "records/s";

    private static readonly string[] Prefixes = ["", "k", "M", "G", "T", "P", "E"];

    /// <summary>A number, written with at most four significant digits if it has a prefix: `416.7 MB/s`.</summary>
    /// <param name="unit">Empty for a count or a factor.</param>
    public static Amount Of(double value, string unit = "")
    {
        var (shown, prefix) = (value, 0);
        for (; unit is Bytes or BytesPerSecond && shown >= 999.95 && prefix < Prefixes.Length - 1; prefix++)
        {
            shown /= 1000;
        }

        var digits = shown.ToString(shown switch { >= 1000 => "#,0.#", >= 100 => "0.#", >= 10 => "0.##", >= 1 or 0 => "0.###", _ => "G4" }, CultureInfo.InvariantCulture);
        return new(value, $"{digits} {Prefixes[prefix]}{unit}".TrimEnd());
    }

    /// <summary>A number with a word that says what it counts, as `3 replicas`.</summary>
    public static Amount Count(double value, string one, string? many = null) => Of(value, value == 1 ? one : many ?? $"{one}s");

    public static Amount operator +(Amount left, Amount right) => new(left.Value + right.Value, $"{left.Text} + {right.Text}", 0);

    public static Amount operator -(Amount left, Amount right) => new(left.Value - right.Value, $"{left.Text} - {right.Within(1)}", 0);

    public static Amount operator *(Amount left, Amount right) => new(left.Value * right.Value, $"{left.Within(1)} x {right.Within(1)}", 1);

    public static Amount operator /(Amount left, Amount right) => new(left.Value / right.Value, $"{left.Within(1)} / {right.Within(2)}", 1);

    /// <summary>The largest of some numbers.</summary>
    public static Amount Max(params Amount[] amounts) =>
        new(amounts.Max(static amount => amount.Value), $"max({string.Join("; ", amounts.Select(static amount => amount.Text))})");

    /// <summary>Rounded up to a whole multiple. An error in the last digits of a division does not add a machine.</summary>
    public Amount Up(double multiple = 1) =>
        new(Math.Ceiling(Value / multiple * (1 - 1e-13)) * multiple, multiple == 1 ? $"{Text}, rounded up" : $"{Text}, rounded up to a multiple of {Of(multiple).Text}", 0);

    private string Within(int binding) => Binding < binding ? $"({Text})" : Text;
}

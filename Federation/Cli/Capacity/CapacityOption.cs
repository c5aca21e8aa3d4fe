using System.CommandLine;
using System.Globalization;
using Kernel;
using QuotaService.Core.Quotas;

namespace Federation.Cli.Capacity;

/// <summary>How the value of an option of `fed capacity` is written.</summary>
internal enum CapacityUnit
{
    Count,
    RecordsPerSecond,
    Bytes,
    BytesPerSecond,
    BitsPerSecond,
    Seconds,
    Factor,
    Percent,
}

/// <summary>An option of `fed capacity`: reads its value, checks its range, and writes it.</summary>
internal sealed class CapacityOption
{
    private readonly CapacityUnit _unit;
    private readonly (double Min, double Max) _range;
    private readonly Func<CapacityInput, double?> _get;
    private readonly Func<CapacityInput, double, CapacityInput> _set;
    private readonly string _meaning;

    /// <param name="get">Returns null if the option has no value unless it is given. The meaning then says what holds.</param>
    public CapacityOption(
        string name, CapacityUnit unit, (double Min, double Max) range, Func<CapacityInput, double?> get, Func<CapacityInput, double, CapacityInput> set, string meaning)
    {
        (_unit, _range, _get, _set, _meaning) = (unit, range, get, set, meaning);
        var usual = get(new() { Rate = 0 }) is > 0 and var value ? $" [default: {Write(value)}]" : "";
        Option = new(name) { Description = $"{char.ToUpperInvariant(meaning[0])}{meaning[1..]}{usual}" };
    }

    public Option<string> Option { get; }

    /// <summary>The input with the option's value, if it was given. Throws <see cref="InvalidDataException"/> for one that is invalid.</summary>
    public CapacityInput Apply(CapacityInput input, ParseResult parsed)
    {
        if (parsed.GetValue(Option) is not { } text)
        {
            return input;
        }

        var value = Read(text.Trim(), out var why);
        return why.Length > 0 ? throw new InvalidDataException($"{Option.Name}: {why}")
            : value < _range.Min || value > _range.Max ? throw new InvalidDataException($"{Option.Name} takes {Write(_range.Min)} to {Write(_range.Max)}, not {text}")
            : _set(input, value);
    }

    /// <summary>Null if the option has no value.</summary>
    public CapacityAssumption? Describe(CapacityInput input, ParseResult parsed) =>
        _get(input) is { } value ? new(Option.Name, Write(value), IsDefault: parsed.GetValue(Option) is null, _meaning) : null;

    private static double ReadNumber(ReadOnlySpan<char> digits, string text, string example, out string why)
    {
        var isNumber = decimal.TryParse(digits.TrimEnd(), NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var number);
        why = isNumber ? "" : $"'{text}' cannot be read; write for example {example}";
        return (double)number;
    }

    /// <summary>Networks are sold in bits, and everything else in bytes. So the unit must say which it is.</summary>
    private static double ReadBits(string text, out string why)
    {
        foreach (var (unit, bits) in (ReadOnlySpan<(string, double)>)[("Gbit/s", 1e9), ("Gbit", 1e9), ("Gbps", 1e9), ("Mbit/s", 1e6), ("Mbit", 1e6), ("Mbps", 1e6)])
        {
            if (text.EndsWith(unit, StringComparison.OrdinalIgnoreCase))
            {
                return ReadNumber(text.AsSpan(..^unit.Length), text, "25Gbit/s", out why) * bits;
            }
        }

        why = text.Contains('B', StringComparison.Ordinal) && Quantity.TryParse(text, isRate: true, out _, out _) ? "" : $"write '{text}' in bits, as 25Gbit/s, or in bytes, as 3GB/s";
        return Quantity.TryParse(text, isRate: true, out var bytes, out _) ? 8.0 * bytes : 0;
    }

    private double Read(string text, out string why)
    {
        switch (_unit)
        {
            case CapacityUnit.Seconds:
                Durations.TryParse(text, out var ms, out why);
                return ms / 1000.0;
            case CapacityUnit.Factor:
                return ReadNumber(text, text, "2.5", out why);
            case CapacityUnit.Percent:
                return ReadNumber(text.AsSpan().TrimEnd('%'), text, "70%", out why);
            case CapacityUnit.BitsPerSecond:
                return ReadBits(text, out why);
            case CapacityUnit.Count or CapacityUnit.RecordsPerSecond:
                var isRate = _unit == CapacityUnit.RecordsPerSecond;
                why = Quantity.TryParse(text, isBytes: false, isRate, out var count, out _) ? ""
                    : isRate ? $"'{text}' is not a whole number of records per second from {Write(_range.Min)} to {Write(_range.Max)}; write for example 50k or 10M"
                    : $"'{text}' is not a whole number from {Write(_range.Min)} to {Write(_range.Max)}";
                return count;
            default:
                Quantity.TryParse(text, isRate: _unit == CapacityUnit.BytesPerSecond, out var bytes, out why);
                return bytes;
        }
    }

    private string Write(double value) => _unit switch
    {
        CapacityUnit.Seconds => Durations.Text((long)Math.Round(value * 1000)),
        CapacityUnit.Factor => value.ToString(CultureInfo.InvariantCulture),
        CapacityUnit.Percent => string.Create(CultureInfo.InvariantCulture, $"{value}%"),
        CapacityUnit.BitsPerSecond => string.Create(CultureInfo.InvariantCulture, $"{value / 1e9}Gbit/s"),
        CapacityUnit.Bytes when value % 1e12 == 0 => string.Create(CultureInfo.InvariantCulture, $"{value / 1e12}TB"),
        _ => Quantity.Text((long)value, _unit is CapacityUnit.Bytes or CapacityUnit.BytesPerSecond, _unit is CapacityUnit.RecordsPerSecond or CapacityUnit.BytesPerSecond),
    };
}

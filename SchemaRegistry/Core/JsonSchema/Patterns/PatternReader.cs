using System.Globalization;
using System.Text;

namespace SchemaRegistry.Core.JsonSchema.Patterns;

/// <summary>Reads the characters, classes and counts of a pattern. One owner. Throws <see cref="FormatException"/>.</summary>
internal sealed class PatternReader(string pattern)
{
    private int _at;

    public ReadOnlySpan<char> Rest => pattern.AsSpan(_at);

    /// <summary>The flags i, m and s at this position.</summary>
    public (bool IgnoresCase, bool IsMultiline, bool DotTakesAll) Flags { get; set; }

    /// <summary>Reads and applies changes of flags, such as i or s-m.</summary>
    public void TakeFlags()
    {
        for (var isOn = true; Rest is [('i' or 'm' or 's' or '-') and var letter, ..]; _at++)
        {
            isOn &= letter != '-';
            Flags = letter switch
            {
                'i' => Flags with { IgnoresCase = isOn },
                'm' => Flags with { IsMultiline = isOn },
                's' => Flags with { DotTakesAll = isOn },
                _ => Flags,
            };
        }
    }

    public bool Take(string text)
    {
        var isNext = Rest.StartsWith(text, StringComparison.Ordinal);
        _at += isNext ? text.Length : 0;
        return isNext;
    }

    public string Until(char end)
    {
        var length = Rest.IndexOf(end);
        var text = length > 0 ? Rest[..length].ToString() : throw new FormatException($"a name or a {end} is missing");
        _at += length + 1;
        return text;
    }

    /// <summary>Null if no digit is next. No text is long enough to tell larger numbers from the largest int.</summary>
    public int? Number()
    {
        int? number = null;
        for (; Rest is [>= '0' and <= '9' and var digit, ..]; _at++)
        {
            number = (int)Math.Min(int.MaxValue, (10L * (number ?? 0)) + digit - '0');
        }

        return number;
    }

    /// <summary>Null if no quantifier is next. A brace that begins none is a character.</summary>
    public (int Min, int? Max)? Quantifier()
    {
        if (Rest is [('*' or '+' or '?') and var sign, ..])
        {
            _at++;
            return (sign == '+' ? 1 : 0, sign == '?' ? 1 : null);
        }

        var start = _at;
        if (Take("{") && Number() is { } min && (Take(",") ? Number() : min) is var max && Take("}"))
        {
            return max < min ? throw new FormatException("a maximum is below its minimum") : (min, max);
        }

        _at = start;
        return null;
    }

    public CharacterSet Set()
    {
        if (Take("."))
        {
            return Flags.DotTakesAll ? CharacterSet.Any : CharacterSet.Dot;
        }

        if (!Take("["))
        {
            return WithCases(Single());
        }

        var (isInverse, sets) = (Take("^"), new List<CharacterSet>());
        while (!Take("]"))
        {
            var first = Single();
            var last = Rest is ['-', not ']', ..] && Take("-") ? Single() : null;
            if (first.Only is { } from && last?.Only is { } to)
            {
                sets.Add(from <= to ? CharacterSet.Between(from, to) : throw new FormatException("a range ends before it begins"));
            }
            else
            {
                sets.AddRange(last is null ? [first] : new[] { first, CharacterSet.Of('-'), last });
            }
        }

        var listed = WithCases(CharacterSet.AnyOf(sets));
        return isInverse ? listed.Inverse() : listed;
    }

    private CharacterSet WithCases(CharacterSet set) => Flags.IgnoresCase ? set.InAnyCase() : set;

    private static int Hex(ReadOnlySpan<char> digits) =>
        uint.TryParse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var code) && code <= 0x10FFFF
            ? (int)code
            : throw new FormatException(@"\x and \u need the hexadecimal digits of a character");

    private CharacterSet Single() => !Take(@"\") ? CharacterSet.Of(CodePoint()) : CodePoint() switch
    {
        'd' => CharacterSet.Digit,
        'D' => CharacterSet.Digit.Inverse(),
        'w' => CharacterSet.Word,
        'W' => CharacterSet.Word.Inverse(),
        's' => CharacterSet.Space,
        'S' => CharacterSet.Space.Inverse(),
        'p' when Take("{") => CharacterSet.OfProperty(Until('}')),
        'P' when Take("{") => CharacterSet.OfProperty(Until('}')).Inverse(),
        var other => CharacterSet.Of(Escaped(other)),
    };

    private int Escaped(int letter) => letter switch
    {
        'b' => '\b',
        't' => '\t',
        'n' => '\n',
        'v' => '\v',
        'f' => '\f',
        'r' => '\r',
        '0' when Rest is not [>= '0' and <= '9', ..] => 0,
        'c' when Rest is [var next, ..] && char.IsAsciiLetter(next) => CodePoint() % 32,
        'x' => TakeHex(2),
        'u' => Take("{") ? Hex(Until('}')) : Utf16(),
        < 0x80 when char.IsAsciiLetterOrDigit((char)letter) => throw new FormatException($@"ECMA-262 has no \{(char)letter} here"),
        _ => letter,
    };

    private int Utf16()
    {
        var (high, after) = ((char)TakeHex(4), _at);
        if (Rest is ['\\', 'u', not '{', ..] && Take(@"\u") && Rune.TryCreate(high, (char)TakeHex(4), out var pair))
        {
            return pair.Value;
        }

        _at = after;
        return high;
    }

    private int TakeHex(int digits)
    {
        var code = Hex(Rest.Length < digits ? [] : Rest[..digits]);
        _at += digits;
        return code;
    }

    private int CodePoint()
    {
        Rune.DecodeFromUtf16(Rest, out var rune, out var length);
        _at += length;
        return length > 0 ? rune.Value : throw new FormatException("it ends too early");
    }
}

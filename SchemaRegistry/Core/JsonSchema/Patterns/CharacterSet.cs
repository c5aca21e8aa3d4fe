using System.Globalization;
using System.Text;

namespace SchemaRegistry.Core.JsonSchema.Patterns;

/// <summary>The code points that one position of a pattern accepts.</summary>
/// <param name="Cost">The number of tests that <paramref name="Has"/> can make.</param>
/// <param name="Only">The code point of a set that was written as one character.</param>
internal sealed record CharacterSet(Func<int, bool> Has, int Cost = 1, int? Only = null)
{
    /// <summary>Unicode's names, in the order of <see cref="UnicodeCategory"/>.</summary>
    private static readonly string[][] Categories =
    [
        .. """
        Lu L LC Letter Cased_Letter Uppercase_Letter, Ll L LC Letter Cased_Letter Lowercase_Letter,
        Lt L LC Letter Cased_Letter Titlecase_Letter, Lm L Letter Modifier_Letter, Lo L Letter Other_Letter, Mn M Mark Nonspacing_Mark,
        Mc M Mark Spacing_Mark, Me M Mark Enclosing_Mark, Nd N Number Decimal_Number digit, Nl N Number Letter_Number,
        No N Number Other_Number, Zs Z Separator Space_Separator, Zl Z Separator Line_Separator, Zp Z Separator Paragraph_Separator,
        Cc C Other Control cntrl, Cf C Other Format, Cs C Other Surrogate, Co C Other Private_Use, Pc P Punctuation Connector_Punctuation,
        Pd P Punctuation Dash_Punctuation, Ps P Punctuation Open_Punctuation, Pe P Punctuation Close_Punctuation,
        Pi P Punctuation Initial_Punctuation, Pf P Punctuation Final_Punctuation, Po P Punctuation Other_Punctuation,
        Sm S Symbol Math_Symbol, Sc S Symbol Currency_Symbol, Sk S Symbol Modifier_Symbol, So S Symbol Other_Symbol, Cn C Other Unassigned
        """.Split(',', StringSplitOptions.TrimEntries).Select(static names => names.Split(' ')),
    ];

    public static CharacterSet Any { get; } = Between(0, int.MaxValue);

    public static CharacterSet Digit { get; } = Between('0', '9');

    public static CharacterSet Word { get; } = new(static c => c == '_' || (c < 0x80 && char.IsAsciiLetterOrDigit((char)c)));

    public static CharacterSet Space { get; } = new(static c => c == 0xFEFF || (c is <= 0xFFFF and not 0x85 && char.IsWhiteSpace((char)c)));

    public static CharacterSet Dot { get; } = new(static c => c is not ('\n' or '\r' or 0x2028 or 0x2029));

    public static CharacterSet Of(int only) => new(c => c == only, Only: only);

    public static CharacterSet Between(int first, int last) => new(c => c >= first && c <= last);

    public static CharacterSet AnyOf(List<CharacterSet> sets) => new(c => IsInAny(sets, c), sets.Count);

    /// <summary>The set \p{name}. Throws <see cref="FormatException"/> for properties of which the platform has no table.</summary>
    public static CharacterSet OfProperty(string name)
    {
        var category = name.Split('=') is ["gc" or "General_Category", var value] ? value : name;
        var isMember = Array.ConvertAll(Categories, names => names.Contains(category));
        return name switch
        {
            "Any" => Any,
            "ASCII" => Between(0, 0x7F),
            _ when isMember.Contains(true) => new(c => isMember[(int)CharUnicodeInfo.GetUnicodeCategory(c)]),
            _ => throw new FormatException(@"\p takes only general categories, such as L or Nd"),
        };
    }

    public CharacterSet Inverse() => new(c => !Has(c), Cost);

    public CharacterSet InAnyCase() =>
        new(c => Has(c) || Has(Rune.ToLowerInvariant(new(c)).Value) || Has(Rune.ToUpperInvariant(new(c)).Value), 3 * Cost);

    private static bool IsInAny(List<CharacterSet> sets, int c)
    {
        foreach (var set in sets)
        {
            if (set.Has(c))
            {
                return true;
            }
        }

        return false;
    }
}

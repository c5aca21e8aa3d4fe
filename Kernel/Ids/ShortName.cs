namespace Kernel.Ids;

/// <summary>The rule for names of regions and tenants. It is no regular expression, because loading their engine would delay the start of every program.</summary>
internal static class ShortName
{
    private const int MaxLength = 32;

    /// <summary>Whether the name has 1 to 32 characters of [a-z0-9-] and begins with a letter.</summary>
    public static bool IsLegal(string name) =>
        name.Length is > 0 and <= MaxLength && char.IsAsciiLetterLower(name[0]) && name.All(static c => char.IsAsciiLetterLower(c) || char.IsAsciiDigit(c) || c == '-');
}

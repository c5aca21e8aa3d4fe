namespace Kernel;

/// <summary>
/// Reads one of a fixed set of words. Upper and lower case, and '-' and '_' between letters, make no difference: `DESCRIBE_CONFIGS` is `describeConfigs`. Unlike .NET's
/// parser for enums, it accepts no numbers, and does not combine several words into another one. Pure.
/// </summary>
public static class Choice
{
    /// <summary>The length of the longest text that is compared with the words.</summary>
    public const int MaxChars = 100;

    /// <summary>The word that a text means, as it is spelled in <paramref name="words"/>; null if it is none of them.</summary>
    public static string? Find(string? text, params IEnumerable<string> words)
    {
        if (text is null || text.Length > MaxChars || text.Trim() is not [not ('-' or '_'), ..] trimmed || trimmed[^1] is '-' or '_')
        {
            return null;
        }

        var letters = LettersOf(trimmed);
        return words.FirstOrDefault(word => LettersOf(word).Equals(letters, StringComparison.OrdinalIgnoreCase));
    }

    /// <summary>The member of an enum that a text names; null if it names none.</summary>
    public static T? Find<T>(string? text)
        where T : struct, Enum
    {
        var names = Enum.GetNames<T>();
        return Find(text, names) is { } name ? Enum.GetValues<T>()[Array.IndexOf(names, name)] : null;
    }

    /// <summary>The words of a list, which commas or white space separate.</summary>
    public static string[] Split(string? text) => text?.Split([',', ' ', '\t', '\r', '\n'], StringSplitOptions.RemoveEmptyEntries) ?? [];

    private static string LettersOf(string text) => text.Replace("-", "", StringComparison.Ordinal).Replace("_", "", StringComparison.Ordinal);
}

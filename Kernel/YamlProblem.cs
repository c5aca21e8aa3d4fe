namespace Kernel;

/// <summary>Finds what editors and web pages put into YAML. A parser reports these in other lines, and does not name them.</summary>
public static class YamlProblem
{
    /// <summary>What is wrong with a line of a text that a parser has refused; null if it has none of these mistakes.</summary>
    public static string? OfLine(string line)
    {
        var content = line.TrimStart();
        var indentation = line.AsSpan(0, line.Length - content.Length);
        return content switch
        {
            "" or ['#', ..] => null,
            ['`', '`', '`', ..] => "the line is a code fence of Markdown; remove it",
            _ when indentation.Contains('\t') => "the line begins with a tab; write spaces",
            _ when indentation.ContainsAnyExcept(' ') => "the line begins with a non-breaking space; write plain spaces",
            _ when content.Contains(":\u00A0", StringComparison.Ordinal) => "a non-breaking space follows the colon; write a plain space",
            _ => null,
        };
    }
}

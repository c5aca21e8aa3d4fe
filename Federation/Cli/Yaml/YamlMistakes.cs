namespace Federation.Cli.Yaml;

/// <summary>
/// Finds the usual reasons why a file is not YAML. A parser stops at the first one, and often names a line further down. Pure.
/// </summary>
internal static class YamlMistakes
{
    /// <summary>The reasons, each with its line and what to write instead; empty if none applies. Only for texts that a parser has refused.</summary>
    public static IReadOnlyList<(int Line, string Message)> Find(string text)
    {
        var found = new List<(int, string)>();
        var columns = new Stack<int>();
        var above = (Name: "", HasValue: false);
        var (number, isSimple) = (0, true);
        foreach (var line in text.Split('\n'))
        {
            number++;
            var content = line.Trim();
            var column = line.Length - line.TrimStart().Length;
            if (content.Length == 0 || content[0] == '#')
            {
                continue;
            }

            if (WhyPasted(line[..column], content) is { } pasted)
            {
                found.Add((number, pasted));
                continue;
            }

            if (!isSimple)
            {
                continue;
            }

            if (content.Count(static c => c is '{' or '[') != content.Count(static c => c is '}' or ']')
                || content.Contains(": |", StringComparison.Ordinal) || content.Contains(": >", StringComparison.Ordinal))
            {
                // A value continues in the next lines, to which the other checks do not apply.
                isSimple = false;
                continue;
            }

            if (content == "---")
            {
                columns.Clear();
                above = default;
                continue;
            }

            if (content[0] == '-')
            {
                // An entry of a list, whose further settings begin where its first one does.
                _ = WhyMisplaced("", column + content.Length - content[1..].TrimStart().Length, columns, default);
                above = default;
                continue;
            }

            var colon = content.IndexOf(':', StringComparison.Ordinal);
            if (colon < 0)
            {
                found.Add((number, "this is not a setting; write `name: value`"));
                continue;
            }

            var name = content[..colon];
            if (colon + 1 < content.Length && !char.IsWhiteSpace(content[colon + 1]))
            {
                found.Add((number, $"{name} needs a space after the colon, as `{name}: value`"));
                continue;
            }

            var value = content[(colon + 1)..].TrimStart();
            if (WhyIllegal(name, value) is { } why)
            {
                found.Add((number, why));
            }

            if (WhyMisplaced(name, column, columns, above) is { } misplaced)
            {
                found.Add((number, misplaced));
            }

            above = (name, value.Length > 0 && value[0] != '#');
        }

        return found;
    }

    /// <summary>Finds what editors and web pages put into YAML.</summary>
    private static string? WhyPasted(string indentation, string content) => content switch
    {
        ['`', '`', '`', ..] => "the line is a code fence of Markdown; remove it",
        _ when indentation.Contains('\t') => "the line begins with a tab; write spaces",
        _ when indentation.AsSpan().ContainsAnyExcept(' ') => "the line begins with a non-breaking space; write plain spaces",
        _ when content.Contains(":\u00A0", StringComparison.Ordinal) => "a non-breaking space follows the colon; write a plain space",
        _ => null,
    };

    private static string? WhyIllegal(string name, string value)
    {
        if (value.Length == 0 || value[0] is '#' or '{')
        {
            return null;
        }

        if (value[0] is '"' or '\'')
        {
            return value.IndexOf(value[0], 1) < 0 ? $"{name} has a quote that is not closed; write {value[0]} at the end of the value" : null;
        }

        // `*` alone, or with a port, is an address here, but an alias in YAML.
        var text = value.Split(" #")[0].TrimEnd();
        var isSpecial = text[0] is '%' or '@' or '`' || text == "*" || text.StartsWith("*:", StringComparison.Ordinal)
            || text.Contains("]:", StringComparison.Ordinal) || (text[0] != '[' && text.Contains(": ", StringComparison.Ordinal));
        return isSpecial ? $"{name} has a value that means something else in YAML; put it in quotes, as `{name}: \"…\"`" : null;
    }

    /// <summary>Compares a setting's column with those of the sections that it can belong to, and adds it to them.</summary>
    private static string? WhyMisplaced(string name, int column, Stack<int> columns, (string Name, bool HasValue) above)
    {
        var hasLeft = false;
        while (columns.TryPeek(out var last) && last > column)
        {
            columns.Pop();
            hasLeft = true;
        }

        if (columns.TryPeek(out var open) && open == column)
        {
            return null;
        }

        columns.Push(column);
        return hasLeft ? $"{name} begins in column {column + 1}, where no setting above it begins; settings that belong together begin in the same column"
            : above.HasValue ? $"{name} is indented below {above.Name}, which has a value; begin both in the same column"
            : null;
    }
}

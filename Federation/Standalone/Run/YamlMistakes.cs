using Kernel;

namespace Federation.Standalone.Run;

/// <summary>
/// Finds the usual reasons why a configuration file is not YAML. A parser stops at the first one, and often names a line further down. Pure.
/// </summary>
internal static class YamlMistakes
{
    /// <summary>The reasons, each with its line and what to write instead; empty if none applies. Only for texts that a parser has refused.</summary>
    public static IReadOnlyList<(int Line, string Message)> Find(string text)
    {
        var found = new List<(int, string)>();
        var columns = new Stack<int>();
        var above = (Name: "", HasValue: false);
        var number = 0;
        foreach (var line in text.Split('\n'))
        {
            number++;
            var content = line.Trim();
            var column = line.Length - line.TrimStart().Length;
            if (content.Length == 0 || content[0] == '#')
            {
                continue;
            }

            if (YamlProblem.OfLine(line) is { } pasted)
            {
                found.Add((number, pasted));
                continue;
            }

            if (content[0] == '-')
            {
                // An entry of a list.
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
            if (value.StartsWith('|') || value.StartsWith('>') || value.Count(static c => c is '{' or '[') != value.Count(static c => c is '}' or ']'))
            {
                // The value continues in the next lines, to which these checks do not apply.
                break;
            }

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

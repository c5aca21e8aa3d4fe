namespace Federation.Cli;

/// <summary>
/// Lays a table out for a terminal: columns side by side, two spaces between them. Where the terminal is too narrow, the widest columns wrap their cells, so
/// that every line fits and nothing is cut off.
/// </summary>
internal static class TextTable
{
    private const int Gap = 2;
    private const int MinColumn = 8;

    /// <param name="width">The terminal's width in characters.</param>
    public static List<string> Lines(string[] columns, IReadOnlyList<string[]> rows, int width)
    {
        var widths = columns.Select((name, at) => Math.Max(name.Length, rows.Select(row => row[at].Length).DefaultIfEmpty().Max())).ToArray();

        // Names and addresses are broken only if wrapping between words is not enough.
        Narrow(widths, width, [.. columns.Select((_, at) => rows.Prepend(columns).Max(row => LongestWord(row[at])))]);
        Narrow(widths, width, [.. columns.Select(static _ => MinColumn)]);
        return [.. rows.Prepend(columns).SelectMany(row => Row(row, widths))];
    }

    /// <summary>Narrows the widest columns until the table fits, but none below its minimum.</summary>
    private static void Narrow(int[] widths, int width, int[] minimums)
    {
        while (widths.Sum() + (Gap * (widths.Length - 1)) > width && widths.Index().Where(column => column.Item > minimums[column.Index]).ToList() is [_, ..] wider)
        {
            widths[wider.MaxBy(static column => column.Item).Index]--;
        }
    }

    private static int LongestWord(string text) => text.Replace(",", ", ", StringComparison.Ordinal).Split(' ').Max(static word => word.Length);

    private static IEnumerable<string> Row(string[] cells, int[] widths)
    {
        var wrapped = cells.Select((cell, at) => Wrap(cell, widths[at])).ToList();
        for (var line = 0; line < wrapped.Max(cell => cell.Count); line++)
        {
            yield return string.Join(new string(' ', Gap), wrapped.Select((cell, at) => (line < cell.Count ? cell[line] : "").PadRight(widths[at]))).TrimEnd();
        }
    }

    /// <summary>Breaks at spaces and after commas, and within a word that is longer than the column.</summary>
    private static List<string> Wrap(string text, int width)
    {
        var lines = new List<string>();
        while (text.Length > width)
        {
            var space = Math.Max(text.LastIndexOf(' ', width), text.LastIndexOf(',', width - 1) + 1);
            var end = space > 0 ? space : width;
            lines.Add(text[..end]);
            text = text[end..].TrimStart();
        }

        lines.Add(text);
        return lines;
    }
}

using System.Text.RegularExpressions;

namespace Tests.Unit.Manual;

/// <summary>A page of docs/reference. Its end is generated, and the text before the marker is written.</summary>
internal sealed partial class ReferencePage(string path, bool isUpdated)
{
    public const string Marker = "<!-- The rest is generated: see \"Change the manual\" in CONTRIBUTING.md. -->\n";
    private const string Missing = "(missing)";

    private readonly string _text = File.ReadAllText(path).ReplaceLineEndings("\n");

    public static ReferencePage Named(string name) => new(
        Path.Combine(SourceTree.Root, "docs", "reference", $"{name}.md"), Environment.GetEnvironmentVariable("UPDATE_REFERENCE") == "1");

    /// <summary>Plain text as one line of Markdown. Words in backticks stay code.</summary>
    public static string Escape(string text) => string.Join('`', Blanks().Replace(text.Trim(), " ").Replace("|", "\\|").Split('`')
        .Select(static (part, i) => i % 2 == 1 ? part : Markup().Replace(part, @"\$0")));

    /// <summary>A table. A cell that is null keeps what the page has in the row with the same first cell.</summary>
    public string Table(string[] columns, IEnumerable<string?[]> rows)
    {
        var lines = rows.Select(row => Row(row.Select((cell, i) => cell is null ? Written(row[0]!, i) : Escape(cell))));
        return $"\n{Row(columns)}|{string.Concat(columns.Select(static _ => "---|"))}\n{string.Concat(lines)}";
    }

    /// <summary>Fails unless the page ends with this text, and has all its written cells. In an update, writes the page first.</summary>
    public void Check(string generated)
    {
        Assert.Contains(Marker, _text, StringComparison.Ordinal);
        var expected = _text.Split(Marker)[0] + Marker + generated;
        if (isUpdated)
        {
            File.WriteAllText(path, expected);
        }

        var (old, current) = (_text.Split('\n'), expected.Split('\n'));
        var changes = string.Join('\n', current.Except(old).Concat(old.Except(current)).Take(5));
        Assert.True(isUpdated || expected == _text, $"{path} is out of date. Run this test with UPDATE_REFERENCE=1.\n{changes}");
        var incomplete = Array.FindAll(current, static line => line.Contains(Missing, StringComparison.Ordinal));
        Assert.True(incomplete.Length == 0, $"Fill in these rows of {path}:\n{string.Join('\n', incomplete)}");
    }

    private static string Row(IEnumerable<string> cells) => $"| {string.Join(" | ", cells)} |\n";

    private string Written(string key, int column)
    {
        var row = Array.Find(_text.Split(Marker)[^1].Split('\n'), line => line.StartsWith($"| {key} |", StringComparison.Ordinal));
        return CellBorder().Split(row ?? "").SkipLast(1).ElementAtOrDefault(column + 1)?.Trim() ?? Missing;
    }

    [GeneratedRegex(@"\s+")]
    private static partial Regex Blanks();

    [GeneratedRegex(@"[*<]|\b_")]
    private static partial Regex Markup();

    [GeneratedRegex(@"(?<!\\)\|")]
    private static partial Regex CellBorder();
}

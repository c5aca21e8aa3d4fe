using System.Text.RegularExpressions;
using Xunit;

namespace Tests.Tidy;

/// <summary>The manual stays short, readers find its pages, and the pages that the product names exist.</summary>
public partial class ManualTests
{
    private const int MaxPageWords = 2_000;
    private const int MaxWords = 30_000;

    // The runbooks belong to the reference, and the decisions to the internals. Alerts and comments name their folders.
    private static readonly string[] ForLookUp = ["reference", "runbooks", "internals", "decisions"];

    private static readonly string[] Pages = [.. Repository.Files(".md").Where(static path => path.Split('/')[0] == "docs")];

    [Fact]
    public void The_manual_can_be_read_in_an_afternoon()
    {
        var words = Pages.Where(static page => !ForLookUp.Contains(page.Split('/')[1])).Append("README.md")
            .ToDictionary(static page => page, static page => Word().Count(Repository.Read(page)));
        Assert.All(words, static page => Assert.InRange(page.Value, 1, MaxPageWords));
        Assert.InRange(words.Values.Sum(), 1, MaxWords);
    }

    [Fact]
    public void Each_page_is_in_an_index() => Assert.All(Pages.Where(static page => page.Split('/').Length > 2), static page =>
    {
        var folder = page[..page.LastIndexOf('/')];
        string[] indexes = ["docs/", "docs/internals/", $"{folder}/"];
        Assert.Contains(indexes, index => Pages.Contains($"{index}README.md") && Repository.Read($"{index}README.md")
            .Contains($"]({Path.GetRelativePath(index, page).Replace('\\', '/')})", StringComparison.Ordinal));
    });

    [Fact]
    public void Pages_that_messages_alerts_and_comments_name_exist()
    {
        var named = Repository.Files("")
            .Where(static path => Path.GetExtension(path) is ".cs" or ".razor" or ".yaml" or ".yml" or ".props" or ".service" or ".java")
            .SelectMany(static path => Page().Matches(Repository.Read(path)).Select(match => (Path: path, Page: match.Value))).ToList();
        Assert.NotEmpty(named);
        Assert.All(named, static one => Assert.Contains(one.Page, Pages));
    }

    /// <summary>Each line of the list has a page that a release names, and the words that its reader looks for there.</summary>
    [Fact]
    public void Pages_that_releases_name_lead_to_the_answer()
    {
        var links = Repository.Read("Tests/Tidy/released-links.txt").Trim().Split('\n').Select(static line => line.Trim().Split(' ', 2));
        Assert.All(links, static link => Assert.Contains(link[1], Repository.Read(link[0]), StringComparison.Ordinal));
    }

    [GeneratedRegex(@"\S+")]
    private static partial Regex Word();

    [GeneratedRegex(@"(?<![\w/])docs/[\w/-]+\.md")]
    private static partial Regex Page();
}

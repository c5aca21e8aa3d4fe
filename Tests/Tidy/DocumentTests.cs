using System.Text.RegularExpressions;
using Tests.Harness;
using Xunit;

namespace Tests.Tidy;

/// <summary>Documents name files that exist, and the tree keeps its manners.</summary>
public partial class DocumentTests
{
    [Fact]
    public void Files_named_in_documents_exist()
    {
        var missing = new List<string>();
        foreach (var document in Repository.Files(".md"))
        {
            foreach (Match match in PathInBackticks().Matches(Repository.Read(document)))
            {
                var path = match.Groups["path"].Value;
                var beside = Path.Combine(Path.GetDirectoryName(document) ?? "", path);
                if (!Exists(path) && !Exists(beside))
                {
                    missing.Add($"{document}: {path}");
                }
            }
        }

        Assert.Empty(missing);
    }

    [Fact]
    public void Links_lead_to_files_and_headings_that_exist()
    {
        var broken = new List<string>();
        foreach (var document in Repository.Files(".md"))
        {
            foreach (Match link in Link().Matches(Repository.Read(document)))
            {
                var (file, anchor) = (link.Groups["file"].Value, link.Groups["anchor"].Value);
                var target = file.Length == 0 ? document : Path.Combine(Path.GetDirectoryName(document) ?? "", file);
                if (!Exists(target) || (anchor.Length > 0 && !AnchorsOf(target).Contains(anchor)))
                {
                    broken.Add($"{document}: {link.Value}");
                }
            }
        }

        Assert.True(broken.Count == 0, string.Join('\n', broken));
    }

    [Fact]
    public void The_changelog_begins_with_the_version_that_is_built()
    {
        var version = Repository.Read("CHANGELOG.md").Split('\n').First(static line => line.StartsWith("## ", StringComparison.Ordinal)).Split(' ')[1];
        Assert.Contains($"<VersionPrefix>{version}</VersionPrefix>", Repository.Read("Directory.Build.props"), StringComparison.Ordinal);
    }

    [Fact]
    public void Decisions_are_numbered_without_gaps()
    {
        var numbers = Repository.Files(".md").Where(p => p.StartsWith("docs/decisions/", StringComparison.Ordinal) && !p.EndsWith("README.md", StringComparison.Ordinal))
            .Select(p => int.Parse(Path.GetFileName(p)[..4])).Order().ToList();
        Assert.Equal(Enumerable.Range(1, numbers.Count), numbers);
    }

    [Fact]
    public void Types_are_not_named_after_nothing()
    {
        var found = Repository.Files(".cs").SelectMany(path => VagueName().Matches(Repository.Read(path)).Select(m => $"{path}: {m.Value}"));
        Assert.Empty(found);
    }

    [Fact]
    public void Tests_do_not_sleep()
    {
        var found = Repository.Files(".cs").Where(p => p.StartsWith("Tests/", StringComparison.Ordinal) && !p.StartsWith("Tests/Tidy/", StringComparison.Ordinal))
            .Where(path => Repository.Read(path).Contains("Thread.Sleep(", StringComparison.Ordinal));
        Assert.Empty(found);
    }

    [Fact]
    public void Lock_files_of_npm_record_no_download_addresses()
    {
        var found = Repository.Files("package-lock.json").Where(path => Repository.Read(path).Contains("\"resolved\"", StringComparison.Ordinal));
        Assert.Empty(found);
    }

    private static bool Exists(string path)
    {
        var full = Path.Combine(SourceTree.Root, path);
        return File.Exists(full) || Directory.Exists(full);
    }

    /// <summary>The anchors of a document's headings, as GitHub forms them.</summary>
    private static IEnumerable<string> AnchorsOf(string document) => Repository.Read(document).Split('\n').Where(static line => line.StartsWith('#'))
        .Select(static heading => string.Concat(heading.TrimStart('#', ' ').Where(static c => char.IsLetterOrDigit(c) || c is ' ' or '-' or '_')))
        .Select(static heading => heading.Replace(' ', '-').ToLowerInvariant());

    // A link within the repository: it has no scheme.
    [GeneratedRegex(@"\]\((?<file>[A-Za-z0-9_.\-/]*)(#(?<anchor>[^)]+))?\)", RegexOptions.NonBacktracking | RegexOptions.ExplicitCapture)]
    private static partial Regex Link();

    // `Folder/File.ext` or `Folder/Folder/`: at least one slash, no blanks, no patterns, and a top-level name of ours in front.
    [GeneratedRegex(@"`(?<path>(?:Kernel|Protocol|Broker|Federation|Hosting|Loadtests|Tests|docs|deploy|Samples|\.ci)/[A-Za-z0-9_.\-/]+)`", RegexOptions.NonBacktracking | RegexOptions.ExplicitCapture)]
    private static partial Regex PathInBackticks();

    [GeneratedRegex(@"\b(class|record|struct|interface) [A-Za-z]*(Manager|Helper|Helpers|Util|Utils|Common|Impl)\b", RegexOptions.ExplicitCapture)]
    private static partial Regex VagueName();
}

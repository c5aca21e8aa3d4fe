using System.IO.Enumeration;

namespace Kernel.Ids;

/// <summary>The names on an imported cluster that are not its tenant's. Immutable.</summary>
/// <param name="list">
/// Patterns with * and ?, separated by commas; null for none. Those after "group:" match groups and transactional ids, the others topics.
/// </param>
public sealed class ExcludedNames(string? list)
{
    // Gateways compare each name in a request with all patterns.
    private const int MaxPatterns = 100;
    private const string GroupMark = "group:";

    private readonly string[] _patterns = list?.Split(',') ?? [];

    /// <summary>The list of some patterns, which does not depend on their order; null for none.</summary>
    public static string? ListOf(IEnumerable<string?> patterns)
    {
        var all = patterns.SelectMany(static some => (some ?? "").Split(',', StringSplitOptions.TrimEntries)).Distinct().ToList();
        return all.Count == 0 ? null : string.Join(',', all.Order(StringComparer.Ordinal));
    }

    /// <summary>Whether a pattern matches a topic, or else a group or transactional id.</summary>
    public bool Contains(ReadOnlySpan<char> name, bool isTopic)
    {
        foreach (var pattern in _patterns)
        {
            if (IsForTopics(pattern) == isTopic && FileSystemName.MatchesSimpleExpression(NameIn(pattern), name, ignoreCase: false))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Why the list cannot be used; null if it can.</summary>
    public string? WhyInvalid()
    {
        if (_patterns.Length > MaxPatterns)
        {
            return $"an import excludes at most {MaxPatterns} patterns";
        }

        return Array.Find(_patterns, static pattern => !IsValid(pattern)) is not { } invalid ? null
            : $"'{invalid}' cannot be excluded: name a topic or {GroupMark}NAME, in 1 to {Limits.MaxTopicNameChars} characters";
    }

    private static bool IsForTopics(string pattern) => !pattern.StartsWith(GroupMark, StringComparison.Ordinal);

    private static ReadOnlySpan<char> NameIn(string pattern) => pattern.AsSpan(IsForTopics(pattern) ? 0 : GroupMark.Length);

    private static bool IsValid(string pattern) => NameIn(pattern).Length is > 0 and <= Limits.MaxTopicNameChars
        && !pattern.Any(char.IsControl)
        && (!IsForTopics(pattern) || pattern.All(static c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-' or '*' or '?'));
}

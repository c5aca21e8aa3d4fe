namespace SchemaRegistry.Core.JsonSchema.Patterns;

/// <summary>
/// A regular expression in the dialect of JSON Schema. The platform's engines have another dialect, and either lack look-arounds and large
/// counts, or can be limited only by time. Immutable.
/// </summary>
internal sealed class EcmaPattern
{
    private readonly PatternState? _start;

    public EcmaPattern(string pattern)
    {
        try
        {
            _start = new PatternParser(pattern).Parse();
        }
        catch (FormatException e)
        {
            Problem = e.Message;
        }
    }

    /// <summary>Why the pattern cannot be used; null if it can.</summary>
    public string? Problem { get; }

    /// <summary>Whether the pattern occurs in a text; null if that needs too much work.</summary>
    /// <param name="spend">Gets the steps of work, and returns whether they are allowed.</param>
    public bool? IsFound(string text, Func<int, bool> spend)
    {
        var work = new PatternWork(spend);
        var isFound = new PatternRun(text, isBackwards: false, work).Matches(_start, 0, null, isSearch: true);
        return work.IsUsedUp ? null : isFound;
    }
}

/// <summary>The work and the memory of one search, with its look-arounds. One owner.</summary>
internal sealed class PatternWork(Func<int, bool> spend)
{
    private const int VisitsPerStep = 6;

    private int _visits;

    public bool IsUsedUp { get; private set; }

    /// <summary>The paths that all runs hold.</summary>
    public int Paths { get; set; }

    public void Add(int visits)
    {
        (var steps, _visits) = Math.DivRem(_visits + visits, VisitsPerStep);
        IsUsedUp |= Paths > Kernel.Limits.MaxEcmaPatternPaths || (steps > 0 && !spend(steps));
    }
}

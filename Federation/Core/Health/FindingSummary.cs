namespace Federation.Core.Health;

/// <summary>Keeps a list of findings short, however many topics and partitions are affected.</summary>
public static class FindingSummary
{
    /// <summary>The most findings with one code in one region.</summary>
    public const int MaxPerCode = 10;

    /// <summary>The longest evidence. It may quote error messages of other machines.</summary>
    public const int MaxEvidenceChars = 1000;

    /// <summary>
    /// The findings without repetitions, the most severe first. Of those with one code in one region, only the first <see cref="MaxPerCode"/> remain, and the last of
    /// them counts the others in <see cref="Finding.More"/>. A summary can be summarized again, together with other findings.
    /// </summary>
    public static IReadOnlyList<Finding> Of(IEnumerable<Finding> findings) =>
    [
        .. findings.Distinct().GroupBy(static finding => (finding.Code, finding.Region)).SelectMany(static same => First([.. same]))
            .OrderByDescending(static finding => finding.Severity),
    ];

    /// <summary>Whether an operator has something to do.</summary>
    public static bool NeedsAction(IEnumerable<Finding> findings) => findings.Any(static finding => finding.Severity >= Severity.Warning);

    private static IEnumerable<Finding> First(List<Finding> same)
    {
        var kept = Math.Min(same.Count, MaxPerCode);
        var more = same.Count - kept + same.Sum(static finding => finding.More);
        return same.OrderByDescending(static finding => finding.Severity).ThenBy(static finding => finding.Subject.Name, StringComparer.Ordinal).Take(kept)
            .Select((finding, at) => finding with { More = at == kept - 1 ? more : 0, Evidence = Shortened(finding.Evidence) });
    }

    private static string Shortened(string text) =>
        text.Length <= MaxEvidenceChars ? text : text[..(MaxEvidenceChars - (char.IsHighSurrogate(text[MaxEvidenceChars - 2]) ? 2 : 1))] + "…";
}

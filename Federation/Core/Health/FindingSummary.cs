namespace Federation.Core.Health;

/// <summary>Keeps a list of findings short, however many topics and partitions are affected.</summary>
public static class FindingSummary
{
    /// <summary>The most findings with one code in one region.</summary>
    public const int MaxPerCode = 10;

    /// <summary>The longest evidence. It may quote error messages of other machines.</summary>
    public const int MaxEvidenceChars = 1000;

    // The further findings of tenants, and their evidence. Together they take about a third of a message between regions.
    private const int MaxForTenants = 2000;
    private const int MaxFurtherEvidenceChars = 300;

    /// <summary>
    /// The findings without repetitions, the most severe first. Of those with one code in one region, only the first <see cref="MaxPerCode"/> remain, and the last of
    /// them counts the others in <see cref="Finding.More"/>. A summary can be summarized again, together with other findings.
    /// </summary>
    public static IReadOnlyList<Finding> Of(IEnumerable<Finding> findings) => Summarize(findings, forTenants: 0);

    /// <summary>
    /// A summary for reports, which are later filtered by tenant. It also has the first findings of each tenant, so that those of other tenants do not hide them. If there are
    /// too many, each tenant's first one of a code comes before any second one.
    /// </summary>
    public static IReadOnlyList<Finding> WithEachTenant(IEnumerable<Finding> findings) => Summarize(findings, MaxForTenants);

    /// <summary>Whether an operator has something to do.</summary>
    public static bool NeedsAction(IEnumerable<Finding> findings) => findings.Any(static finding => finding.Severity >= Severity.Warning);

    private static IReadOnlyList<Finding> Summarize(IEnumerable<Finding> findings, int forTenants)
    {
        var kinds = findings.Distinct().GroupBy(static finding => (finding.Code, finding.Region))
            .Select(static same => same.OrderByDescending(static finding => finding.Severity).ThenBy(static finding => finding.Subject.Name, StringComparer.Ordinal).ToList()).ToList();
        var further = kinds.SelectMany(FurtherOfTenants).OrderBy(static one => one.Rank).ThenByDescending(static one => one.Finding.Severity).Take(forTenants)
            .Select(static one => one.Finding).ToHashSet();
        return [.. kinds.SelectMany(same => First(same, further)).OrderByDescending(static finding => finding.Severity)];
    }

    /// <summary>The findings that are not among the first of all, but among the first of their tenant, with their places there.</summary>
    private static IEnumerable<(Finding Finding, int Rank)> FurtherOfTenants(List<Finding> same) =>
        same.Index().GroupBy(static one => one.Item.Subject.Split().Tenant).Where(static tenant => tenant.Key is not null)
            .SelectMany(static tenant => tenant.Take(MaxPerCode).Index().Where(static own => own.Item.Index >= MaxPerCode).Select(static own => (own.Item.Item, own.Index)));

    private static IEnumerable<Finding> First(List<Finding> same, HashSet<Finding> further)
    {
        var kept = same.Where((finding, at) => at < MaxPerCode || further.Contains(finding)).ToList();
        var more = same.Count - kept.Count + same.Sum(static finding => finding.More);
        return kept.Select((finding, at) => finding with
        {
            More = at == kept.Count - 1 ? more : 0, Evidence = Shortened(finding.Evidence, at < MaxPerCode ? MaxEvidenceChars : MaxFurtherEvidenceChars),
        });
    }

    private static string Shortened(string text, int maxChars) => text.Length <= maxChars ? text : text[..(maxChars - (char.IsHighSurrogate(text[maxChars - 2]) ? 2 : 1))] + "…";
}

using Federation.Core.Health;
using Federation.Core.Homes;

namespace Federation.Core.Events;

/// <summary>Decides which findings are raised and cleared. Two examinations in a row have to agree, so that a short restart causes no events. Pure.</summary>
public static class FindingChanges
{
    private const int MaxPerCommand = 100;

    /// <summary>The command that brings the ledger up to date; null if it is.</summary>
    /// <param name="previous">The findings of the examination before the last one.</param>
    public static FederationCommand.NoteFindings? Between(EventOutbox outbox, IReadOnlyList<EventFinding> previous, IReadOnlyList<EventFinding> last)
    {
        List<EventFinding> raised = [.. last.Where(finding => !outbox.Findings.ContainsKey(finding.Key) && previous.Any(other => other.Key == finding.Key)).Take(MaxPerCommand)];
        List<EventFinding> cleared = [.. outbox.Findings.Values.Where(finding => IsOver(finding, previous) && IsOver(finding, last)).Take(MaxPerCommand)];
        return raised.Count + cleared.Count == 0 ? null : new(raised, cleared);
    }

    /// <summary>
    /// An examination does not show the findings of an unreachable region, nor all of many findings with one code. It also does not show which regions an unreachable one can
    /// reach: two regions that are cut off from each other, but not from the ledger, would clear each other's findings again and again.
    /// </summary>
    private static bool IsOver(EventFinding finding, IReadOnlyList<EventFinding> examination)
    {
        bool IsUnreachable(string? region) => examination.Any(other => other.Region == region && other.Code == FindingKind.RegionUnreachable.Code);
        var nearby = examination.Where(other => other.Region == finding.Region).ToList();
        return !nearby.Exists(other => other.Key == finding.Key) && !IsUnreachable(finding.Region)
            && !(finding.Code == FindingKind.RegionUnreachable.Code && IsUnreachable(finding.SeenFrom))
            && nearby.Count(other => other.Code == finding.Code) < FindingSummary.MaxPerCode;
    }
}

namespace Federation.Core.Health;

/// <summary>A voter of the control quorum.</summary>
/// <param name="SilentMs">Milliseconds since its last fetch. Only the leader knows it.</param>
public sealed record VoterFacts(string Name, long? SilentMs);

/// <summary>Judges whether the control ledger can be changed.</summary>
public static class ControlChecks
{
    // Followers fetch several times a second. One that has not fetched for this long is down or unreachable.
    private const long SilentMs = 5_000;

    /// <summary>The finding for a federation whose only control node does not answer.</summary>
    public static Finding OfSilentNode(string address) => FindingKind.ControlUnavailable.About(
        FindingSubject.Control,
        $"the control node {address} does not answer",
        $"Start the control node {address} or repair its network: nothing can be changed without it, because it keeps the ledger. "
        + "If it will not return soon, name another region first in the `control-nodes` of all configurations, also in that region's, and restart the processes that run.");

    /// <param name="leader">Null if there is none.</param>
    /// <param name="unreachable">The regions that do not answer. Where a voter's silence is unknown, its region, which has the same name, decides.</param>
    public static IEnumerable<Finding> OfQuorum(string? leader, IReadOnlyList<VoterFacts> voters, IReadOnlyCollection<string> unreachable)
    {
        var needed = (voters.Count / 2) + 1;
        var silent = voters.Where(voter => voter.SilentMs is { } ms ? ms > SilentMs : voter.Name != leader && unreachable.Contains(voter.Name)).Select(static voter => voter.Name).ToList();
        if (leader is null)
        {
            yield return FindingKind.ControlUnavailable.About(
                FindingSubject.Control,
                "the control quorum has no leader",
                $"Nothing can be changed until {needed} of the control nodes {string.Join(", ", voters.Select(static voter => voter.Name))} are connected: start them. "
                + "If that many are lost for ever, begin a new quorum with `fed control recover`.");
        }
        else if (silent.Count > 0)
        {
            var (nodes, spare) = ($"control node{(silent.Count == 1 ? "" : "s")} {string.Join(", ", silent)}", voters.Count - silent.Count - needed);
            yield return FindingKind.ControlNodeSilent.About(
                FindingSubject.Control,
                $"the {nodes} {(silent.Count == 1 ? "does" : "do")} not follow the leader {leader}",
                $"Start the {nodes}: " + (spare <= 0 ? "if another one fails, nothing can be changed." : $"{spare} more may fail before nothing can be changed."));
        }
    }
}

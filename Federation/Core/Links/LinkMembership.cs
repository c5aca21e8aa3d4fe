using System.Collections.Immutable;
using Federation.Core.Homes;
using Federation.Core.Regions;
using Kernel.Machines;

namespace Federation.Core.Links;

/// <summary>
/// Decides which link processes share a region's mirrors: those that answer, and can work. Every link process watches the others, so that it knows the answer at once when
/// it gets the role link. Only the holder of that role changes the ledger. Pure; not thread-safe.
/// </summary>
/// <param name="node">The name of this process.</param>
public sealed class LinkMembership(string region, string node)
{
    /// <summary>How often processes ask each other, and call <see cref="Next"/>.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);

    /// <summary>A process loses its partitions after it has not been able to work for this time.</summary>
    public static readonly TimeSpan SilenceLimit = TimeSpan.FromSeconds(3);

    /// <summary>A process gets partitions after it has been able to work for this time. One that has just left in order has stopped by then.</summary>
    public static readonly TimeSpan JoinAfter = TimeSpan.FromSeconds(1);

    private readonly Dictionary<string, (Instant Since, Instant Last)> _working = new(StringComparer.Ordinal);
    private ImmutableArray<string> _sharers = [];
    private Instant? _lastCall;
    private Instant _watchedSince;

    /// <summary>A process has answered that it can work. Call this for this process too.</summary>
    public void Works(string process, Instant now) =>
        _working[process] = (_working.TryGetValue(process, out var known) && now - known.Last <= SilenceLimit ? known.Since : now, now);

    /// <summary>The change to send to the ledger now; null if there is none.</summary>
    /// <param name="isCurrent">Whether this process receives the changes of the ledger.</param>
    public FederationCommand.ChangeLinkProcesses? Next(FederationImage image, bool isCurrent, Instant now)
    {
        // A process that was frozen has heard nothing. While the ledger could not be reached, no process said that it can work.
        if (!isCurrent || _lastCall is not { } last || now - last > SilenceLimit / 2)
        {
            _watchedSince = now;
        }

        _lastCall = now;
        var sharers = LinkRules.SharersOf(image, region);
        foreach (var gone in _sharers.Except(sharers).Where(_working.ContainsKey))
        {
            _working[gone] = (now, _working[gone].Last);
        }

        _sharers = sharers;
        if (!isCurrent || !ActiveRoles.IsActive(image, region, ActiveRoles.Link, node))
        {
            return null;
        }

        List<string> join =
        [
            .. ActiveRoles.CandidatesOf(image, region, ActiveRoles.Link).Select(static candidate => candidate.Name).Except(sharers)
                .Where(process => _working.TryGetValue(process, out var known) && known.Last - known.Since >= JoinAfter && now - known.Last <= JoinAfter),
        ];
        List<string> leave =
            [.. sharers.Where(process => now - _watchedSince > SilenceLimit && (!_working.TryGetValue(process, out var known) || now - known.Last > SilenceLimit))];

        // A region's only link process writes nothing.
        if (join.Count + leave.Count == 0 || sharers.Length + join.Count - leave.Count < (sharers.IsEmpty ? 2 : 1))
        {
            return null;
        }

        // A process may join and leave again before the next call.
        _sharers = sharers.AddRange(join);
        return new(region, node, join, leave);
    }

    /// <summary>The command with which a process that stops gives its partitions to the others at once; null if it has none, or there are no others.</summary>
    public FederationCommand.ChangeLinkProcesses? Leave(FederationImage image) =>
        LinkRules.SharersOf(image, region) is { Length: > 1 } sharers && sharers.Contains(node) ? new(region, node, [], [node]) : null;
}

using Federation.Core.Drills;
using Protocol.Contracts.Control;

namespace Federation.Control.Drills;

/// <summary>Converts the ledger's drills for the control API.</summary>
internal static class DrillResources
{
    public static DrillResource SummaryOf(string tenant, Drill drill, long nowMs)
    {
        var (progress, totals) = (drill.Progress, drill.Progress.Count());
        return new(tenant, drill.Number, drill.Lost, drill.To, StateOf(drill), drill.DurationMs, drill.StartedBy)
        {
            Started = DateTimeOffset.FromUnixTimeMilliseconds(drill.StartedMs),
            Ended = progress.EndedMs is { } ended ? DateTimeOffset.FromUnixTimeMilliseconds(ended) : null,
            HeldMs = progress.AwayMs is { } away ? Math.Max(0, (progress.ReturnMs ?? progress.EndedMs ?? nowMs) - away) : null,
            EndReason = drill.Stop is { Stays: true } stop ? $"{stop.Reason}; clients and homes stay where they are" : drill.Stop?.Reason,
            Warning = drill.Warning,
            Problem = progress.Problem,
            WatchedApplications = totals.Clients,
            FollowedApplications = totals.Followed,
            FailedApplications = totals.Failed,
            MovedTopics = progress.MovedTopics,
            FailedTopics = progress.FailedTopics,
            LongestPauseMs = totals.LongestPauseMs,
            LongestMoveMs = progress.LongestMoveMs,
        };
    }

    public static DrillResource ReportOf(string tenant, Drill drill, long nowMs) => SummaryOf(tenant, drill, nowMs) with
    {
        Applications =
        [
            .. drill.Progress.Clients.Select(static one => new DrillApplicationResource(
                one.Principal, one.ClientId, one.Library, one.Region, WayOf(one.Away), WayOf(one.Back), one.Reason)),
        ],
        Topics = [.. drill.Progress.Topics.Select(static topic => new DrillTopicResource(topic.Name, topic.Reason))],
        Caveats = [.. drill.Caveats],
    };

    private static string StateOf(Drill drill) => drill switch
    {
        { IsRunning: true } => drill.Progress.Phase.ToString().ToLowerInvariant(),
        { Stop.IsFailure: true } => "interrupted",
        { HasFailures: true } => "failed",
        _ => "passed",
    };

    private static DrillWayResource? WayOf(DrillLeg? leg) =>
        leg is null ? null : new(leg.State.ToString().ToLowerInvariant(), leg.WritePauseMs, leg.ReadPauseMs);
}

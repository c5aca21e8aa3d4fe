using System.CommandLine;
using System.Globalization;
using Federation.Cli.Records;
using Kernel;
using Protocol.Contracts.Control;

namespace Federation.Cli.Drills;

/// <summary>Prints drills. A whole report goes to standard output, so that it can be filed.</summary>
internal static class DrillText
{
    public static readonly string[] Columns =
        ["TENANT", "DRILL", "STARTED", "BY", "LOSE", "TO", "STATE", "HELD", "FOLLOWED", "LONGEST-PAUSE"];

    private static readonly string[] ApplicationColumns =
        ["PRINCIPAL", "CLIENT-ID", "LIBRARY", "REGION", "AWAY", "PAUSE-AWAY", "BACK", "PAUSE-BACK"];

    public static string[] Row(DrillResource drill) =>
    [
        drill.Tenant, $"{drill.Number}", $"{drill.Started:u}", drill.StartedBy, drill.Lose, drill.To, drill.State, Seconds(drill.HeldMs),
        $"{drill.FollowedApplications}/{drill.WatchedApplications}", Seconds(drill.LongestPauseMs),
    ];

    /// <summary>What a running drill does.</summary>
    public static string Step(DrillResource drill) => drill switch
    {
        { Problem: { } problem } => $"the way back waits: {problem}",
        { State: "leaving" } => $"moving clients and homes from {drill.Lose} to {drill.To}",
        { State: "holding", EndReason: null } => $"holding them in {drill.To} for {Durations.Text(drill.DurationMs)}",
        { State: "holding" } => "ending the drill",
        _ => $"bringing them back to {drill.Lose}",
    };

    public static void Print(DrillResource drill, ParseResult parsed)
    {
        var (output, type) = (parsed.InvocationConfiguration.Output, DrillJson.Default.DrillResource);
        if (CommandTree.FormatOf(parsed) == Output.Json)
        {
            Output.PrintJson(drill, type, output);
            return;
        }

        var (applications, topics) = (drill.Applications ?? [], drill.Topics ?? []);
        Summary(drill).ToList().ForEach(line => output.WriteLine(TerminalText.Of(line)));
        if (applications.Length > 0)
        {
            output.WriteLine();
            Output.Print(drill, type, Output.Table, ApplicationColumns, applications.Select(Row), output);
        }

        Section(drill.Started is null ? "Would not follow:" : "Did not follow:",
        [
            .. applications.Where(static one => one.Reason is not null)
                .Select(static one => $"{one.Principal} ({one.ClientId}): {one.Reason}"),
            .. topics.Select(static topic => $"topic {topic.Name}: {topic.Reason}"),
        ]);
        var omitted = (Applications: drill.WatchedApplications - applications.Length, Topics: drill.FailedTopics - topics.Length);
        Section("Not listed:", omitted == (0, 0) ? [] : [$"{omitted.Applications} more application(s), {omitted.Topics} more topic(s)"]);
        Section("Warning:", drill.Warning is null ? [] : [drill.Warning]);
        Section("What this drill cannot show:", drill.Caveats ?? []);

        void Section(string title, string[] lines)
        {
            if (lines.Length > 0)
            {
                output.WriteLine();
                output.WriteLine(title);
                Array.ForEach(lines, line => output.WriteLine($"  {TerminalText.Of(line)}"));
            }
        }
    }

    private static IEnumerable<string> Summary(DrillResource drill)
    {
        if (drill.Started is null)
        {
            yield return $"A drill of tenant {drill.Tenant} would move {drill.MovedTopics} topic(s) from {drill.Lose} to {drill.To}, and "
                + $"watch {drill.WatchedApplications} application(s). Nothing was changed.";
            yield break;
        }

        yield return $"Drill {drill.Number} of tenant {drill.Tenant}, from {drill.Lose} to {drill.To}: {drill.State}";
        yield return $"Started:       {drill.Started:u} by {drill.StartedBy}";
        yield return $"Held:          {Seconds(drill.HeldMs)}{(drill.EndReason is null ? "" : $" ({drill.EndReason})")}";
        if (drill.Ended is null)
        {
            yield return $"Now:           {Step(drill)}";
            yield break;
        }

        var unproven = drill.WatchedApplications - drill.FollowedApplications - drill.FailedApplications;
        yield return $"Applications:  {drill.FollowedApplications} followed, {drill.FailedApplications} did not, {unproven} not tested; "
            + $"longest pause: {Seconds(drill.LongestPauseMs)}";
        yield return $"Topics:        {drill.MovedTopics} moved, {drill.FailedTopics} did not follow; "
            + $"longest move: {Seconds(drill.LongestMoveMs)}";
    }

    private static string[] Row(DrillApplicationResource one) =>
        [one.Principal, one.ClientId, one.Library, one.Region, .. Cells(one.Away), .. Cells(one.Back)];

    private static string[] Cells(DrillWayResource? way) =>
        [way?.State ?? "-", Seconds(new[] { way?.WritePauseMs, way?.ReadPauseMs }.Max())];

    private static string Seconds(long? ms) => ms is null ? "-" : string.Create(CultureInfo.InvariantCulture, $"{ms / 1000.0:0.0} s");
}

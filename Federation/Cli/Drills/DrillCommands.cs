using System.CommandLine;
using Federation.Cli.Records;
using Federation.Cli.Tenants;
using Protocol.Contracts.Control;

namespace Federation.Cli.Drills;

/// <summary>`fed drill`, with `list`, `show` and `end`. The control nodes do the work, so ending a command ends no drill.</summary>
internal static class DrillCommands
{
    // A control node that is replaced answers again within this many requests.
    private const int MaxFailedPolls = 120;

    // About five minutes, in which a drill makes several attempts to return.
    private const int MaxStuckPolls = 600;

    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(500);
    private static readonly Option<string?> Tenant = new("--tenant") { Description = "The tenant" };
    private static readonly Option<bool> NoWait = new("--no-wait") { Description = "Do not wait for the drill's end and its result" };

    public static Command Build()
    {
        var lose = new Option<string?>("--lose") { Description = "The region to leave", CustomParser = RegionNames.Read };
        var to = new Option<string?>("--to")
        {
            Description = "The region to go to (default: the standby, or the one with most mirrors)", CustomParser = RegionNames.Read,
        };
        var duration = TenantMoveCommands.Time("--duration", "How long to stay there (default: 1m)");
        var dryRun = new Option<bool>("--dry-run") { Description = "Only say what would move, and what would not follow" };
        return new Command("drill", "Moves a tenant's clients and homes out of a region and back, and reports what has followed")
        {
            Tenant, lose, to, duration, dryRun, NoWait, BuildList(), BuildShow(), BuildEnd(),
        }.Does(async (client, parsed, format, cancel) =>
        {
            var body = new DrillBody
            {
                Lose = parsed.GetValue(lose) ?? throw new CliException("name the region to leave with --lose", ExitCode.Usage),
                To = parsed.GetValue(to), DurationMs = parsed.GetValue(duration), DryRun = parsed.GetValue(dryRun),
            };
            var (drill, _) = await client.SendAsync(DrillCalls.Begin(TenantOf(parsed), body), cancel).ConfigureAwait(false);
            if (body.DryRun)
            {
                DrillText.Print(drill, parsed);
                return drill.FailedApplications + drill.FailedTopics == 0 ? ExitCode.Ok : ExitCode.Unhealthy;
            }

            Say(parsed, $"drill {drill.Number} has begun, and returns by itself, also if this command ends. "
                + $"`fed drill end --tenant {drill.Tenant}` returns early");
            return await FollowAsync(client, parsed, drill, cancel).ConfigureAwait(false) is { Ended: not null, State: not "passed" }
                ? ExitCode.Unhealthy : ExitCode.Ok;
        });
    }

    private static Command BuildList() => new Command("list", "The running drills and the kept reports") { Tenant }
        .Does(async (client, parsed, format, cancel) =>
        {
            var type = DrillJson.Default.DrillList;
            var (list, _) = await client.SendAsync(DrillCalls.List(parsed.GetValue(Tenant)), cancel).ConfigureAwait(false);
            var output = parsed.InvocationConfiguration.Output;
            Output.Print(list, type, format, DrillText.Columns, list.Drills.Select(DrillText.Row), output, keepsTenant: true);
            Output.SayIfEmpty(parsed, list.Drills, "No drill has run. `fed drill --tenant NAME --lose REGION` begins one.");
            return ExitCode.Ok;
        });

    private static Command BuildShow()
    {
        var number = new Argument<string?>("number") { Description = "The drill (default: the last)", Arity = ArgumentArity.ZeroOrOne };
        return new Command("show", "The report of a drill") { number, Tenant }.Does(async (client, parsed, format, cancel) =>
        {
            DrillText.Print(await ReadAsync(client, parsed, parsed.GetValue(number) ?? "last", cancel).ConfigureAwait(false), parsed);
            return ExitCode.Ok;
        });
    }

    private static Command BuildEnd()
    {
        var stay = new Option<bool>("--stay") { Description = "Leave the clients and homes where they are, for example after a real loss" };
        return new Command("end", "Lets a running drill return now") { Tenant, stay, NoWait }.Does(async (client, parsed, format, cancel) =>
        {
            if (parsed.Tokens.Any(static token => token.Value == "--dry-run"))
            {
                throw new CliException("`fed drill end` has no --dry-run", ExitCode.Usage);
            }

            var (drill, _) = await client.SendAsync(DrillCalls.End(TenantOf(parsed), parsed.GetValue(stay)), cancel).ConfigureAwait(false);
            await FollowAsync(client, parsed, drill, cancel).ConfigureAwait(false);
            return ExitCode.Ok;
        });
    }

    private static string TenantOf(ParseResult parsed) =>
        parsed.GetValue(Tenant) ?? throw new CliException("name the tenant with --tenant", ExitCode.Usage);

    private static async Task<DrillResource> ReadAsync(ControlClient client, ParseResult parsed, string number, CancellationToken cancel) =>
        (await client.SendAsync(DrillCalls.Describe(TenantOf(parsed), number), cancel).ConfigureAwait(false)).Value;

    /// <summary>Shows the progress until the drill has ended, and then its report.</summary>
    private static async Task<DrillResource> FollowAsync(
        ControlClient client, ParseResult parsed, DrillResource drill, CancellationToken cancel)
    {
        var (said, failed, stuck) = ("", 0, 0);
        while (drill.Ended is null && !parsed.GetValue(NoWait))
        {
            if (DrillText.Step(drill) is var step && step != said)
            {
                Say(parsed, said = step);
            }

            if (drill.Problem is not null && ++stuck > MaxStuckPolls)
            {
                throw new CliException($"the drill keeps trying; see `fed drill show --tenant {drill.Tenant}`", ExitCode.Unhealthy);
            }

            await Task.Delay(Poll, cancel).ConfigureAwait(false);
            try
            {
                (drill, failed) = (await ReadAsync(client, parsed, $"{drill.Number}", cancel).ConfigureAwait(false), 0);
            }
            catch (CliException e) when (e.ExitCode == ExitCode.Unreachable && ++failed < MaxFailedPolls)
            {
                // The next leader continues the drill.
            }
        }

        DrillText.Print(drill, parsed);
        return drill;
    }

    private static void Say(ParseResult parsed, string text) => parsed.InvocationConfiguration.Error.WriteLine(TerminalText.Of(text));
}

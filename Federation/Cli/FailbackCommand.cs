using System.CommandLine;
using Federation.Cli.Clients;
using Protocol.Contracts.Control;

namespace Federation.Cli;

/// <summary>`fed failback`: undoes the drains and failovers of a region. The ledger has all its state, so it can be repeated.</summary>
internal sealed class FailbackCommand(ControlClient client, MoveBody move, ParseResult parsed, string format)
{
    private const long DefaultWaitMs = 30 * 60_000;
    private const int PollsPerReport = 5;
    private static readonly TimeSpan Poll = TimeSpan.FromSeconds(2);

    public static Command Build()
    {
        var region = new Option<string>("--region")
        {
            Description = "The region that is back", Required = true, CustomParser = RegionNames.Read,
        };
        var tenant = new Option<string?>("--tenant")
        {
            Description = "Only this tenant's topics and clients (default: all tenants, also with a default tenant)",
        };
        var wait = Tenants.TenantMoveCommands.Time("--wait", "How long to wait for the region's mirrors to catch up (default: 30m)");
        var dryRun = new Option<bool>("--dry-run") { Description = "Only show what would return, and which mirrors are behind" };
        return new Command("failback", "Returns the homes and applications that a failover or a drain has taken from a region")
            { region, tenant, wait, dryRun }.WithMoveOptions()
            .Does((client, parsed, format, cancel) =>
            {
                var move = new MoveBody { To = parsed.GetValue(region), Tenant = parsed.GetValue(tenant), Back = true }.With(parsed);
                var timeout = TimeSpan.FromMilliseconds(move.AcceptWait == true ? 0 : parsed.GetValue(wait) ?? DefaultWaitMs);
                return new FailbackCommand(client, move, parsed, format).RunAsync(parsed.GetValue(dryRun), timeout, cancel);
            });
    }

    private async Task<int> RunAsync(bool isDryRun, TimeSpan timeout, CancellationToken cancel)
    {
        var (plan, code) = (await PlanAsync(cancel).ConfigureAwait(false), ExitCode.Ok);
        var (rules, _) = await client.SendAsync(ClientCalls.Rules(move.Tenant), cancel).ConfigureAwait(false);
        var hasClients = rules.Rules.Any(rule => rule.Kind == "switch" && rule.From == move.To);
        if (plan.Moves is [] && !hasClients)
        {
            Say($"Nothing is away from {move.To}. If a drain has moved homes during an upgrade, use `fed topic move`.");
        }

        if (isDryRun || plan.Moves is [])
        {
            MoveCommands.Print(plan, format);
        }
        else
        {
            await AwaitMirrorsAsync(plan, timeout, cancel).ConfigureAwait(false);
            code = await MoveCommands.MoveAsync(client, move, format, cancel).ConfigureAwait(false);
        }

        if (hasClients && code == ExitCode.Ok)
        {
            var back = new ClientRuleBody("back") { From = move.To, Tenant = move.Tenant, DryRun = isDryRun };
            var run = new SwitchRun(client, back, parsed, format: null) { CallOf = ClientCalls.Failback };
            code = await run.RunAsync(cancel).ConfigureAwait(false);
        }
        else if (hasClients)
        {
            Say($"The applications return when all homes have. `fed clients switch --back --from {move.To}` returns them now.");
        }

        await NameForksAsync(cancel).ConfigureAwait(false);
        return code;
    }

    private async Task<MoveList> PlanAsync(CancellationToken cancel) =>
        (await client.SendAsync(MoveCalls.Begin(move with { DryRun = true }), cancel).ConfigureAwait(false)).Value;

    /// <summary>Ends when each mirror has caught up once: under load, they may never all follow at the same moment.</summary>
    private async Task AwaitMirrorsAsync(MoveList plan, TimeSpan timeout, CancellationToken cancel)
    {
        var (start, behind) = (TimeProvider.System.GetTimestamp(), plan.Moves.Where(static one => one.State == "waiting").ToList());
        for (var polls = 0; behind is [var first, ..] && TimeProvider.System.GetElapsedTime(start) < timeout; polls++)
        {
            if (polls % PollsPerReport == 0)
            {
                Say($"Waiting for {behind.Count} of {plan.Moves.Length} topics, first {first.Tenant}.{first.Topic}: {first.Reason}");
            }

            await Task.Delay(Poll, cancel).ConfigureAwait(false);
            var waiting = (await PlanAsync(cancel).ConfigureAwait(false)).Moves.Where(static one => one.State == "waiting");
            behind = [.. waiting.IntersectBy(behind.Select(static one => (one.Tenant, one.Topic)), static one => (one.Tenant, one.Topic))];
        }
    }

    private async Task NameForksAsync(CancellationToken cancel)
    {
        var (moves, _) = await client.SendAsync(MoveCalls.List(move.Tenant, evidence: true), cancel).ConfigureAwait(false);
        foreach (var fork in (moves.Forks ?? []).Where(fork => fork.Region == move.To && fork.State == "kept"))
        {
            Say($"{fork.Tenant}.{fork.Topic} lacks {fork.Records} records, which wait in the fork {fork.Fork}. "
                + "`fed status` says how to settle it.");
        }
    }

    private void Say(string text) => parsed.InvocationConfiguration.Error.WriteLine(text);
}

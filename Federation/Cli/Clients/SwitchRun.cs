using System.CommandLine;
using Protocol.Contracts.Control;

namespace Federation.Cli.Clients;

/// <summary>One change of the rules for clients. It names what would not follow before it changes anything.</summary>
/// <param name="format">Null if the command prints something else, so that the result goes to standard error.</param>
internal sealed class SwitchRun(ControlClient client, ClientRuleBody body, ParseResult parsed, string? format)
{
    private const int MaxNotes = 30;

    private readonly HashSet<string> _said = [];

    /// <summary>Makes the call for a body.</summary>
    public Func<ClientRuleBody, ControlCall<SwitchList>> CallOf { get; init; } = ClientCalls.SetRule;

    private TextWriter Error => parsed.InvocationConfiguration.Error;

    /// <summary>Moves the homes out of a region, and then the clients that would work elsewhere.</summary>
    public static async Task<int> AfterHomesAsync(
        ControlClient client, MoveBody move, ParseResult parsed, string format, CancellationToken cancel)
    {
        var (run, code) = (new SwitchRun(client, ClientCalls.SwitchOf(move), parsed, format: null), ExitCode.Ok);
        CliException? noHome = null;
        try
        {
            code = await MoveCommands.MoveAsync(client, move, format, cancel).ConfigureAwait(false);
        }
        catch (CliException e) when (e.ExitCode == ExitCode.NotFound)
        {
            // After an automatic failover, the region has no homes, but may still have clients.
            noHome = e;
        }

        var list = await run.SendAsync(ClientCalls.Follow(move), cancel).ConfigureAwait(false);
        var switched = list.Switches is [] ? ExitCode.Ok : run.Print(list);
        if (noHome is not null)
        {
            run.Say(Array.TrueForAll(list.Switches, static one => one.State == "stays") ? throw noHome : noHome.Message);
        }

        var only = move.Tenant is null ? "" : $" --tenant {move.Tenant}";
        run.Say($"`fed failback --region {move.From}{only}` brings the homes and the applications back.");
        return code == ExitCode.Ok ? switched : code;
    }

    /// <summary>Moves the homes out of a region, and then all its clients.</summary>
    public static async Task<int> WithHomesAsync(
        ControlClient client, MoveBody move, ParseResult parsed, string format, CancellationToken cancel)
    {
        var body = ClientCalls.SwitchOf(move) with { Force = move.Failover };
        var run = new SwitchRun(client, body, parsed, format: null);
        if (!move.Failover)
        {
            await run.SendAsync(body with { DryRun = true }, cancel).ConfigureAwait(false);
        }

        var code = ExitCode.Ok;
        try
        {
            code = await MoveCommands.MoveAsync(client, move, format, cancel).ConfigureAwait(false);
        }
        catch (CliException e) when (e.ExitCode == ExitCode.NotFound)
        {
            // A region can have clients without having homes.
            run.Say(e.Message);
        }

        var switched = run.Print(await run.SendAsync(body, cancel).ConfigureAwait(false));
        return code == ExitCode.Ok ? switched : code;
    }

    /// <summary>Warns before a mirror is removed from a region to which rules send the tenant's clients.</summary>
    public static async Task WarnOfRulesAsync(ControlClient client, string? tenant, string region, TextWriter to, CancellationToken cancel)
    {
        var list = await client.TryGetAsync(ClientCalls.Rules(tenant), cancel).ConfigureAwait(false);
        var rules = list?.Rules.Where(static rule => rule.Kind != "retired");
        if (rules?.FirstOrDefault(rule => rule.Tenant == (tenant ?? "demo") && rule.To == region) is { } found)
        {
            to.WriteLine($"fed: a {found.Kind} sends clients of {found.Tenant} to {region}. They cannot use a topic that it does not have");
        }
    }

    public async Task<int> RunAsync(CancellationToken cancel)
    {
        var plan = await SendAsync(body with { DryRun = true }, cancel).ConfigureAwait(false);
        var isOver = body.DryRun || Array.TrueForAll(plan.Switches, static one => one.State == "refused");
        if (!isOver && Array.Exists(plan.Switches, static one => one.Clients.Length > 0))
        {
            Say("Groups commit and leave first. The switch continues if you interrupt this command.");
        }

        return Print(isOver ? plan : await SendAsync(body, cancel).ConfigureAwait(false));
    }

    private static string StateOf(SwitchResource change, SwitchedClient one) => (change.State, one) switch
    {
        (_, { Obstacles: [_, ..] }) => "cannot follow",
        ("refused", _) => "stays",
        ("done", { HasArrived: true }) => "followed",
        ("done", _) => "not seen there yet",
        _ => "would follow",
    };

    private Task<SwitchList> SendAsync(ClientRuleBody sent, CancellationToken cancel) => SendAsync(CallOf(sent), cancel);

    private async Task<SwitchList> SendAsync(ControlCall<SwitchList> call, CancellationToken cancel)
    {
        var (list, _) = await client.SendAsync(call, cancel).ConfigureAwait(false);
        foreach (var change in list.Switches)
        {
            var obstacles = change.Clients
                .SelectMany(static one => one.Obstacles.Select(why => $"{one.Principal} would not follow: {why}"));
            List<string> notes = [.. obstacles.Distinct(), .. change.Notes.Except(change.Clients.SelectMany(one => one.Obstacles))];
            notes.Take(MaxNotes).ToList().ForEach(note => Say($"{change.Tenant}: {note}"));
            if (notes.Count > MaxNotes)
            {
                Say($"{change.Tenant}: and {notes.Count - MaxNotes} more, which `-o json` shows");
            }
        }

        return list;
    }

    private int Print(SwitchList list)
    {
        var rows = list.Switches.SelectMany(static change => change.Clients.Select(
            one => new[] { change.Tenant, one.Principal, one.ClientId, one.From, one.To, StateOf(change, one) })).ToList();
        if (rows.Count > 0 || format == Output.Json)
        {
            Output.Print(
                list, SwitchJson.Default.SwitchList, format ?? Output.Table, ["TENANT", "PRINCIPAL", "CLIENT", "FROM", "TO", "STATE"], rows,
                format is null ? Error : parsed.InvocationConfiguration.Output);
        }

        Output.SayIfEmpty(parsed, list.Switches, body.Action != "back" ? $"No clients go from {body.From}."
            : $"No clients go back to {body.From}. To end a switch that was made without --from, use --back with --tenant alone.");
        foreach (var (tenant, state, reason, _, _) in list.Switches)
        {
            Say(state switch
            {
                "refused" => $"fed: the clients of {tenant} stay where they are: {reason}",
                "stays" => $"the clients of {tenant} stay where they are: {reason}",
                "planned" => $"{tenant}: this would work. Nothing was changed",
                "running" => $"{tenant}: the switch continues; `fed clients rules --tenant {tenant}` shows its result",
                _ => $"{tenant}: done; `fed clients rules --tenant {tenant}` shows what applies now",
            });
        }

        if (list.Switches.Any(static change => change.State == "done" && change.Clients.Any(static one => !one.HasArrived)))
        {
            Say("An idle client needs an old gateway until it has asked for metadata, which most do every five minutes.");
        }

        bool Has(string state) => Array.Exists(list.Switches, one => one.State == state);
        var unfinished = Has("running") ? ExitCode.Partial : ExitCode.Ok;
        return Has("refused") ? ExitCode.Conflict : unfinished;
    }

    private void Say(string text)
    {
        if (_said.Add(text))
        {
            Error.WriteLine(text);
        }
    }
}

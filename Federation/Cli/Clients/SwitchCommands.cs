using System.CommandLine;
using Protocol.Contracts.Control;

namespace Federation.Cli.Clients;

/// <summary>`fed clients switch`, `standby`, `follow` and `rules`: which region serves a tenant's clients.</summary>
internal static class SwitchCommands
{
    private static readonly Option<string?> Tenant = new("--tenant") { Description = "The tenant whose clients are meant" };
    private static readonly Option<string?> Principal = new("--principal") { Description = "Only the application with this principal" };
    private static readonly Option<bool> DryRun = new("--dry-run") { Description = "Only show what would happen" };

    public static Command BuildSwitch()
    {
        var to = Region("--to", "The region that serves the clients from now on");
        var from = Region("--from", "Only the clients of this region. Without --tenant, those of all tenants");
        var back = new Option<bool>("--back") { Description = "End the switch, and send the clients to where they were" };
        var except = new Option<string[]>("--except") { Description = "A principal that stays where it is. Repeat it for several" };
        var force = new Option<bool>("--force") { Description = "Also send applications that would not work in the new region" };
        var skip = new Option<bool>("--skip-unreachable")
        {
            Description = "Take the clients of a region that does not answer. Its groups continue at the last commits that have arrived",
        };
        var wait = Tenants.TenantMoveCommands.Time("--commit-wait", "How long consumers may take to commit and leave (default: 10s)");
        return new Command("switch", "Sends running applications to another region, without a restart")
            { Tenant, to, back, Principal, from, except, wait, force, skip, DryRun }
            .Does((client, parsed, format, cancel) =>
            {
                var body = BodyOf(parsed.GetValue(back) ? "back" : "switch", parsed) with
                {
                    From = parsed.GetValue(from),
                    To = parsed.GetValue(to),
                    Except = parsed.GetValue(except) is [_, ..] staying ? staying : null,
                    Force = parsed.GetValue(force),
                    SkipUnreachable = parsed.GetValue(skip),
                    CommitWaitMs = parsed.GetValue(wait),
                };
                return new SwitchRun(client, body, parsed, format).RunAsync(cancel);
            });
    }

    public static Command BuildStandby()
    {
        var standby = new Argument<string>("standby")
        {
            Description = "The region in which the clients continue. none removes the standby", CustomParser = RegionNames.Read,
        };
        var region = Region("--region", "The region that serves them until then (default: the one to which they are connected)");
        var force = new Option<bool>("--force") { Description = "Accept that clients in the standby region are sent to the other one" };
        return new Command("standby", "Lets applications learn another region's gateways, and continue there after a failover")
            { standby, Tenant, Principal, region, force, DryRun }
            .Does((client, parsed, format, cancel) =>
            {
                var body = BodyOf("standby", parsed) with
                {
                    From = parsed.GetValue(region),
                    To = parsed.GetValue(standby) is not "none" and var named ? named : null,
                    Force = parsed.GetValue(force),
                };
                return new SwitchRun(client, body, parsed, format).RunAsync(cancel);
            });
    }

    public static Command BuildFollow()
    {
        var mode = new Argument<string>("mode") { Description = "on or off" }.OneOf("on", "off");
        return new Command("follow", "Lets gateways that have lost their cluster send clients to the new home's region after a failover")
            { mode, Tenant }
            .Does((client, parsed, format, cancel) =>
            {
                var body = new ClientRuleBody(parsed.GetValue(mode) == "on" ? "follow" : "stay") { Tenant = parsed.GetValue(Tenant) };
                return new SwitchRun(client, body, parsed, format).RunAsync(cancel);
            });
    }

    public static Command BuildRules() => new Command("rules", "The switches and standbys of tenants") { Tenant }
        .Does(async (client, parsed, format, cancel) =>
        {
            var (list, code) = await client.SendAsync(ClientCalls.Rules(parsed.GetValue(Tenant)), cancel).ConfigureAwait(false);
            Output.Print(
                list, SwitchJson.Default.ClientRuleList, format, ["TENANT", "RULE", "PRINCIPAL", "FROM", "TO"], list.Rules.Select(RowOf),
                parsed.InvocationConfiguration.Output, keepsTenant: true);
            Output.SayIfEmpty(parsed, list.Rules, "Each region serves the clients that connect to it.");
            Array.ForEach(list.Notes, parsed.InvocationConfiguration.Error.WriteLine);
            return code;
        });

    private static string[] RowOf(ClientRuleResource rule)
    {
        var all = rule.Except is [] ? "all" : $"all but {string.Join(", ", rule.Except)}";
        return [rule.Tenant, rule.Kind, rule.Principal ?? all, rule.From ?? "all", rule.To ?? "the new home"];
    }

    private static Option<string?> Region(string name, string text) => new(name) { Description = text, CustomParser = RegionNames.Read };

    private static ClientRuleBody BodyOf(string action, ParseResult parsed) =>
        new(action) { Tenant = parsed.GetValue(Tenant), Principal = parsed.GetValue(Principal), DryRun = parsed.GetValue(DryRun) };
}

using System.CommandLine;
using Federation.Cli.Tenants;
using Protocol.Contracts.Control;

namespace Federation.Cli;

/// <summary>The commands that take a topic or a tenant out of a region, or a region out of the federation, and those that add a region again.</summary>
internal static class RemovalCommands
{
    /// <summary>`fed mirror remove`.</summary>
    public static Command BuildMirror() => OfTopic(
        new("remove", "Removes a topic's mirror in a region. The region deletes its replica when it has found all its records in the home")
        {
            NoWayBack.Option,
        },
        static (parsed, topic, region, tenant) => RemovalCalls.Mirror(topic, region, tenant, parsed.GetValue(NoWayBack.Option)),
        "the mirror there");

    /// <summary>`fed topic remove-region`.</summary>
    public static Command BuildWriter() => OfTopic(
        new("remove-region", "Ends a region's writes to an active-active topic: its clients then use the topic of another region. "
            + "Deletes no record"),
        static (_, topic, region, tenant) => RemovalCalls.Writer(topic, region, tenant),
        deleted: null);

    /// <summary>`fed tenant remove-region`.</summary>
    public static Command BuildTenantRegion()
    {
        var (tenant, region) = (new Argument<string>("name") { Description = "The tenant" }, RegionOption());
        var loss = new Option<bool>("--accept-loss") { Description = "Continue if the region does not answer, although clients may have created topics there" };
        return Removes(
            new("remove-region", "Refuses a tenant's clients in a region, and removes its mirrors there") { tenant, region, loss },
            parsed => RemovalCalls.TenantRegion(parsed.GetValue(tenant)!, parsed.GetValue(region)!, parsed.GetValue(loss)),
            "the tenant's mirrors there");
    }

    /// <summary>`fed tenant add-region`.</summary>
    public static Command BuildAddTenantRegion()
    {
        var (tenant, region) = (new Argument<string>("name") { Description = "The tenant" }, RegionOption());
        return new Command("add-region", "Lets a tenant's clients connect in another region") { tenant, region }.Does(async (client, parsed, format, cancel) =>
        {
            var call = TenantCalls.AddRegion(parsed.GetValue(tenant)!, parsed.GetValue(region)!);
            var (changed, code) = await client.SendAsync(call, cancel).ConfigureAwait(false);
            Output.Print(changed, TenantJson.Default.TenantResource, format, ["FIELD", "VALUE"], TenantCommands.Fields(changed));
            Output.Say($"`fed topic alter TOPIC --tenant {changed.Name} --mirror {parsed.GetValue(region)}` gives the region a mirror of a topic");
            return code;
        });
    }

    /// <summary>`fed region remove`.</summary>
    public static Command BuildRegion()
    {
        var region = RegionArgument();
        var loss = new Option<bool>("--accept-loss") { Description = "If the region does not answer, it is lost for good, with the records that only it has" };
        return Removes(
            new("remove", "Removes a region with its mirrors from the federation. Its processes stop, and its control nodes lose their votes") { region, loss },
            parsed => RemovalCalls.Region(parsed.GetValue(region)!, parsed.GetValue(loss)),
            "the region");
    }

    /// <summary>`fed region add`.</summary>
    public static Command BuildAddRegion()
    {
        var region = RegionArgument();
        return new Command("add", "Lets a removed region join again, or undoes a removal that is not finished. A new region needs no command") { region }.Does(async (client, parsed, format, cancel) =>
        {
            var name = parsed.GetValue(region)!;
            var (regions, code) = await client.SendAsync(RegionCalls.Add(name), cancel).ConfigureAwait(false);
            if (format == Output.Json)
            {
                Output.PrintJson(regions, ControlJson.Default.RegionList, parsed.InvocationConfiguration.Output);
            }

            Output.Say(regions.Regions.Any(known => known.Name == name) ? $"{name} belongs to the federation" : $"{name} joins the federation when it starts");
            return code;
        });
    }

    private static Command OfTopic(
        Command command, Func<ParseResult, string, string, string?, ControlCall<RemovalResource>> removal, string? deleted)
    {
        var (topic, region) = (new Argument<string>("topic") { Description = "The topic" }, RegionOption());
        var tenant = new Option<string?>("--tenant") { Description = "The tenant that owns the topic (default: demo)" };
        command.Add(topic);
        command.Add(region);
        command.Add(tenant);
        return Removes(
            command,
            parsed => removal(parsed, parsed.GetValue(topic)!, parsed.GetValue(region)!, parsed.GetValue(tenant)),
            deleted,
            deleted is null ? null : (client, parsed, cancel) => Clients.SwitchRun.WarnOfRulesAsync(
                client, parsed.GetValue(tenant), parsed.GetValue(region)!, parsed.InvocationConfiguration.Error, cancel));
    }

    /// <summary>Sets the action: shows the plan, asks, and removes.</summary>
    /// <param name="deleted">What the question names; null if the command deletes nothing, and does not ask.</param>
    private static Command Removes(
        Command command, Func<ParseResult, ControlCall<RemovalResource>> target, string? deleted,
        Func<ControlClient, ParseResult, CancellationToken, Task>? warn = null)
    {
        var (dryRun, yes) = (new Option<bool>("--dry-run") { Description = "Only show the steps" }, new Option<bool>("--yes") { Description = "Do not ask" });
        command.Add(dryRun);
        if (deleted is not null)
        {
            command.Add(yes);
        }

        return command.Does(async (client, parsed, format, cancel) =>
        {
            await (warn?.Invoke(client, parsed, cancel) ?? Task.CompletedTask).ConfigureAwait(false);
            var call = target(parsed);
            if (parsed.GetValue(dryRun) || (deleted is not null && !parsed.GetValue(yes)))
            {
                var (plan, _) = await client.SendAsync(RemovalCalls.PlanOf(call), cancel).ConfigureAwait(false);
                var isLast = parsed.GetValue(dryRun) || plan.Steps.Length == 0;
                Print(plan, isLast ? format : Output.Table, isLast ? Console.Out : Console.Error);
                if (isLast || !TopicCommands.IsSure(plan.Region, "remove", deleted!))
                {
                    return isLast ? ExitCode.Ok : ExitCode.Error;
                }
            }

            var (removal, code) = await client.SendAsync(call, cancel).ConfigureAwait(false);
            Print(removal, format, Console.Out);
            var isOfRegion = removal.Steps.Any(static step => step.Action == "remove region");
            if (removal.Unfinished is { } why)
            {
                Output.Say($"the removal is not finished: {why}");
                Output.Say($"Run the command again to continue{(isOfRegion ? $", or undo it with `fed region add {removal.Region}`" : "")}");
            }
            else if (isOfRegion)
            {
                Output.Say($"{removal.Region} is removed. If it is among the `control-nodes`, put another region or a witness in its place in all configurations");
            }

            return code;
        });
    }

    private static void Print(RemovalResource removal, string format, TextWriter to)
    {
        Output.Print(removal, RemovalJson.Default.RemovalResource, format, ["STEP", "TENANT", "TOPIC", "STATE"],
            removal.Steps.Select(static step => new[] { step.Action, step.Tenant ?? "-", step.Topic ?? "-", step.State }), to);
        Array.ForEach(removal.Warnings ?? [], static warning => Output.Say($"fed: warning: {warning}"));
        if (removal is { Steps: [], Unfinished: null })
        {
            Output.Say($"nothing is left to remove in {removal.Region}");
        }
    }

    private static Option<string> RegionOption() => new("--region") { Description = "The region", Required = true, CustomParser = RegionNames.Read };

    private static Argument<string> RegionArgument() => new("region") { Description = "The region", CustomParser = RegionNames.Read };
}

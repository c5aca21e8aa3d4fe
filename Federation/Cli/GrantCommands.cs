using System.CommandLine;
using Protocol.Contracts.Control;

namespace Federation.Cli;

/// <summary>The commands of `fed topic` that share a topic with another tenant.</summary>
internal static class GrantCommands
{
    private static readonly string[] Columns = ["OWNER", "TOPIC", "READER", "STATE", "ALIAS", "REGIONS"];
    private static readonly Argument<string> Topic = new("topic") { Description = "The topic" };
    private static readonly Option<string?> Owner = new("--tenant") { Description = "The tenant that owns the topic (default: demo)" };
    private static readonly Option<string> Reader = new("--tenant") { Description = "The tenant that reads the topic", Required = true };

    public static Command[] Build() => [Grant(), Attach(), Detach(), Revoke(), List()];

    /// <summary>Tells the user who would lose a topic.</summary>
    public static async Task NameReadersAsync(ControlClient client, string? owner, string topic, CancellationToken cancel)
    {
        var list = await client.TryGetAsync(GrantCalls.List(owner, topic), cancel).ConfigureAwait(false);
        foreach (var grant in (list?.Grants ?? []).Where(static grant => grant.Alias is not null))
        {
            Output.Say($"Tenant {grant.Reader} reads {grant.Owner}/{grant.Topic}.");
        }
    }

    private static Command Grant()
    {
        var to = new Option<string>("--to") { Description = "The tenant that may read the topic", Required = true };
        return new Command("grant", "Offers a topic to another tenant, which can then attach and read it")
        {
            Topic, Owner, to, TopicCommands.Region,
        }.Changes(
            parsed => GrantCalls.Grant(
                parsed.GetValue(Topic)!, parsed.GetValue(Owner), parsed.GetValue(to)!, parsed.GetValue(TopicCommands.Region)),
            static grant => grant.Alias is not null ? [] :
            [
                $"An admin of {grant.Reader} accepts it with "
                + $"`fed topic attach {grant.Owner}/{grant.Topic} --tenant {grant.Reader} --as {grant.Owner}-{grant.Topic}`",
            ]);
    }

    private static Command Attach()
    {
        var source = new Argument<string>("OWNER/TOPIC") { Description = "A topic that `fed topic grants` shows as offered" };
        var alias = new Option<string>("--as") { Description = "The name that the tenant's applications use", Required = true };
        var usesContext = new Option<bool>("--uses-context")
        {
            Description = "Confirms that the topic's deserializers use the registry address that ends with /contexts/ALIAS. "
                + "Needed if schema ids collide",
        };
        const string Description = "Lets a tenant's applications read a topic that another tenant has offered";
        return new Command("attach", Description) { source, Reader, alias, usesContext }
            .Changes(
                parsed => parsed.GetValue(source)!.Split('/') is [[_, ..] owner, [_, ..] topic]
                    ? GrantCalls.Attach(
                        parsed.GetValue(Reader)!,
                        new(owner, topic, parsed.GetValue(alias)) { UsesContext = parsed.GetValue(usesContext) ? true : null })
                    : throw new CliException("write the topic with its owner, as shop/orders", ExitCode.Usage),
                static grant => grant.Instructions()
                    .Concat((grant.Registries ?? []).Select(static one => $"  in {one.Key}: schema.registry.url={one.Value}")));
    }

    private static Command Detach()
    {
        var alias = new Argument<string>("alias") { Description = "The tenant's name for the topic" };
        return new Command("detach", "Removes a shared topic from the tenant that reads it. The offer stays") { alias, Reader }
            .Changes(parsed => GrantCalls.Detach(parsed.GetValue(Reader)!, parsed.GetValue(alias)!));
    }

    private static Command Revoke()
    {
        var from = new Option<string>("--from") { Description = "The tenant that may no longer read the topic", Required = true };
        return new Command("revoke", "Ends another tenant's access to a topic, also on open connections") { Topic, Owner, from }
            .Changes(parsed => GrantCalls.Revoke(parsed.GetValue(Topic)!, parsed.GetValue(Owner), parsed.GetValue(from)!));
    }

    private static Command List()
    {
        var tenant = new Option<string?>("--tenant") { Description = "Only grants from and to this tenant" };
        var topic = new Option<string?>("--topic") { Description = "Only grants of this topic or alias" };
        return new Command("grants", "The topics that tenants offer to each other, with their readers' lag") { tenant, topic }
            .Does(async (client, parsed, format, cancel) =>
            {
                var call = GrantCalls.List(parsed.GetValue(tenant), parsed.GetValue(topic), lag: true);
                var (list, code) = await client.SendAsync(call, cancel).ConfigureAwait(false);
                Output.Print(
                    list, GrantJson.Default.GrantList, format, [.. Columns, "GROUPS", "LAG", "LAG SECONDS"],
                    list.Grants.Select(static grant => (string[])[.. RowOf(grant), .. CellsOf(grant.Lag)]),
                    parsed.InvocationConfiguration.Output);
                Output.SayIfEmpty(parsed, list.Grants, "There are no grants. `fed topic grant TOPIC --to TENANT` offers a topic.");
                foreach (var grant in list.Grants.Where(static grant => grant.Lag is { IsComplete: false }))
                {
                    client.Warnings.Enqueue($"some groups of {grant.Reader} cannot be read now, so its lag may be higher");
                }

                return code;
            });
    }

    /// <param name="advice">The lines that follow the table.</param>
    private static Command Changes(
        this Command command, Func<ParseResult, ControlCall<GrantResource>> call,
        Func<GrantResource, IEnumerable<string>>? advice = null) =>
        command.Does(async (client, parsed, format, cancel) =>
        {
            var (grant, code) = await client.SendAsync(call(parsed), cancel).ConfigureAwait(false);
            Output.Print(grant, GrantJson.Default.GrantResource, format, Columns, [RowOf(grant)], parsed.InvocationConfiguration.Output);
            advice?.Invoke(grant).ToList().ForEach(parsed.InvocationConfiguration.Error.WriteLine);
            Array.ForEach(grant.Warnings ?? [], client.Warnings.Enqueue);
            return code;
        });

    private static string[] RowOf(GrantResource grant) =>
        [grant.Owner, grant.Topic, grant.Reader, grant.State, grant.Alias ?? "-", string.Join(',', grant.Regions.DefaultIfEmpty("-"))];

    private static string[] CellsOf(ReaderLag? lag) => lag switch
    {
        null => ["-", "-", "-"],
        { Groups: 0, IsComplete: true } => ["0", "-", "-"],
        { Records: null } => [$"{lag.Groups}", "?", "?"],
        _ => [$"{lag.Groups}", $"{lag.Records}", $"{lag.Seconds:0}"],
    };
}

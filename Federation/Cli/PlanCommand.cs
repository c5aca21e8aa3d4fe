using System.CommandLine;
using Federation.Cli.Clients;
using Federation.Cli.Records;
using Protocol.Contracts.Control;

namespace Federation.Cli;

/// <summary>`fed failover plan`: what a failover would do now.</summary>
internal static class PlanCommand
{
    private static readonly string[] Columns = ["TENANT", "TOPIC", "TO", "MISSING", "OLDEST"];

    public static Command Build()
    {
        var region = new Option<string>("--region") { Description = "The region that might be lost", Required = true, CustomParser = RegionNames.Read };
        var cluster = new Option<string?>("--cluster") { Description = "Only this cluster of the region might be lost (default: all its clusters)", CustomParser = RegionNames.Read };
        var to = new Option<string?>("--to") { Description = "The new home region (default: the region with the most complete mirror)", CustomParser = RegionNames.Read };
        var tenant = new Option<string?>("--tenant") { Description = "Only this tenant's topics and clients (default: all tenants)" };
        const string Description =
            "Shows what a failover would do now: missing records, groups that read records again, clients to restart. Changes nothing.";
        return new Command("plan", Description) { region, cluster, to, tenant }
            .Does(async (client, parsed, format, cancel) =>
            {
                var call = MoveCalls.Plan(
                    parsed.GetValue(region), parsed.GetValue(to), parsed.GetValue(cluster), tenant: parsed.GetValue(tenant));
                var (plan, code) = await client.SendAsync(call, cancel).ConfigureAwait(false);
                var output = parsed.InvocationConfiguration.Output;
                Output.Print(plan, MoveJson.Default.FailoverPlan, format, Columns, plan.Topics.Select(Row), output);
                Output.SayIfEmpty(parsed, plan.Topics, $"No topic has its home in {parsed.GetValue(cluster) ?? plan.Region}: a failover would change nothing.");
                Explain(plan);
                return code;
            });
    }

    private static string[] Row(PlannedFailover t) =>
    [
        t.Tenant, t.Topic, t.To ?? "none: no writes", MissingOf(t), t.LagMs < 0 || t.MayLackMore ? "-" : $"{t.LagMs} ms",
    ];

    private static string MissingOf(PlannedFailover topic) => topic switch
    {
        { MayLackMore: true, Records: > 0 } => $"{topic.Records} or more",
        { MayLackMore: false, Records: >= 0 } => $"{topic.Records}",
        { To: null } => "-",
        _ => "unknown",
    };

    private static string Forecast(ApplicationResource one)
    {
        var outcome = one.FollowsLoss switch
        {
            "yes" => "would follow without a restart",
            "cluster" => "would follow if only the cluster is lost",
            "no" => "would not follow",
            _ => "may not follow by itself",
        };
        var reasons = ClientListCommand.ReasonsOf(one);
        return $"Client {one.ClientId} of {one.Principal} in tenant {one.Tenant} {outcome}{(reasons.Length > 0 ? ": " : "")}{reasons}.";
    }

    private static void Explain(FailoverPlan plan)
    {
        foreach (var refusal in plan.Topics.Select(static topic => topic.Refusal).OfType<string>().Distinct())
        {
            Output.Say($"Some topics would not fail over: {refusal}.");
        }

        if (plan.Topics.Count(static topic => topic is { To: null, Refusal: null }) is > 0 and var count)
        {
            Output.Say($"{count} {(count == 1 ? "topic has" : "topics have")} no usable mirror, and would be lost with {plan.Region}. "
                + "`fed topic alter NAME --mirror REGION` adds one.");
        }

        foreach (var group in plan.Groups)
        {
            Output.Say(group.Records < 0
                ? $"Group {group.Group} would start at its auto.offset.reset in some partitions of {group.Tenant}.{group.Topic}: {group.To} does not have its offsets there."
                : $"Group {group.Group} would read {group.Records} records of {group.Tenant}.{group.Topic} again, and those that it has read since its last commit.");
        }

        foreach (var line in (plan.Applications ?? []).Select(Forecast).Distinct())
        {
            Output.Say(TerminalText.Of(line));
        }

        // The lines above are about the same clients, and know more.
        var described = (plan.Applications ?? []).Select(static one => (one.Tenant, one.Library, one.Version)).ToHashSet();
        foreach (var clients in plan.Clients.Where(one => !one.Follow && !described.Contains((one.Tenant, one.Software, one.Version))))
        {
            var software = clients.Software.Length == 0 ? "a library that does not say its name" : $"{clients.Software} {clients.Version}";
            var connections = clients.Connections == 1 ? "1 connection" : $"{clients.Connections} connections";
            Output.Say($"{connections} of tenant {clients.Tenant} with {software}: " + clients.NeedRestart switch
            {
                true => "have to be restarted with another region in bootstrap.servers",
                false => "connect by themselves if bootstrap.servers has another region",
                null => "may have to be restarted with another region in bootstrap.servers",
            });
        }

        foreach (var unknown in plan.Unknown)
        {
            Output.Say($"Not known: {unknown}");
        }
    }
}

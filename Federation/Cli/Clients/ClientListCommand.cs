using System.CommandLine;
using Federation.Cli.Records;
using Protocol.Contracts.Control;

namespace Federation.Cli.Clients;

/// <summary>`fed clients list`: the connected applications, and whether they would continue in another region.</summary>
internal static class ClientListCommand
{
    private const int MaxObstacles = 3;

    private static readonly string[] Columns =
        ["TENANT", "PRINCIPAL", "CLIENT", "LIBRARY", "VERSION", "REGION", "TO", "FOLLOWS SWITCH", "FOLLOWS FAILOVER"];

    private static readonly Option<string?> Tenant = new("--tenant") { Description = "Only this tenant's applications" };

    private static readonly Option<string?> Region = new("--region")
    {
        Description = "Only those that this region serves", CustomParser = RegionNames.Read,
    };

    private static readonly Option<string?> To = new("--to")
    {
        Description = "The region that they would go to (default: their standby, or the one with most of their tenant's topics)",
        CustomParser = RegionNames.Read,
    };

    public static Command Build() =>
        new Command("list", "Lists the connected applications, and whether they would follow a switch and a loss") { Tenant, Region, To }
            .Does(ListAsync);

    /// <summary>The reasons for an application's forecast, on one line.</summary>
    public static string ReasonsOf(ApplicationResource one)
    {
        string[] more = one.Obstacles.Length > MaxObstacles ? [$"{one.Obstacles.Length - MaxObstacles} more in `-o json`"] : [];
        return string.Join("; ", [.. one.Obstacles.Take(MaxObstacles), .. more, .. one.Remarks]);
    }

    private static async Task<int> ListAsync(ControlClient client, ParseResult parsed, string format, CancellationToken cancel)
    {
        var (json, output) = (TrafficJson.Default.ApplicationList, parsed.InvocationConfiguration.Output);
        var call = ClientCalls.List(parsed.GetValue(Tenant), parsed.GetValue(Region), parsed.GetValue(To));
        var (list, _) = await client.SendAsync(call, cancel).ConfigureAwait(false);
        if (format == Output.Table && Output.IsTerminal(output))
        {
            // Sentences do not fit into a terminal's table.
            Output.Print(list, json, format, Columns, list.Applications.Select(Row), output);
            foreach (var same in list.Applications.GroupBy(ReasonsOf).Where(static same => same.Key.Length > 0))
            {
                var names = same.Select(static one => $"{one.Principal} ({one.ClientId})").Distinct();
                output.WriteLine(TerminalText.Of($"{string.Join(", ", names)}: {same.Key}"));
            }
        }
        else
        {
            var rows = list.Applications.Select(static string[] (one) => [.. Row(one), ReasonsOf(one)]);
            Output.Print(list, json, format, [.. Columns, "REASON"], rows, output);
        }

        Output.SayIfEmpty(parsed, list.Applications, "No gateway reports an application that reads, writes or is a member of a group.");
        return TrafficCommands.SayUnknown(parsed, list.Unknown);
    }

    private static string[] Row(ApplicationResource one) => Array.ConvertAll(
        [
            one.Tenant, one.Principal, one.ClientId, one.Library, one.Version, one.Region, one.To, one.FollowsSwitch ? "yes" : "no",
            one.FollowsLoss,
        ],
        static (string? cell) => string.IsNullOrEmpty(cell) ? "-" : cell);
}

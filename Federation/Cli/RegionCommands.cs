using System.CommandLine;
using Protocol.Contracts.Control;

namespace Federation.Cli;

/// <summary>`fed region …`: the regions and their addresses.</summary>
internal static class RegionCommands
{
    public static Command Build()
    {
        var list = new Command("list", "All regions, and where to reach them");
        list.Aliases.Add("get");
        list.Does(async (client, _, format, cancel) =>
        {
            var (regions, code) = await client.SendAsync(RegionCalls.List(), cancel).ConfigureAwait(false);
            Output.Print(regions, ControlJson.Default.RegionList, format,
                ["REGION", "KAFKA", "BROKER", "HTTP", "STATE"],
                regions.Regions.Select(r => new[] { r.Name, r.Kafka, r.Broker, r.Http, r.Ready ? "ready" : "degraded" }));
            return code;
        });
        var region = new Command("region", "Regions") { list, BuildNodes(), BuildForget(), MoveCommands.BuildDrain(), RemovalCommands.BuildRegion(), RemovalCommands.BuildAddRegion() };
        region.Aliases.Add("regions");
        return region;
    }

    private static Command BuildNodes() =>
        new Command("nodes", "The processes of all regions, with the addresses that they have announced").Does(async (client, _, format, cancel) =>
        {
            var (nodes, code) = await client.SendAsync(RegionCalls.Nodes(), cancel).ConfigureAwait(false);
            Output.Print(nodes, ControlJson.Default.NodeList, format,
                ["REGION", "NODE", "ADDRESSES", "ACTIVE"],
                nodes.Nodes.Select(static n => new[] { n.Region, n.Name, AddressesOf(n), string.Join(' ', n.Active ?? []) }));
            return code;
        });

    private static Command BuildForget()
    {
        var region = new Argument<string>("region") { Description = "The region of the process", CustomParser = RegionNames.Read };
        var node = new Argument<string>("node") { Description = "The name of the process, as `fed region nodes` shows it" };
        return new Command("forget", "Removes the addresses of a process that will not run again, so that clients do not get them any more") { region, node }
            .Does(async (client, parsed, format, cancel) =>
            {
                var (where, name) = (parsed.GetValue(region)!, parsed.GetValue(node)!);
                var (left, code) = await client.SendAsync(RegionCalls.ForgetNode(where, name), cancel).ConfigureAwait(false);
                if (format == Output.Json)
                {
                    Output.PrintJson(left, ControlJson.Default.NodeList, parsed.InvocationConfiguration.Output);
                }

                Output.Say($"the addresses of {where}/{name} are removed; if the process still runs, it announces them again");
                return code;
            });
    }

    /// <summary>Without other announced values, such as certificates.</summary>
    private static string AddressesOf(NodeResource node) => string.Join(
        ' ', node.Addresses.Values.Where(static value => value.Contains(':', StringComparison.Ordinal) && !value.Contains('\n', StringComparison.Ordinal)).Distinct());
}

using System.CommandLine;
using Protocol.Contracts.Control;

namespace Federation.Cli;

/// <summary>`fed mirror processes`, `limit` and `limits`: which process mirrors what, and the bandwidth limits between regions.</summary>
internal static class LinkCommands
{
    public static Command BuildProcesses()
    {
        var topic = new Option<string?>("--topic") { Description = "Only this topic, with the numbers of its partitions" };
        var tenant = new Option<string?>("--tenant") { Description = "Only this tenant's topics" };
        var partitions = new Option<bool>("--partitions") { Description = "One line per process and topic, with the numbers of the partitions" };
        return new Command("processes", "The link processes of all regions, and the partitions that each one sends and receives") { topic, tenant, partitions }
            .Does(async (client, parsed, format, cancel) =>
            {
                var (name, whose) = (parsed.GetValue(topic), parsed.GetValue(tenant));
                var isByTopic = parsed.GetValue(partitions) || name is not null;
                var (list, code) = await client.SendAsync(MirrorCalls.Processes(whose, isByTopic, name), cancel).ConfigureAwait(false);
                if (name is not null && list.Processes.All(static process => process.Sends + process.Receives == 0))
                {
                    throw new CliException($"there is no mirrored topic {name}", ExitCode.NotFound);
                }

                Output.Print(
                    list, LinkJson.Default.LinkProcessList, format,
                    isByTopic ? ["REGION", "PROCESS", "DIRECTION", "TENANT", "TOPIC", "PARTITIONS"] : ["REGION", "PROCESS", "STATE", "RECEIVES", "SENDS"],
                    isByTopic
                        ? list.Processes.SelectMany(static p => (p.Topics ?? []).Select(t => new[] { p.Region, p.Name, t.Direction, t.Tenant, t.Topic, string.Join(' ', t.Partitions) }))
                        : list.Processes.Select(static p => new[] { p.Region, p.Name, p.State, $"{p.Receives}", $"{p.Sends}" }));
                return code;
            });
    }

    public static Command BuildLimit()
    {
        var rate = new Argument<string>("RATE") { Description = "For example 50MB/s. none removes the limit" };
        var from = new Option<string>("--from") { Description = "The region that sends", Required = true, CustomParser = RegionNames.Read };
        var to = new Option<string>("--to") { Description = "The region with the mirrors", Required = true, CustomParser = RegionNames.Read };
        return new Command("limit", "Limits what one region sends to the mirrors in another. Tenants share the limit fairly") { rate, from, to }
            .Does(async (client, parsed, format, cancel) =>
            {
                var body = new SetLinkLimitBody(parsed.GetValue(from), parsed.GetValue(to), parsed.GetValue(rate));
                var (limits, code) = await client.SendAsync(MirrorCalls.SetLimit(body), cancel).ConfigureAwait(false);
                Print(limits, parsed, format);
                return code;
            });
    }

    public static Command BuildLimits() => new Command("limits", "The bandwidth limits between regions").Does(async (client, parsed, format, cancel) =>
    {
        var (limits, code) = await client.SendAsync(MirrorCalls.Limits(), cancel).ConfigureAwait(false);
        Print(limits, parsed, format);
        return code;
    });

    private static void Print(LinkLimitList limits, ParseResult parsed, string format)
    {
        Output.Print(limits, LinkJson.Default.LinkLimitList, format, ["FROM", "TO", "LIMIT"], limits.Limits.Select(static limit => new[] { limit.Source, limit.Region, limit.Limit }));
        Output.SayIfEmpty(parsed, limits.Limits, "No link has a limit. `fed mirror limit 50MB/s --from REGION --to REGION` sets one.");
    }
}

using System.CommandLine;
using System.Globalization;
using Federation.Cli.Records;
using Protocol.Contracts.Control;

namespace Federation.Cli;

/// <summary>`fed traffic`, `fed usage` and `fed cluster disks`: what the regions measure.</summary>
internal static class TrafficCommands
{
    private static readonly string[] RateColumns = ["IN/S", "RECORDS/S", "OUT/S", "SIZE", "REMOTE"];

    public static Command BuildTraffic()
    {
        var topic = new Argument<string?>("topic") { Description = "Show this topic's partitions in each region. Write it as NAME or TENANT/NAME", Arity = ArgumentArity.ZeroOrOne };
        var tenant = new Option<string?>("--tenant") { Description = "The tenant (default: all tenants; for one topic, demo)" };
        var limit = new Option<int?>("--limit") { Description = "How many topics to show (default: 20)" };
        return new Command("traffic", "The busiest and the largest topics, with their rates in the last 30 seconds") { topic, tenant, limit }.Does(async (client, parsed, format, cancel) =>
        {
            if (parsed.GetValue(topic) is { } name)
            {
                var (whose, own) = name.Split('/', 2) is [var prefix, var rest] ? (prefix, rest) : (parsed.GetValue(tenant), name);
                return await ShowTopicAsync(client, parsed, own, whose, cancel).ConfigureAwait(false);
            }

            var (list, _) = await client.SendAsync(TrafficCalls.Topics(parsed.GetValue(tenant), parsed.GetValue(limit)), cancel)
                .ConfigureAwait(false);
            Output.Print(
                list, TrafficJson.Default.TopicTrafficList, format, ["TENANT", "TOPIC", .. RateColumns],
                list.Topics.Select(static string[] (one) => [one.Tenant, one.Name, .. Cells(one.Rate, one.SizeBytes, one.RemoteBytes)]), parsed.InvocationConfiguration.Output);
            Output.SayIfEmpty(parsed, list.Topics, $"No topic has been measured.{(list.Unknown is [] ? " A new one appears after a few seconds." : "")}");
            return SayUnknown(parsed, list.Unknown);
        });
    }

    public static Command BuildDisks()
    {
        var cluster = new Option<string?>("--cluster") { Description = "Only this cluster (default: all clusters)", CustomParser = RegionNames.Read };
        return new Command("disks", "The disks of the brokers of all regions, and when they will be full") { cluster }.Does(async (client, parsed, format, cancel) =>
        {
            var (list, _) = await client.SendAsync(ClusterCalls.Brokers(), cancel).ConfigureAwait(false);
            if (parsed.GetValue(cluster) is { } name)
            {
                list = list with { Brokers = Array.FindAll(list.Brokers, broker => (broker.Cluster ?? broker.Region) == name) };
                if (list is { Brokers: [], Unknown: [] })
                {
                    throw new CliException($"there is no cluster '{name}'; `fed cluster list` shows them", ExitCode.NotFound);
                }
            }

            // Scripts for regions with one cluster find the same columns as before.
            var hasClusters = Array.Exists(list.Brokers, static broker => broker.Cluster is not null);
            string[] Place(string region, string of) => hasClusters ? [region, of] : [region];
            Output.Print(
                list, TrafficJson.Default.BrokerList, format, [.. Place("REGION", "CLUSTER"), "BROKER", "STATE", "USED", "FREE", "PARTITIONS", "FULL-IN", "DIRECTORY"],
                list.Brokers.SelectMany(broker => broker.Disks.Select(static string[] (disk) =>
                    [$"{100 * (disk.TotalBytes - disk.FreeBytes) / disk.TotalBytes}%", Bytes(disk.FreeBytes), Bytes(disk.LogBytes), GroupCommands.Roughly(disk.FullInSeconds), TerminalText.Of(disk.Directory)])
                    .DefaultIfEmpty(["?", "?", "?", "?", "?"]).Select(string[] (cells) => [.. Place(broker.Region, broker.Cluster ?? broker.Region), $"{broker.Id}", broker.State, .. cells])),
                parsed.InvocationConfiguration.Output);
            return SayUnknown(parsed, list.Unknown);
        });
    }

    public static Command BuildUsage()
    {
        var month = new Option<string?>("--month") { Description = "The month in UTC, as 2026-12 (default: the present one)" };
        var tenant = new Option<string?>("--tenant") { Description = "Only this tenant (default: all tenants)" };
        var total = new Option<bool>("--total") { Description = "One row for the whole month, instead of one for each day" };
        var regions = new Option<bool>("--regions") { Description = "One row for each region, instead of their sum" };
        var csv = new Option<bool>("--csv") { Description = "Print CSV with exact numbers, for spreadsheets" };
        var links = new Option<bool>("--links") { Description = "Show each link's present round trip, rate and saving instead" };
        var linkBytes = new Option<bool>("--link-bytes") { Description = "Add the bytes between regions, which a terminal always shows" };
        var zoneBytes = new Option<bool>("--zone-bytes") { Description = "Add the bytes between zones, which a terminal shows if any" };
        const string Purpose = "What each tenant has written, read, stored and sent between regions and zones on each day of a month";
        var command = new Command("usage", Purpose) { month, tenant, total, regions, csv, linkBytes, zoneBytes, links };
        return command.Does(async (client, parsed, format, cancel) =>
        {
            if (parsed.GetValue(links))
            {
                Option[] others = [month, total, regions, csv, linkBytes, zoneBytes];
                return Array.Find(others, other => parsed.GetResult(other) is { Implicit: false }) is { } given
                    ? throw new CliException($"--links shows the present, and cannot be combined with {given.Name}", ExitCode.Usage)
                    : await ShowLinksAsync(client, parsed, parsed.GetValue(tenant), cancel).ConfigureAwait(false);
            }

            if (parsed.GetValue(csv) && format == Output.Json)
            {
                throw new CliException("--csv and -o json both name the format: use one of them", ExitCode.Usage);
            }

            var call = TrafficCalls.Usage(
                parsed.GetValue(tenant), parsed.GetValue(month), parsed.GetValue(total), parsed.GetValue(regions));
            var (report, _) = await client.SendAsync(call, cancel).ConfigureAwait(false);
            if (parsed.GetValue(csv))
            {
                Output.PrintUtf8(
                    report.ToCsv(parsed.GetValue(linkBytes), parsed.GetValue(zoneBytes)), parsed.InvocationConfiguration.Output);
            }
            else
            {
                // Scripts find the columns that they expect.
                string[] Link(string cell) => parsed.GetValue(linkBytes) || !Console.IsOutputRedirected ? [cell] : [];
                var hasZones = report.Rows.Any(static row => row.ZoneBytes > 0);
                string[] Zones(string cell) => parsed.GetValue(zoneBytes) || (hasZones && !Console.IsOutputRedirected) ? [cell] : [];
                var period = parsed.GetValue(total) ? "MONTH" : "DAY";
                Output.Print(
                    report, TrafficJson.Default.UsageReport, format,
                    ["TENANT", period, "REGION", "IN", "RECORDS", "OUT", "STORED", "REMOTE", .. Link("LINK"), .. Zones("ZONES")],
                    report.Rows.Select(string[] (row) =>
                    [
                        row.Tenant, row.Period, row.Region ?? "all", Bytes(row.BytesIn), $"{row.RecordsIn}", Bytes(row.BytesOut),
                        Bytes(row.StoredBytes), Bytes(row.RemoteBytes), .. Link(Bytes(row.LinkBytes)), .. Zones(Bytes(row.ZoneBytes)),
                    ]),
                    parsed.InvocationConfiguration.Output, keepsTenant: true);
            }

            Output.SayIfEmpty(parsed, report.Rows, $"No usage was counted in {report.Month}. New traffic appears after a few seconds, and usage is kept for 400 days.");
            return SayUnknown(parsed, report.Unknown);
        });
    }

    /// <summary>Says what an answer lacks, and returns the exit code.</summary>
    public static int SayUnknown(ParseResult parsed, UnknownRegion[] unknown)
    {
        foreach (var region in unknown)
        {
            parsed.InvocationConfiguration.Error.WriteLine(TerminalText.Of($"fed: the answer may be incomplete for {region.Region}: {region.Reason}"));
        }

        return unknown.Length == 0 ? ExitCode.Ok : ExitCode.Partial;
    }

    private static async Task<int> ShowLinksAsync(ControlClient client, ParseResult parsed, string? tenant, CancellationToken cancel)
    {
        var json = TrafficJson.Default.TrafficOverview;
        var (overview, _) = await client.SendAsync(TrafficCalls.Overview(tenant), cancel).ConfigureAwait(false);
        static string Cell(double? value, string format) => value?.ToString(format, CultureInfo.InvariantCulture) ?? "?";
        Output.Print(
            overview, json, CommandTree.FormatOf(parsed), ["FROM", "TO", "STATE", "ROUND-TRIP", "RATE/S", "SAVING"],
            overview.Links.Select(static string[] (link) =>
            [
                link.Source, link.Region, link.State, Cell(link.RoundTripMs, "0.#'ms'"),
                link.BytesPerSecond is { } rate ? Bytes(rate) : "?", Cell(link.Saving, "0%"),
            ]),
            parsed.InvocationConfiguration.Output);
        Output.SayIfEmpty(parsed, overview.Links, "No link was found. A link appears when a topic has a mirror in another region.");
        return SayUnknown(parsed, overview.Unknown);
    }

    private static async Task<int> ShowTopicAsync(ControlClient client, ParseResult parsed, string name, string? tenant, CancellationToken cancel)
    {
        var (topic, _) = await client.SendAsync(TrafficCalls.Topic(name, tenant), cancel).ConfigureAwait(false);
        if (topic is { Regions: [], Unknown: [] })
        {
            var hint = tenant is null ? "For another tenant, use --tenant. " : "";
            throw new CliException($"no region has measured a topic {name} of tenant {topic.Tenant}. {hint}A new topic appears after a few seconds", ExitCode.NotFound);
        }

        Output.Print(
            topic, TrafficJson.Default.TopicTrafficDetails, CommandTree.FormatOf(parsed), ["REGION", "PARTITION", .. RateColumns, "START", "END"],
            topic.Regions.SelectMany(static region => region.Partitions.Select(string[] (at) =>
                [region.Region, $"{at.Partition}", .. Cells(at.Rate, at.SizeBytes, at.RemoteBytes), MirrorTable.Known(at.StartOffset ?? -1), MirrorTable.Known(at.EndOffset ?? -1)])),
            parsed.InvocationConfiguration.Output);
        return SayUnknown(parsed, topic.Unknown);
    }

    private static string[] Cells(TrafficRate rate, long? size, long remote) =>
        [Bytes(rate.BytesIn), string.Create(CultureInfo.InvariantCulture, $"{rate.RecordsIn:0.#}"), Bytes(rate.BytesOut), size is { } known ? Bytes(known) : "?", Bytes(remote)];

    /// <summary>"1.2MB".</summary>
    public static string Bytes(double bytes)
    {
        var (unit, size) = bytes switch { >= 1e12 => ("TB", 1e12), >= 1e9 => ("GB", 1e9), >= 1e6 => ("MB", 1e6), >= 1e3 => ("kB", 1e3), _ => ("B", 1) };
        return string.Create(CultureInfo.InvariantCulture, $"{bytes / size:0.#}{unit}");
    }
}

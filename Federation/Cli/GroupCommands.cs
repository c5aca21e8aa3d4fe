using System.CommandLine;
using System.Globalization;
using Federation.Cli.Records;
using Kernel;
using Protocol.Contracts.Control;

namespace Federation.Cli;

/// <summary>`fed group …`: consumer groups, with their positions and their lag in every region.</summary>
internal static class GroupCommands
{
    private const string NoLimit = "none";

    public static Command Build()
    {
        var group = new Command("group", "Consumer groups. In another region, a group continues from its last committed offsets")
        {
            List(), Describe(), Limits(), GroupChangeCommands.BuildReset(), GroupChangeCommands.BuildDelete(), GroupChangeCommands.BuildPark(),
        };
        group.Aliases.Add("groups");
        return group;
    }

    public static Argument<string> NameArgument() => new("name") { Description = "The group" };

    public static Option<string?> TenantOption() => new("--tenant") { Description = "The tenant that owns the group (default: demo)" };

    /// <summary>Prints a table whose cells may have text that clients have chosen.</summary>
    public static void Print<T>(ParseResult parsed, T value, System.Text.Json.Serialization.Metadata.JsonTypeInfo<T> type, string[] columns, IEnumerable<string[]> rows) =>
        Output.Print(value, type, CommandTree.FormatOf(parsed), columns, rows, parsed.InvocationConfiguration.Output);

    /// <summary>Prints problems, and then remarks, to standard error.</summary>
    public static void Say(ParseResult parsed, IEnumerable<string> notes, params IEnumerable<string> troubles)
    {
        foreach (var line in troubles.Select(static trouble => $"fed: {trouble}").Concat(notes))
        {
            parsed.InvocationConfiguration.Error.WriteLine(TerminalText.Of(line));
        }
    }

    private static Command List()
    {
        var tenant = new Option<string?>("--tenant") { Description = "The tenant that owns the groups (default: all tenants)" };
        var all = new Command("list", "All groups, with members, lag and status in each region") { tenant };
        all.Aliases.Add("get");
        return all.Does(async (client, parsed, format, cancel) =>
        {
            var (list, code) = await client.SendAsync(GroupCalls.List(parsed.GetValue(tenant), lag: true), cancel).ConfigureAwait(false);
            Print(parsed, list, GroupJson.Default.GroupList, ["TENANT", "GROUP", "REGION", "STATE", "MEMBERS", "LAG", "SECONDS", "STATUS", "TYPE"],
                list.Groups.SelectMany(g => g.Regions.Select(r => (string[])
                [
                    g.Tenant, g.Name, r.Region, r.State, $"{r.Members}", MirrorTable.Known(r.Details?.Lag?.LagRecords ?? r.Lag),
                    SecondsOf(r.Details?.Lag), r.Details?.Status ?? r.Details?.Lag?.Status ?? "?", r.Details?.Type ?? "?",
                ])));
            Output.SayIfEmpty(parsed, list.Groups, "No region reports a consumer group. Groups are listed when their consumers have joined or committed offsets.");
            Say(parsed, list.Groups.SelectMany(Explain), list.Troubles);
            return code;
        });
    }

    private static Command Describe()
    {
        var (name, tenant) = (NameArgument(), TenantOption());
        var members = new Option<bool>("--members") { Description = "Only the members. Without it, a pipe gets only the positions" };
        const string Description = "One group's position, lag and status in every partition and region, and its members";
        var describe = new Command("describe", Description) { name, tenant, members };
        describe.Aliases.Add("show");
        return describe.Does(async (client, parsed, format, cancel) =>
        {
            var call = GroupCalls.Describe(parsed.GetValue(name)!, parsed.GetValue(tenant), lag: true, members: true);
            var (list, code) = await client.SendAsync(call, cancel).ConfigureAwait(false);
            var (output, error) = (parsed.InvocationConfiguration.Output, parsed.InvocationConfiguration.Error);
            if (parsed.GetValue(members))
            {
                var known = list.Members ?? throw new CliException("the region's version does not list members", ExitCode.Error);
                PrintMembers(list, format, output);
                Output.SayIfEmpty(parsed, known, "No region reports a member of the group.");
                Say(parsed, [], list.Troubles);
                return code;
            }

            var rows = list.Groups.SelectMany(g => g.Regions).SelectMany(r => r.AllPartitions().Select(p => (r.Region, At: p)))
                .OrderBy(row => row.At.Topic, StringComparer.Ordinal).ThenBy(row => row.At.Partition);
            Print(parsed, list, GroupJson.Default.GroupList, ["TOPIC", "PARTITION", "REGION", "POSITION", "END", "LAG", "SECONDS", "CATCH-UP", "RETENTION", "STATUS"],
                rows.Select(row => (string[])
                [
                    row.At.Topic, $"{row.At.Partition}", row.Region, row.At.Offset < 0 ? "-" : $"{row.At.Offset}",
                    MirrorTable.Known(row.At.LogEnd),
                    row.At.LogEnd < 0 ? "?" : $"{row.At.Lag?.LagRecords ?? Math.Max(0, row.At.LogEnd - row.At.Offset)}", SecondsOf(row.At.Lag),
                    row.At.Lag is null ? "?" : Roughly(row.At.Lag.CatchUpSeconds), row.At.Lag is null ? "?" : Roughly(row.At.Lag.RetentionSeconds), row.At.Lag?.Status ?? "?",
                ]));
            Output.SayIfEmpty(parsed, rows.ToArray(), "The group has committed no offset, so its lag is unknown.");
            if (format == Output.Table && list.Members is [_, ..])
            {
                // Scripts may expect only one table.
                var to = Output.IsTerminal(output) ? output : error;
                await to.WriteLineAsync().ConfigureAwait(false);
                PrintMembers(list, format, to);
            }

            Say(parsed, list.Groups.SelectMany(Explain), list.Troubles);
            return code;
        });
    }

    private static void PrintMembers(GroupList list, string format, TextWriter to) => Output.Print(
        list, GroupJson.Default.GroupList, format, ["REGION", "CLIENT", "HOST", "PARTITIONS", "MEMBER"],
        list.Members!.Select(one => new[] { one.Region, one.ClientId, one.Host ?? "?", one.DescribeAssignment(), one.MemberId }), to);

    private static Command Limits()
    {
        var (name, tenant) = (NameArgument(), TenantOption());
        var records = new Option<string?>("--records") { Description = $"The lag in records above which an alert fires, or {NoLimit} (default: 1000000)" };
        var seconds = new Option<string?>("--seconds") { Description = $"The lag in seconds above which an alert fires, a duration such as 5m, or {NoLimit} (default: 10)" };
        return new Command("limits", "Shows or sets the lag above which the alerts for a group fire, in all regions") { name, tenant, records, seconds }.Does(async (client, parsed, format, cancel) =>
        {
            var (group, whose) = (parsed.GetValue(name)!, parsed.GetValue(tenant));
            var (limits, code) = await client.SendAsync(GroupCalls.Limits(group, whose), cancel).ConfigureAwait(false);
            var wanted = new GroupLimits(LimitOf(parsed, records, limits.Records, isTime: false), LimitOf(parsed, seconds, limits.Seconds, isTime: true));
            if (wanted != limits)
            {
                (limits, code) = await client.SendAsync(GroupCalls.SetLimits(group, whose, wanted), cancel).ConfigureAwait(false);
            }

            Print(parsed, limits, GroupJson.Default.GroupLimits, ["GROUP", "RECORDS", "SECONDS"], [[group, limits.Records is { } r ? $"{r}" : NoLimit, limits.Seconds is { } s ? $"{s}" : NoLimit]]);
            var (known, _) = await client.SendAsync(GroupCalls.List(whose), cancel).ConfigureAwait(false);
            Say(parsed, known.Groups.Any(other => other.Name == group) ? [] : [$"No region reports a group {group} now. The limits apply when it exists."]);
            return code;
        });
    }

    private static long? LimitOf(ParseResult parsed, Option<string?> option, long? before, bool isTime)
    {
        if (parsed.GetValue(option) is not { } text)
        {
            return before;
        }

        var why = $"'{text}' is not a number from 0";
        return Choice.Find(text, NoLimit) is not null ? null
            : (isTime ? Durations.TryParse(text, unitMs: 1000, out var limit, out why) : long.TryParse(text.Trim(), NumberStyles.None, CultureInfo.InvariantCulture, out limit)) ? limit
            : throw new CliException($"{option.Name}: {why}. `{NoLimit}` removes the limit", ExitCode.Usage);
    }

    private static string SecondsOf(LagResource? lag) => lag is null ? "?" : $"{lag.LagSeconds:0}";

    /// <summary>A forecast in its two largest units; a dash if there is none.</summary>
    public static string Roughly(double? seconds) => seconds switch
    {
        null => "-",
        >= 1000 * 86_400 => ">999d",
        _ => TimeSpan.FromSeconds(seconds.Value) switch
        {
            { Days: > 0 } time => $"{time.Days}d{time.Hours}h",
            { Hours: > 0 } time => $"{time.Hours}h{time.Minutes}m",
            { Minutes: > 0 } time => $"{time.Minutes}m{time.Seconds}s",
            var time => $"{time.Seconds}s",
        },
    };

    private static IEnumerable<string> Explain(GroupResource group)
    {
        if (group.IsActiveInSeveralRegions)
        {
            yield return $"{group.Name} has members in {string.Join(" and ", group.Regions.Where(r => r.Members > 0).Select(r => r.Region))}: each region keeps its own positions";
            yield return $"If {group.Name} reads the same mirrored topic in these regions, each of them processes all its records";
        }

        foreach (var region in group.Regions)
        {
            if (region.Details?.Lag?.DeletedRecords is > 0 and var deleted)
            {
                yield return $"{group.Name} in {region.Region}: {deleted} records were deleted before the group had committed them";
            }

            foreach (var waiting in region.AllPartitions().Where(static at => at.Transaction is not null).GroupBy(at => at.Transaction!))
            {
                var partitions = string.Join(", ", waiting.Select(static at => $"{at.Topic}:{at.Partition}"));
                yield return $"{group.Name} in {region.Region} waits for the open {waiting.Key.Describe()} in {partitions}";
            }

            if (region.Details?.CrashLoops is [_, ..] loops)
            {
                var ranges = string.Join(", ", loops.Select(static loop => $"{loop.Topic}:{loop.Partition}:{loop.From}{(loop.To > loop.From ? $"-{loop.To}" : "")}"));
                yield return $"{group.Name} in {region.Region} is probably in a crash loop. Suspect offsets: {ranges}. `fed status` has the evidence, and `fed group park` moves it past a record";
            }
        }
    }
}

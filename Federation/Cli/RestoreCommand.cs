using System.CommandLine;
using System.Globalization;
using Federation.Cli.Records;
using Protocol.Contracts.Control;

namespace Federation.Cli;

/// <summary>`fed restore`: rebuilds a region's topics from its bucket.</summary>
internal static class RestoreCommand
{
    public static Command Build()
    {
        var topics = new Argument<string[]>("topics")
        {
            Description = "Names or ids of topics (default: all federated ones that the cluster lacks)", Arity = ArgumentArity.ZeroOrMore,
        };
        var tenant = new Option<string?>("--tenant") { Description = "Only this tenant's topics (default: all tenants; for names: demo)" };
        var list = new Option<bool>("--list") { Description = "Only list the topics in the bucket, also those that the cluster has" };
        var dryRun = new Option<bool>("--dry-run") { Description = "Only show what would be restored, and what is missing" };
        var takeOver = new Option<bool>("--take-over") { Description = "Make the bucket this cluster's. The cluster that has it now must be lost for good" };
        var split = new Option<bool>("--split-transactions")
        {
            Description = "Also restore topics with transactions, although the bucket may have only a part of the last ones",
        };
        const string Description = "Rebuilds the topics that the region at --url has lost from its bucket, at their original offsets, and says what is missing";
        var command = new Command("restore", Description) { topics, tenant, ClusterCommands.Cluster, list, dryRun, takeOver, split };
        return command.Does(async (client, parsed, format, cancel) =>
        {
            var isList = parsed.GetValue(list);
            var body = new RestoreBody
            {
                Topics = parsed.GetValue(topics), Tenant = parsed.GetValue(tenant), Cluster = parsed.GetValue(ClusterCommands.Cluster),
                DryRun = isList || parsed.GetValue(dryRun), TakeOver = parsed.GetValue(takeOver),
                SplitTransactions = parsed.GetValue(split),
            };
            var (report, code) = await client.SendAsync(ClusterCalls.Restore(body), cancel).ConfigureAwait(false);
            var (output, error) = (parsed.InvocationConfiguration.Output, parsed.InvocationConfiguration.Error);
            if (isList)
            {
                Output.Print(report, RestoreJson.Default.RestoreReport, format, ["TENANT", "TOPIC", "ID", "PARTITIONS", "SIZE", "LAST RECORD", "STATE"], report.Topics.Select(RowOf), output);
            }
            else
            {
                var shown = report.Topics.Where(topic => topic.State != "present" || body.Topics is { Length: > 0 });
                Output.Print(report, RestoreJson.Default.RestoreReport, format, ["TENANT", "TOPIC", "PARTITION", "OFFSETS", "LAST RECORD", "MISSING", "STATE"], shown.SelectMany(RowsOf), output);
            }

            foreach (var line in Remarks(report, body, isList))
            {
                await error.WriteLineAsync(TerminalText.Of($"fed: {line}")).ConfigureAwait(false);
            }

            return !isList && Array.Exists(report.Topics, topic => topic.State is "refused" or "lost" || (body.Topics is { Length: > 0 } && topic.State is "elsewhere" or "deleted"))
                ? ExitCode.Conflict : code;
        });
    }

    private static string[] RowOf(RestoredTopic topic) =>
    [
        topic.Tenant, topic.Name, topic.Id, $"{topic.Partitions.Length}", TrafficCommands.Bytes(topic.Partitions.Sum(static partition => partition.Bytes)),
        TimeOf(topic.Partitions.Max(static partition => partition.LastTimestampMs)), topic.State,
    ];

    private static IEnumerable<string[]> RowsOf(RestoredTopic topic) => topic.State is not ("restorable" or "restoring" or "restored")
        ? [[topic.Tenant, topic.Name, "-", "-", TimeOf(topic.Partitions.Max(static partition => partition.LastTimestampMs)), topic.State == "lost" ? "all" : "-", topic.State]]
        : topic.Partitions.Select(partition => new[]
        {
            topic.Tenant, topic.Name, $"{partition.Partition}", partition.EndOffset > partition.StartOffset ? $"{partition.StartOffset}-{partition.EndOffset - 1}" : "none",
            TimeOf(partition.LastTimestampMs),
            string.Concat(partition.Missing.Select(static range => $"{range.From}-{range.To - 1}, "))
                + $"any from {partition.Missing.Select(static range => range.To).Append(partition.EndOffset).Max()} on",
            topic.State,
        });

    private static IEnumerable<string> Remarks(RestoreReport report, RestoreBody body, bool isList)
    {
        foreach (var topic in report.Topics.Where(static topic => topic.Reason is not null))
        {
            yield return $"{(topic.Name.Length == 0 ? topic.Id : $"{topic.Tenant}/{topic.Name}")}: {topic.Reason}";
        }

        foreach (var (tenant, name, records, seenMs) in report.Missing ?? [])
        {
            yield return $"{tenant}/{name}: neither the cluster nor the bucket has it. It was last seen at {TimeOf(seenMs)}"
                + $"{(records is null ? "" : $" with {records} records")}, and is lost unless it was deleted on purpose";
        }

        if (body.Topics is null or [] && (report.Missing is not null || report.Topics.All(static topic => topic.State != "present")))
        {
            yield return "topics that clients created without tiered storage cannot be restored. Only those that a control node "
                + "remembers are named";
        }

        if (report.OtherOwner is { } owner)
        {
            yield return !body.DryRun ? $"the bucket belonged to cluster {owner}, and now belongs to the cluster of {report.Region}. Do not start the other one again"
                : $"the bucket belongs to cluster {owner}{(body.TakeOver ? ", and would be taken over" : ". If this cluster replaces that one, restore with --take-over")}";
        }

        if (Array.Exists(report.Topics, static topic => topic.State == "restoring"))
        {
            yield return $"{report.Region} is still restoring topics. `fed status` shows what they wait for";
        }
        else if (Array.Exists(report.Topics, static topic => topic.State == "restored"))
        {
            yield return "records that were not uploaded are lost, and new records get their offsets. The bucket has no offsets of "
                + "consumer groups: set them with `fed group reset`. But a topic with a mirror gets its records and offsets back from "
                + "there, and `fed moves` shows what it still lacks";
        }
        else if (report.Topics.Length == 0 || (!isList && Array.TrueForAll(report.Topics, static topic => topic.State == "present")))
        {
            yield return $"there is nothing to restore: {(report.Topics.Length == 0 ? $"the bucket of {report.Region} has no topics" : $"the cluster of {report.Region} has the topics")}";
        }
    }

    private static string TimeOf(long? ms) => ms is not { } time ? "-"
        : time > DateTimeOffset.MaxValue.ToUnixTimeMilliseconds() ? $"{time}"
        : DateTimeOffset.FromUnixTimeMilliseconds(time).ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture);
}

using System.CommandLine;
using Protocol.Contracts.Control;

namespace Federation.Cli;

/// <summary>`fed topic delete-records`: deletes a topic's oldest records, and keeps the topic.</summary>
internal static class DeleteRecordsCommand
{
    private static readonly Option<bool> All = new("--all") { Description = "All records that the partitions have now" };
    private static readonly Option<string?> Offset = new("--before-offset") { Description = "The first offset that stays" };
    private static readonly Option<bool> DryRun = new("--dry-run") { Description = "Only show the offsets" };
    private static readonly Option<bool> Yes = new("--yes") { Description = "Do not ask" };

    private static readonly Option<string?> Time = new("--before-time")
    {
        Description = "Up to the first record from a time on: 2027-01-31T08:00:00Z, or how long ago, as 2h",
    };

    private static readonly Option<int?> Partition = new("--partition", "-p")
    {
        Description = "Only this partition (default: all)", CustomParser = NumberOption.ReadIfSaid,
    };

    public static Command Build(Argument<string> name, Option<string?> tenant) =>
        new Command("delete-records", "Deletes a topic's oldest records in its home, its mirrors and tiered storage")
        {
            name, All, Offset, Time, Partition, DryRun, Yes, tenant, TopicCommands.Region,
        }.Does(async (client, parsed, _, cancel) =>
        {
            var (topic, body) = (parsed.GetValue(name)!, BodyOf(parsed));
            var what = $"{(body.All ? "all its" : "its older")} records{(body.Partition is { } only ? $" in partition {only}" : "")}";
            if (!body.DryRun && !parsed.GetValue(Yes) && !TopicCommands.IsSure(topic, "delete-records", what))
            {
                return ExitCode.Error;
            }

            var call = TopicCalls.DeleteRecords(topic, parsed.GetValue(tenant), body, parsed.GetValue(TopicCommands.Region));
            var (deletion, code) = await client.SendAsync(call, cancel).ConfigureAwait(false);
            var rows = deletion.Partitions.Select(static at =>
                new[] { at.Topic, $"{at.Partition}", at.To > at.From ? $"{at.From}-{at.To - 1}" : "none", $"{at.To}" });
            GroupCommands.Print(parsed, deletion, ControlJson.Default.RecordDeletion, ["TOPIC", "PARTITION", "DELETED", "START"], rows);
            GroupCommands.Say(parsed, body.DryRun ? ["Nothing was deleted: this was a dry run."] : [], deletion.Unfinished);
            return code;
        });

    private static DeleteRecordsBody BodyOf(ParseResult parsed)
    {
        var (all, offset, time) = (parsed.GetValue(All), parsed.GetValue(Offset), parsed.GetValue(Time));
        if (new[] { all, offset is not null, time is not null }.Count(static isSet => isSet) != 1)
        {
            throw new CliException("choose one of --all, --before-offset and --before-time", ExitCode.Usage);
        }

        return new()
        {
            All = all, Partition = parsed.GetValue(Partition), DryRun = parsed.GetValue(DryRun),
            BeforeOffset = offset is null ? null : OffsetText.Number(offset, Offset.Name),
            BeforeMs = time is null ? null : OffsetText.TimeMs(time, DateTimeOffset.UtcNow),
        };
    }
}

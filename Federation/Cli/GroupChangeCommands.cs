using System.CommandLine;
using Protocol.Contracts.Control;

namespace Federation.Cli;

/// <summary>The commands that change a group in all regions: `fed group reset`, `delete` and `park`.</summary>
internal static class GroupChangeCommands
{
    public static Command BuildReset()
    {
        var (name, tenant, skip) = (GroupCommands.NameArgument(), GroupCommands.TenantOption(), SkipOption());
        var topics = new Option<string[]>("--topic") { Description = "TOPIC or TOPIC:PARTITION,PARTITION; repeat it for more (default: all topics that the group has offsets for)" };
        var earliest = new Option<bool>("--to-earliest") { Description = "To the start of each partition" };
        var latest = new Option<bool>("--to-latest") { Description = "To the end of each partition" };
        var offset = new Option<string?>("--to-offset") { Description = "To this offset" };
        var time = new Option<string?>("--to-time") { Description = "To the first record from a time on: 2027-01-31T08:00:00Z, or how long ago, as 2h" };
        var shift = new Option<string?>("--shift-by") { Description = "Forward by so many offsets; back if the number is negative" };
        var dryRun = new Option<bool>("--dry-run") { Description = "Only show the new offsets" };
        var create = new Option<bool>("--create") { Description = "Create the group if it does not exist, so that its first consumers start at these offsets" };
        var reset = new Command("reset", "Sets the offsets of a group without members, in all regions") { name, tenant, topics, earliest, latest, offset, time, shift, dryRun, create, skip };
        return reset.Does(async (client, parsed, format, cancel) =>
        {
            ResetGroupBody?[] targets =
            [
                parsed.GetValue(earliest) ? new("earliest") : null,
                parsed.GetValue(latest) ? new("latest") : null,
                parsed.GetValue(offset) is { } number ? new("offset", OffsetText.Number(number, offset.Name)) : null,
                parsed.GetValue(time) is { } moment ? new("time", OffsetText.TimeMs(moment, DateTimeOffset.UtcNow)) : null,
                parsed.GetValue(shift) is { } steps ? new("shift", OffsetText.Number(steps, shift.Name, isSigned: true)) : null,
            ];
            if (targets.OfType<ResetGroupBody>().ToList() is not [var target])
            {
                throw new CliException("choose one of --to-earliest, --to-latest, --to-offset, --to-time and --shift-by", ExitCode.Usage);
            }

            var body = target with
            {
                Topics = [.. (parsed.GetValue(topics) ?? []).Select(OffsetText.Topic)], DryRun = parsed.GetValue(dryRun), Create = parsed.GetValue(create), SkipUnreachable = parsed.GetValue(skip),
            };
            var call = GroupCalls.Reset(parsed.GetValue(name)!, parsed.GetValue(tenant), body);
            var (result, code) = await client.SendAsync(call, cancel).ConfigureAwait(false);
            GroupCommands.Print(parsed, result, GroupJson.Default.GroupReset, ["TOPIC", "PARTITION", "REGION", "FROM", "TO", "STATE", "REMARK"], result.Offsets.Select(
                static change => new[] { change.Topic, $"{change.Partition}", change.Region, change.From is { } from ? $"{from}" : "-", $"{change.To}", change.State, change.Remark ?? "" }));
            GroupCommands.Say(parsed, result.Notes, result.Troubles);
            return code;
        });
    }

    public static Command BuildDelete()
    {
        var (name, tenant, skip) = (GroupCommands.NameArgument(), GroupCommands.TenantOption(), SkipOption());
        var yes = new Option<bool>("--yes") { Description = "Do not ask" };
        return new Command("delete", "Deletes a group without members in all regions, with its offsets and its limits") { name, tenant, yes, skip }.Does(async (client, parsed, format, cancel) =>
        {
            var group = parsed.GetValue(name)!;
            if (!parsed.GetValue(yes) && !TopicCommands.IsSure(group, "delete", "the group and its offsets in all regions"))
            {
                return ExitCode.Error;
            }

            var call = GroupCalls.Delete(group, parsed.GetValue(tenant), parsed.GetValue(skip));
            var (result, code) = await client.SendAsync(call, cancel).ConfigureAwait(false);
            GroupCommands.Print(parsed, result, GroupJson.Default.GroupDeletion, ["GROUP", "REGION", "STATE"], result.Regions.Select(region => new[] { group, region, "deleted" }));
            GroupCommands.Say(parsed, result.Notes, result.Troubles);
            return code;
        });
    }

    public static Command BuildPark()
    {
        var (name, tenant) = (GroupCommands.NameArgument(), GroupCommands.TenantOption());
        var record = new Argument<string>("record") { Description = "TOPIC:PARTITION:OFFSET" };
        var dlq = new Option<string?>("--dlq") { Description = "The dead-letter topic, which must exist and belong to the group's tenant (default: dlq.TOPIC)" };
        var earlier = new Option<string>("--earlier") { Description = "If the group's offset is before the record: park the records in between too, or skip them without dead letters" }
            .OneOf("park", "skip");
        var region = new Option<string?>("--region") { Description = "The region, if the group consumes in several", CustomParser = RegionNames.Read };
        var park = new Command("park", "Stores a record as a dead letter, and then moves a group past it. The members may keep running") { name, record, tenant, dlq, earlier, region };
        return park.Does(async (client, parsed, format, cancel) =>
        {
            var (group, (topic, partition, offset)) = (parsed.GetValue(name)!, OffsetText.Record(parsed.GetValue(record)!));
            var body = new ParkBody(topic, partition, offset, parsed.GetValue(dlq), parsed.GetValue(earlier), parsed.GetValue(region));
            var (result, code) = await client.SendAsync(GroupCalls.Park(group, parsed.GetValue(tenant), body), cancel)
                .ConfigureAwait(false);
            GroupCommands.Print(parsed, result, GroupJson.Default.ParkResult, ["RECORD", "DEAD LETTER", "STATE"], result.Records.Select(parked => new[]
            {
                $"{topic}:{partition}:{parked.Offset}", $"{result.DeadLetterTopic}:{parked.DeadLetterPartition}:{parked.DeadLetterOffset}", parked.IsNew ? "parked" : "parked before",
            }));
            GroupCommands.Say(parsed, [.. result.Notes, $"{group} continues at {topic}:{partition}:{result.Next} in {result.Region}."], result.Troubles);
            return code;
        });
    }

    private static Option<bool> SkipOption() => new("--skip-unreachable") { Description = "Continue without the regions that do not answer, although the group may have members there" };
}

using System.CommandLine;
using System.Globalization;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using SchemaRegistry.Serdes;

namespace Federation.Cli.Records;

/// <summary>`fed consume`: prints the records of a topic.</summary>
internal static class ConsumeCommand
{
    private static readonly Argument<string> Topic = new("topic") { Description = "The topic to read" };

    private static readonly Option<string> From = new("--from")
    {
        Description = "start, end, an offset, -N for the last N records of each partition, an age such as 10m, or a time such as 2026-01-31T10:00Z",
        DefaultValueFactory = _ => "start",
    };

    private static readonly Option<bool> Follow = new("--follow") { Description = "Wait for new records, instead of stopping at the end. `--from end` does so too" };
    private static readonly Option<int?> Count = new("--count", "-n") { Description = "Stop after this many records", CustomParser = NumberOption.ReadIfSaid };
    private static readonly Option<string?> Group = new("--group", "-g") { Description = "Read as a member of this consumer group: start at its offsets, and commit what is printed" };
    private static readonly Option<string[]> Partitions = new("--partition", "-p") { Description = "The partitions to read, repeated or separated by commas (default: all)" };
    private static readonly Option<bool> Uncommitted = new("--uncommitted") { Description = "Also read the records of open and aborted transactions" };

    private static readonly Option<string?> Format = new("--format", "-f")
    {
        Description = "text (default in a terminal), records (default elsewhere: JSON from which `fed produce` writes the same records), value, raw, "
            + $"or a template with {RecordPrinter.Placeholders}",
    };

    private static readonly Option<string> Dates = new Option<string>("--dates")
    {
        Description = "Avro's dates and times: iso (default in a terminal, and in the format text) or number",
    }.OneOf(["iso", "number"]);

    public static Command Build()
    {
        Format.CompletionSources.Add(RecordPrinter.Names);
        var command = new Command("consume", "Prints the records of a topic. Those with a schema are shown as JSON")
        {
            Topic, From, Follow, Count, Group, Partitions, Format, Dates, Uncommitted,
        };
        GatewayAccess.AddTo(command);
        return command.RunsOnRecords(RunAsync);
    }

    private static async Task<int> RunAsync(ParseResult parsed, Action<string> say, CancellationToken cancel)
    {
        var (topic, group, count) = (RecordCommands.TopicOf(parsed.GetValue(Topic)!), parsed.GetValue(Group), parsed.GetValue(Count));
        var from = ReadStart.Parse(parsed.GetValue(From)!, DateTimeOffset.UtcNow);
        var isTerminal = !Console.IsOutputRedirected;
        var format = parsed.GetValue(Format) ?? (isTerminal && CommandTree.FormatOf(parsed) != Output.Json ? RecordPrinter.Text : RecordPrinter.Records);
        format = format == Output.Json ? RecordPrinter.Records : format;
        var problem = count < 1 ? "--count must be at least 1"
            : group is "" ? "--group needs a name"
            : group is not null && parsed.GetValue(Partitions) is { Length: > 0 } ? "a group assigns the partitions itself: use --group or --partition"
            : group is not null && from is not (ReadStart.First or ReadStart.BeforeEnd(0))
                ? "a group starts at its committed offsets, and where it has none, at `--from start` or `--from end`. `fed group reset` moves them"
            : RecordPrinter.ProblemOf(format);
        if (problem is not null)
        {
            throw new CliException(problem, ExitCode.Usage);
        }

        using var access = await GatewayAccess.OpenAsync(parsed, needsGateway: true, cancel).ConfigureAwait(false);
        var plan = await PlanAsync(parsed, access, topic, from, say, cancel).ConfigureAwait(false);
        var output = StandardOutput.Open();
        var showsDates = parsed.GetValue(Dates) is { } dates ? dates == "iso" : isTerminal || format == RecordPrinter.Text;
        var style = showsDates ? AvroJson.PlainWithDates : AvroJson.Plain;
        var printer =
            new RecordPrinter(output, format, isTerminal, topic, new(access.Schemas, topic, say, TimeProvider.System) { Style = style });
        using var reader = new TopicReader(access, plan, output.Flush, say);
        try
        {
            if (await PrintAsync(reader, printer, output, count ?? long.MaxValue, cancel).ConfigureAwait(false) == 0 && plan.Ends is not null)
            {
                var missing = group is not null ? $"records for this member of {group}" : from is ReadStart.First ? "records" : "such records";
                say($"{topic} has no {missing} in {access.Place}. --follow waits for new ones");
            }
        }
        catch (IOException e) when (StandardOutput.IsClosed(e))
        {
            // As in `fed consume | head`.
            return ExitCode.Ok;
        }

        // Ctrl+C is the normal end of following a topic. Otherwise, the output is not complete.
        return cancel.IsCancellationRequested && plan.Ends is not null ? throw new CliException("interrupted before the end of the topic", ExitCode.Error) : ExitCode.Ok;
    }

    private static async Task<long> PrintAsync(TopicReader reader, RecordPrinter printer, Stream output, long count, CancellationToken cancel)
    {
        long printed = 0;
        try
        {
            for (; printed < count && reader.Read(cancel) is { } record; printed++)
            {
                await printer.PrintAsync(record, cancel).ConfigureAwait(false);
                reader.MarkPrinted();
            }
        }
        catch (OperationCanceledException)
        {
            // It was waiting for a schema.
        }
        catch (CliException)
        {
            output.Flush();
            throw;
        }

        reader.Commit();
        return printed;
    }

    private static async Task<ReadPlan> PlanAsync(ParseResult parsed, GatewayAccess access, string topic, ReadStart from, Action<string> say, CancellationToken cancel)
    {
        using var queries = new TopicQueries(access, topic);
        var partitions = PartitionsOf(parsed.GetValue(Partitions) ?? [], topic, queries.CountPartitions(cancel));
        var isolation = parsed.GetValue(Uncommitted) ? IsolationLevel.ReadUncommitted : IsolationLevel.ReadCommitted;
        var follows = parsed.GetValue(Follow) || from is ReadStart.BeforeEnd(0);
        var firsts = await queries.OffsetsAsync(partitions, OffsetSpec.Earliest(), isolation, cancel).ConfigureAwait(false);
        var ends = await queries.OffsetsAsync(partitions, OffsetSpec.Latest(), isolation, cancel).ConfigureAwait(false);
        var atTime = from is ReadStart.AtTime(var time) ? await queries.OffsetsAsync(partitions, OffsetSpec.ForTimestamp(time), isolation, cancel).ConfigureAwait(false) : null;
        var starts = partitions.ToDictionary(static partition => partition, partition => Math.Max(firsts[partition], Math.Min(ends[partition], from switch
        {
            ReadStart.BeforeEnd(var offsets) => ends[partition] - offsets,
            ReadStart.AtOffset(var offset) => offset,
            ReadStart.AtTime => atTime![partition] >= 0 ? atTime[partition] : ends[partition],
            _ => firsts[partition],
        })));
        if (from is ReadStart.AtOffset(var wanted))
        {
            // Partitions that end before the offset have nothing to show, unless they are followed.
            var moved = partitions.Where(partition => wanted < starts[partition] || (follows && wanted > starts[partition])).ToList();
            moved.ForEach(partition => say($"partition {partition} has no offset {wanted}, so it is read from {starts[partition]}"));
        }

        return new(topic, starts, follows ? null : ends, isolation, parsed.GetValue(Group), from is ReadStart.BeforeEnd);
    }

    private static List<int> PartitionsOf(string[] texts, string topic, int count) => texts.Length == 0 ? [.. Enumerable.Range(0, count)] :
    [
        .. texts.SelectMany(static text => text.Split(',', StringSplitOptions.TrimEntries)).Select(text =>
            !int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var partition) ? throw new CliException($"--partition {text}: a number is expected", ExitCode.Usage)
            : partition >= count ? throw new CliException(RecordCommands.NoPartition(topic, partition, count), ExitCode.NotFound)
            : partition).Distinct(),
    ];
}

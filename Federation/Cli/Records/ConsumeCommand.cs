using System.CommandLine;
using Kernel.Search;
using SchemaRegistry.Serdes;

namespace Federation.Cli.Records;

/// <summary>`fed consume`: prints the records of a topic.</summary>
internal static class ConsumeCommand
{
    private static readonly Argument<string> Topic = new("topic") { Description = "The topic to read" };

    private static readonly Option<string> From = new("--from")
    {
        Description = "start, end, an offset, -N for the last N records of each partition, an age such as 10m, "
            + "a day in UTC such as 2026-01-31, or a time such as 2026-01-31T10:00Z",
        DefaultValueFactory = _ => "start",
    };

    private static readonly Option<bool> Follow = new("--follow") { Description = "Wait for new records, instead of stopping at the end. `--from end` does so too" };
    private static readonly Option<int?> Count = new("--count", "-n") { Description = "Stop after this many records", CustomParser = NumberOption.ReadIfSaid };
    private static readonly Option<string[]> Partitions = new("--partition", "-p") { Description = "The partitions to read, repeated or separated by commas (default: all)" };
    private static readonly Option<bool> Uncommitted = new("--uncommitted") { Description = "Also read the records of open and aborted transactions" };

    private static readonly Option<string?> Format = new("--format", "-f")
    {
        Description = "text (default in a terminal), records (default elsewhere: JSON from which `fed produce` writes the same records), value, raw, "
            + $"or a template with {RecordPrinter.Placeholders}",
    };

    private static readonly Option<string> Dates = new Option<string>("--dates")
    {
        Description = "Avro's dates and times: iso (default in a terminal, in the format text, and with --where) or number",
    }.OneOf(["iso", "number"]);

    private static readonly Option<string?> Where = new("--where")
    {
        Description = "Only the records that match a search, as in the console: value.cents > 100 and not key = test",
    };

    private static readonly Option<bool> AllRegions = new("--all-regions")
    {
        Description = "For an active-active topic: read what all regions have written, instead of only the connected one",
    };

    public static Option<string?> Group { get; } = new("--group", "-g")
    {
        Description = "Read as a member of this consumer group: start at its offsets, and commit what is printed",
    };

    public static Command Build()
    {
        Format.CompletionSources.Add(RecordPrinter.Names);
        var command = new Command("consume", "Prints the records of a topic. Those with a schema are shown as JSON")
        {
            Topic, From, Follow, Count, Where, Group, Partitions, AllRegions, Format, Dates, Uncommitted,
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

        if (group is not null && (parsed.GetValue(Where) is not null || parsed.GetValue(AllRegions)))
        {
            throw new CliException("a group reads and commits all records of one topic: leave out --where and --all-regions",
                ExitCode.Usage);
        }

        RecordSearch? search = null;
        if (parsed.GetValue(Where) is { } text && !RecordSearch.TryParse(text, out search, out var why))
        {
            throw new CliException($"--where: {why}", ExitCode.Usage);
        }

        using var access = await GatewayAccess.OpenAsync(parsed, needsGateway: true, cancel).ConfigureAwait(false);
        var follows = parsed.GetValue(Follow) || from is ReadStart.BeforeEnd(0);
        var request = new ReadRequest(topic, from, parsed.GetValue(Partitions) ?? [], follows, parsed.GetValue(Uncommitted), group);

        // A search finds the same records in a terminal, in a pipe and in the console.
        var showsDates = parsed.GetValue(Dates) is { } dates
            ? dates == "iso" : isTerminal || format == RecordPrinter.Text || search is not null;
        var run = new ConsumeRun(access, group is null ? StandardOutput.Open() : StandardOutput.OpenConfirmed(cancel), say)
        {
            Format = format, IsTerminal = isTerminal, Style = showsDates ? AvroJson.PlainWithDates : AvroJson.Plain,
            Search = search, MaxCount = count ?? long.MaxValue, IsOfAllRegions = parsed.GetValue(AllRegions),
        };
        try
        {
            await run.RunAsync(request, cancel).ConfigureAwait(false);
        }
        catch (IOException e) when (StandardOutput.IsClosed(e))
        {
            // As in `fed consume | head`.
            if (group is not null)
            {
                say($"the output was not read to its end, so group {group} gets the last records again. --count reads and commits a part");
            }

            return ExitCode.Ok;
        }

        // Ctrl+C is the normal end of following a topic. Otherwise, the output is not complete.
        return cancel.IsCancellationRequested && !follows
            ? throw new CliException("interrupted before the end of the topic", ExitCode.Error)
            : Report(run, request, access.Place, say);
    }

    private static int Report(ConsumeRun run, ReadRequest request, string place, Action<string> say)
    {
        if (run.Undecoded > 0)
        {
            say($"the search is incomplete: {RecordCommands.Records(run.Undecoded)} could not be decoded");
            return ExitCode.Partial;
        }

        if (run.Printed == 0 && !request.Follows)
        {
            var missing = request switch
            {
                { Group: { } group } => $"records for this member of {group}",
                { From: ReadStart.First } when run.Search is null => "records",
                _ => "such records",
            };
            var written = run.IsOneRegionOfMany ? " that were written" : "";
            say($"{request.Topic} has no {missing}{written} in {place}. --follow waits for new ones");
        }

        return ExitCode.Ok;
    }
}

using System.CommandLine;
using System.Globalization;
using Federation.Cli.Records;
using Kernel;
using Protocol.Contracts.Control;

namespace Federation.Cli;

/// <summary>`fed dlq …`: the records that consumers could not process.</summary>
internal static class DeadLetterCommands
{
    private const int DefaultLimit = 100;

    private static readonly Option<string?> Tenant = new("--tenant") { Description = "The tenant that owns the topic (default: demo; for the list of topics, all tenants)" };
    private static readonly Option<string?> Region = new("--region") { Description = "The region in which to read the topic (default: its home)", CustomParser = RegionNames.Read };
    private static readonly Option<string?> Group = new("--group") { Description = "Only the dead letters of this group" };
    private static readonly Option<string?> From = new("--from") { Description = "Begin at this PARTITION:OFFSET, and continue with the later partitions" };
    private static readonly Option<string?> Reason = new("--reason")
    {
        Description = "Why you use the tenant's records, for its audit log. Operators of the whole federation need one",
    };

    public static Command Build() =>
        new("dlq", "Dead letters of share groups, `fed group park`, Kafka Connect, Kafka Streams, Spring and Quarkus")
        {
            List(), Show(), Replay(),
        };

    private static Command List()
    {
        var topic = new Argument<string?>("topic") { Description = "The dead-letter topic. Without it: the topics that have dlq or dlt in their names", Arity = ArgumentArity.ZeroOrOne };
        var limit = new Option<int?>("--limit") { Description = $"The most dead letters to show (default: {DefaultLimit})", CustomParser = NumberOption.ReadIfSaid };
        var list = new Command("list", "The dead letters in a topic, with their origins and reasons")
        {
            topic, Tenant, Region, Group, From, limit, Reason,
        };
        return list.Does(async (client, parsed, format, cancel) =>
        {
            if (parsed.GetValue(topic) is not { } name)
            {
                return new Option[] { Region, Group, From, limit }.FirstOrDefault(option => parsed.GetResult(option) is not null) is { } needless
                    ? throw new CliException($"{needless.Name} needs a topic", ExitCode.Usage)
                    : await ListTopicsAsync(client, parsed, cancel).ConfigureAwait(false);
            }

            var most = parsed.GetValue(limit) ?? DefaultLimit;
            var list = await ReadAsync(client, parsed, name, most > 0 ? most : throw new CliException("--limit is a number from 1", ExitCode.Usage), cancel).ConfigureAwait(false);
            GroupCommands.Print(parsed, list, DeadLetterJson.Default.DeadLetterList, ["POSITION", "TIME", "RECORD", "GROUP", "FORMAT", "REASON"], list.DeadLetters.Select(static letter => new[]
            {
                $"{letter.Partition}:{letter.Offset}", TimeOf(letter), RecordOf(letter.Source), letter.Source?.Group ?? "-", letter.Source?.Format ?? "-",
                letter.Source?.Message?.Split('\n')[0].TrimEnd() ?? "-",
            }));
            Output.SayIfEmpty(parsed, list.DeadLetters, $"There are no {(parsed.GetValue(Group) is null && parsed.GetValue(From) is null ? "" : "such ")}dead letters in {name}.");
            GroupCommands.Say(parsed, list.Next is { } next ? [$"The topic has more records: continue with --from {next}, or raise --limit."] : []);
            return ExitCode.Ok;
        });
    }

    private static Command Show()
    {
        var (topic, position) = (TopicArgument(), new Argument<string>("position") { Description = "PARTITION:OFFSET in this topic" });
        var raw = new Option<bool>("--raw") { Description = "Write only the value's bytes, unchanged, to a file or a pipe" };
        var show = new Command("show", "One dead letter, with its key, value and headers") { topic, position, Tenant, Region, raw, Reason };
        return show.Does(async (client, parsed, format, cancel) =>
        {
            if (parsed.GetValue(raw) && !Console.IsOutputRedirected)
            {
                throw new CliException("--raw does not write to a terminal, which would interpret the bytes: add `> FILE`", ExitCode.Usage);
            }

            var at = OffsetText.Position(parsed.GetValue(position)!);
            var call = DeadLetterCalls.Read(
                parsed.GetValue(topic)!, parsed.GetValue(Tenant), at, parsed.GetValue(Region), parsed.GetValue(Reason));
            var (content, code) = await client.SendAsync(call, cancel).ConfigureAwait(false);
            if (parsed.GetValue(raw))
            {
                await using var output = Console.OpenStandardOutput();
                await output.WriteAsync(content.Value, cancel).ConfigureAwait(false);
                return code;
            }

            var source = content.DeadLetter.Source;
            string[][] fields =
            [
                ["time", TimeOf(content.DeadLetter)], ["record", RecordOf(source)], ["group", source?.Group ?? "-"], ["deliveries", source?.DeliveryCount is { } count ? $"{count}" : "-"],
                ["reason", source?.Message ?? "-"],
            ];
            Output.Print(content, DeadLetterJson.Default.DeadLetterContent, format, ["FIELD", "VALUE"],
                [
                    .. fields.Select(static field => new[] { field[0], TerminalText.Of(field[1]) }), ["key", TextOf(content.Key)], ["value", TextOf(content.Value)],
                    .. content.Headers.Select(static header => new[] { $"header {TerminalText.Of(header.Name)}", TextOf(header.Value) }),
                ],
                parsed.InvocationConfiguration.Output);
            return code;
        });
    }

    private static Command Replay()
    {
        var (topic, positions) = (TopicArgument(), new Argument<string[]>("position") { Description = "PARTITION:OFFSET of each dead letter", Arity = ArgumentArity.ZeroOrMore });
        var all = new Option<bool>("--all") { Description = "All dead letters, or those that --group and --from choose" };
        var to = new Option<string?>("--to") { Description = "Write to this topic (default: the one that each dead letter comes from)" };
        var origins = new Option<string[]>("--origin")
        {
            Description = "A topic to which dead letters may return, besides the one after which their topic is named; repeatable",
        };
        var dryRun = new Option<bool>("--dry-run") { Description = "Only show where the records would be written" };
        var replay = new Command("replay", "Writes dead letters to their topics again, where all groups read them. The dead letters stay")
        {
            topic, positions, Tenant, Region, all, Group, From, to, origins, dryRun, Reason,
        };
        return replay.Does(async (client, parsed, format, cancel) =>
        {
            var (name, chosen) = (parsed.GetValue(topic)!, (parsed.GetValue(positions) ?? []).Select(OffsetText.Position).Distinct().ToList());
            if (parsed.GetValue(all) ? chosen.Count > 0 : chosen.Count == 0 || parsed.GetValue(Group) is not null || parsed.GetValue(From) is not null)
            {
                throw new CliException("name dead letters as PARTITION:OFFSET, or use --all. --group and --from need --all", ExitCode.Usage);
            }

            // The list is complete before the first write. Otherwise, records that are parked again would be replayed without an end.
            if (parsed.GetValue(all))
            {
                var list = await ReadAsync(client, parsed, name, int.MaxValue, cancel).ConfigureAwait(false);
                chosen.AddRange(list.DeadLetters.Select(static letter => new DeadLetterPosition(letter.Partition, letter.Offset)));
            }

            // A dry run of all requests comes first, so that a dead letter that cannot be replayed stops the command before it has written any.
            var body = new ReplayBody([.. chosen], parsed.GetValue(to), DryRun: true)
            {
                Origins = parsed.GetValue(origins) is [_, ..] named ? named : null,
            };
            var result = await SendAsync(client, parsed, name, body, cancel).ConfigureAwait(false);
            result = parsed.GetValue(dryRun) ? result : await SendAsync(client, parsed, name, body with { DryRun = false }, cancel)
                .ConfigureAwait(false);
            GroupCommands.Print(parsed, result, DeadLetterJson.Default.ReplayResult, ["DEAD LETTER", "TOPIC", "PARTITION", "OFFSET"], result.Records.Select(
                static record => new[] { $"{record.DeadLetter}", record.Topic, $"{record.Partition}", record.Offset is { } offset ? $"{offset}" : "-" }));
            if (result.Failure is { } failure)
            {
                var next = chosen[result.Records.Length];
                throw new CliException(
                    $"{TerminalText.Of(failure)}. {result.Records.Length} of {chosen.Count} dead letters were replayed; after a timeout, some more may be. "
                    + $"Continue with {(parsed.GetValue(all) ? $"--from {next}" : $"{next}")}", ExitCode.Error);
            }

            GroupCommands.Say(parsed, [chosen.Count == 0 ? "There is no dead letter to replay." : "Every group that reads a topic gets its replayed records, and gets them again if you repeat this."]);
            return ExitCode.Ok;
        });
    }

    private static async Task<ReplayResult> SendAsync(
        ControlClient client, ParseResult parsed, string topic, ReplayBody body, CancellationToken cancel)
    {
        var done = new List<ReplayedRecord>();
        foreach (var part in body.Positions!.Chunk(Limits.MaxReplayedDeadLetters))
        {
            try
            {
                var call = DeadLetterCalls.Replay(
                    topic, parsed.GetValue(Tenant), body with { Positions = part }, parsed.GetValue(Region), parsed.GetValue(Reason));
                var (result, _) = await client.SendAsync(call, cancel).ConfigureAwait(false);
                done.AddRange(result.Records);
                if (result.Failure is not null)
                {
                    return new([.. done], result.Failure);
                }
            }
            catch (Exception e) when (e is CliException or OperationCanceledException && done.Count > 0 && !body.DryRun)
            {
                return new([.. done], e.Message.TrimEnd('.'));
            }
            catch (CliException e)
            {
                // The message may have the name of a topic from a dead letter's headers.
                throw new CliException(TerminalText.Of(e.Message), e.ExitCode);
            }
        }

        return new([.. done]);
    }

    private static async Task<DeadLetterList> ReadAsync(ControlClient client, ParseResult parsed, string topic, int most, CancellationToken cancel)
    {
        var (letters, group) = (new List<DeadLetterResource>(), parsed.GetValue(Group));
        var next = parsed.GetValue(From) is { } from ? OffsetText.Position(from) : new DeadLetterPosition(0, 0);
        while (next is not null && letters.Count < most)
        {
            var limit = Math.Min(most - letters.Count, Limits.MaxListedDeadLetters);
            var call = DeadLetterCalls.List(
                topic, parsed.GetValue(Tenant), parsed.GetValue(Region), parsed.GetValue(Reason), next.Partition, next.Offset, limit,
                group);
            var (page, _) = await client.SendAsync(call, cancel).ConfigureAwait(false);
            letters.AddRange(page.DeadLetters);
            next = page.Next;
        }

        return new([.. letters], next);
    }

    private static async Task<int> ListTopicsAsync(ControlClient client, ParseResult parsed, CancellationToken cancel)
    {
        var (list, code) = await client.SendAsync(DeadLetterCalls.Topics(parsed.GetValue(Tenant)), cancel).ConfigureAwait(false);
        Output.Print(
            list, DeadLetterJson.Default.DeadLetterTopicList, CommandTree.FormatOf(parsed), ["TENANT", "TOPIC", "REGION", "RECORDS"],
            list.Topics.Select(static topic => new[] { topic.Tenant, topic.Name, topic.Region, MirrorTable.Known(topic.Records) }),
            parsed.InvocationConfiguration.Output, keepsTenant: true);
        Output.SayIfEmpty(parsed, list.Topics, "No topic has dlq or dlt in its name. `fed dlq list TOPIC` reads a topic with any name.");
        GroupCommands.Say(parsed, [], list.Troubles);
        return code;
    }

    private static Argument<string> TopicArgument() => new("topic") { Description = "The dead-letter topic" };

    private static string RecordOf(DeadLetterSource? source) =>
        source?.Topic is null ? "-" : $"{source.Topic}:{MirrorTable.Known(source.Partition ?? -1)}:{MirrorTable.Known(source.Offset ?? -1)}";

    private static string TimeOf(DeadLetterResource letter) => letter.TimestampMs >= 0 && letter.TimestampMs <= DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()
        ? DateTimeOffset.FromUnixTimeMilliseconds(letter.TimestampMs).ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture)
        : "?";

    private static string TextOf(byte[]? bytes) => bytes is null ? "(null)" : TerminalText.Of(bytes);
}

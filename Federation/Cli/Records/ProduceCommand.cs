using System.CommandLine;
using System.Text;
using Federation.Cli.Records.Input;
using SchemaRegistry.Serdes;

namespace Federation.Cli.Records;

/// <summary>
/// `fed produce`: writes records from a file or from standard input. A file is read twice, so that an error in it writes nothing. A pipe is written as it arrives, and an
/// error says how much of it is written.
/// </summary>
internal static class ProduceCommand
{
    private static readonly Argument<string> Topic = new("topic") { Description = "The topic to write to" };
    private static readonly Argument<string?> FileName = new("file") { Description = "The input (default: standard input)", Arity = ArgumentArity.ZeroOrOne };
    private static readonly Option<bool> DryRun = new("--dry-run") { Description = "Print the records instead of writing them" };

    public static Command Build()
    {
        var command = new Command("produce", "Writes records to a topic: lines, JSON or CSV, from a file or from standard input") { Topic, FileName };
        Array.ForEach([.. ProduceOptions.All, DryRun], command.Add);
        GatewayAccess.AddTo(command);
        return command.RunsOnRecords(RunAsync);
    }

    private static async Task<int> RunAsync(ParseResult parsed, Action<string> say, CancellationToken cancel)
    {
        var (topic, settings) = (RecordCommands.TopicOf(parsed.GetValue(Topic)!), ProduceOptions.Read(parsed));
        var name = parsed.GetValue(FileName) is { } given and not "-" ? given : null;
        await using var stream = name is null ? Console.OpenStandardInput() : Open(name);
        using var access = await GatewayAccess.OpenAsync(parsed, needsGateway: !parsed.GetValue(DryRun), cancel).ConfigureAwait(false);
        var key = await SchemaChoice.FindAsync(parsed.GetValue(ProduceOptions.KeySchema), $"{topic}-key", access.Schemas, cancel).ConfigureAwait(false);
        var value = await SchemaChoice.FindAsync(parsed.GetValue(ProduceOptions.Schema), $"{topic}-value", access.Schemas, cancel).ConfigureAwait(false);
        settings = settings with { FileName = name, KeySchema = key?.Schema, ValueSchema = value?.Schema };
        if (parsed.GetValue(DryRun))
        {
            return Print(topic, RecordInput.Read(stream, settings), settings, say);
        }

        var rules = await TopicRules.FetchAsync(access, topic, cancel).ConfigureAwait(false);
        long? total = stream.CanSeek ? Check(stream, settings, rules, cancel) : null;
        settings = settings with
        {
            KeySchema = key is null ? null : await key.RegisterAsync(access.Schemas, cancel).ConfigureAwait(false),
            ValueSchema = value is null ? null : await value.RegisterAsync(access.Schemas, cancel).ConfigureAwait(false),
        };
        var isTyped = name is null && !Console.IsInputRedirected;
        if (isTyped)
        {
            say($"type the records for {topic}, one on each line. {(OperatingSystem.IsWindows() ? "Ctrl+Z" : "Ctrl+D")} ends the input");
        }

        using IRecordWriter writer = access.Http is { } http
            ? new Passes.PassWriter(http, topic)
            : new TopicWriter(access, topic, rules.MaxBatchBytes);
        WriteReport report;
        CliException? failure;
        using (isTyped ? null : BarOf(() => (total > 0 ? (double)writer.Written / total : null, $"{writer.Written} records written")))
        {
            (report, failure) = await WriteAsync(RecordInput.Read(stream, settings), rules, writer, cancel).ConfigureAwait(false);
        }

        if (CommandTree.FormatOf(parsed) == Output.Json)
        {
            Output.PrintJson(report, WriteReportJson.Default.WriteReport, parsed.InvocationConfiguration.Output);
        }

        if (failure is not null)
        {
            throw new CliException($"{failure.Message.TrimEnd('.')}. {report.DescribePart()}", failure.ExitCode);
        }

        var position = report is { Written: 1, Partitions: [var only] } ? $", at partition {only.Partition}, offset {only.FirstOffset}" : "";
        say(report.Written == 0 ? "the input has no records, so nothing was written" : $"wrote {RecordCommands.Records(report.Written)} to {topic} in {access.Place}{position}");
        return ExitCode.Ok;
    }

    private static FileStream Open(string name) => Directory.Exists(name) ? throw new CliException($"{name} is a folder", ExitCode.Usage)
        : !File.Exists(name) ? throw new CliException($"there is no file {name}. To write this text as a record, pass it on standard input: echo TEXT | fed produce TOPIC", ExitCode.NotFound)
        : new(name, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);

    private static ProgressBar? BarOf(Func<(double?, string)> read) => Console.IsErrorRedirected ? null : new(Console.Error, read);

    /// <summary>Reads a whole file without writing. Returns the number of its records.</summary>
    private static long Check(Stream file, InputSettings settings, TopicRules rules, CancellationToken cancel)
    {
        var (count, done, length) = (0L, 0.0, (double)Math.Max(file.Length, 1));
        using var bar = BarOf(() => (Volatile.Read(ref done), "checking the file"));
        try
        {
            foreach (var (record, place) in RecordInput.Read(file, settings))
            {
                rules.Check(record, place);
                (count, done) = (count + 1, file.Position / length);
                cancel.ThrowIfCancellationRequested();
            }
        }
        catch (Exception e) when (e is CliException or OperationCanceledException)
        {
            throw new CliException($"{(e is CliException ? e.Message.TrimEnd('.') : "interrupted")}. Nothing was written", (e as CliException)?.ExitCode ?? ExitCode.Error);
        }

        file.Position = 0;
        return count;
    }

    private static async Task<(WriteReport Report, CliException? Failure)> WriteAsync(
        IEnumerable<(TopicRecord Record, InputPlace Place)> input, TopicRules rules, IRecordWriter writer, CancellationToken cancel)
    {
        // Reading a pipe cannot be cancelled. So it has its own thread, which is left behind after a failure and after Ctrl+C.
        var reading = Task.Factory.StartNew(
            () =>
            {
                foreach (var (record, place) in input)
                {
                    rules.Check(record, place);
                    if (!writer.Write(record, place))
                    {
                        return false;
                    }
                }

                return true;
            },
            CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        await ((Task)Task.WhenAny(reading, writer.Failed).WaitAsync(cancel)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var (report, failure) = writer.Finish(cancel);
        return (report, failure ?? reading.Exception?.InnerException switch
        {
            CliException invalid => invalid,
            { } other => new($"cannot read the input: {other.Message}", ExitCode.Error),
            _ => reading is { IsCompletedSuccessfully: true, Result: true } && report.Unknown == 0 ? null : new("interrupted", ExitCode.Error),
        });
    }

    private static int Print(string topic, IEnumerable<(TopicRecord Record, InputPlace Place)> input, InputSettings settings, Action<string> say)
    {
        var (output, count) = (StandardOutput.Open(), 0L);
        try
        {
            foreach (var (record, _) in input)
            {
                var line = RecordJson.Write(topic, record, Decode(settings.KeySchema, record.Key), Decode(settings.ValueSchema, record.Value));
                output.Write(Encoding.UTF8.GetBytes($"{line}\n"));
                output.Flush();
                count++;
            }

            say($"this is a dry run: {RecordCommands.Records(count)} would be written");
        }
        catch (IOException e) when (StandardOutput.IsClosed(e))
        {
            // As in `fed produce --dry-run | head`.
        }

        return ExitCode.Ok;

        static Decoded? Decode(RecordSchema? schema, byte[]? bytes) =>
            schema is null || bytes is null ? null : new(schema.Id, schema.ToJson(bytes, AvroJson.PlainWithDates));
    }
}

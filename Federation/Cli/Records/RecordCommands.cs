using System.CommandLine;
using SchemaRegistry.Serdes;

namespace Federation.Cli.Records;

/// <summary>What `fed produce` and `fed consume` have in common.</summary>
internal static class RecordCommands
{
    private const int MaxTopicChars = 249;

    /// <summary>Sets a command's action, which gets a way to print a line to standard error. Messages can quote records, so all of them are escaped.</summary>
    public static Command RunsOnRecords(this Command command, Func<ParseResult, Action<string>, CancellationToken, Task<int>> action) => command.Runs(async (parsed, cancel) =>
    {
        try
        {
            return await action(parsed, text => parsed.InvocationConfiguration.Error.WriteLine($"fed: {TerminalText.Of(text)}"), cancel).ConfigureAwait(false);
        }
        catch (CliException e)
        {
            throw new CliException(TerminalText.Of(e.Message), e.ExitCode);
        }
        catch (SchemaLookupException e)
        {
            throw new CliException(TerminalText.Of(e.Message), e.Failure switch
            {
                SchemaLookupFailure.NotFound => ExitCode.NotFound,
                SchemaLookupFailure.Invalid => ExitCode.Usage,
                SchemaLookupFailure.Refused => ExitCode.Conflict,
                SchemaLookupFailure.Denied => ExitCode.Denied,
                SchemaLookupFailure.Throttled => ExitCode.Throttled,
                _ => ExitCode.Unreachable,
            });
        }
    });

    /// <summary>Checks a topic's name. The Kafka client would take one that begins with ^ for a pattern.</summary>
    public static string TopicOf(string name) => name.Length is > 0 and <= MaxTopicChars && name.All(static c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-') ? name
        : throw new CliException($"'{name}' is not the name of a topic, which has 1 to {MaxTopicChars} letters, digits, dots, underscores and hyphens", ExitCode.Usage);

    public static string NoPartition(string topic, int partition, int count) => $"{topic} has no partition {partition}, only {(count == 1 ? "0" : $"0 to {count - 1}")}";

    public static string Records(long count) => count == 1 ? "1 record" : $"{count} records";
}

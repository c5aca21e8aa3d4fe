using System.CommandLine;
using System.IO.Enumeration;
using Protocol.Contracts.Control;

namespace Federation.Cli;

/// <summary>
/// `fed topic create --adopt` for several topics: sends one request for each, so one that is refused does not stop the others, and a repeated command continues.
/// </summary>
/// <param name="wanted">The request for each topic. Its name has names and patterns, separated by commas.</param>
internal sealed class TopicAdoptions(ControlClient client, CreateTopicBody wanted)
{
    /// <summary>Each request waits for a topic's mirrors, so several run at a time.</summary>
    private const int AtOnce = 16;

    private const string SchemaLog = "_schemas";

    private readonly string _tenant = wanted.Tenant ?? Kernel.Ids.TenantId.Development.Name;

    /// <summary>Whether a name is a pattern. No topic has these characters.</summary>
    public static bool IsPattern(string name) => name.AsSpan().ContainsAny("*?,");

    /// <summary>Prints a report, and returns the exit code of the first topic that has failed, if any.</summary>
    public async Task<int> RunAsync(ParseResult parsed, string format, CancellationToken cancel)
    {
        var messages = parsed.InvocationConfiguration.Error;
        var (list, _) = await client.SendAsync(TopicCalls.List(_tenant, local: true), cancel).ConfigureAwait(false);
        var (federated, local) = (list.Topics.ToDictionary(static topic => topic.Name), (list.Local ?? []).ToLookup(static topic => topic.Name, static topic => topic.Region));
        var silent = (list.Unreachable ?? []).Where(region => region.Region == (wanted.Home ?? region.Region)).ToList();
        silent.ForEach(region => messages.WriteLine($"fed: the topics of {region.Region} are left out: {region.Reason}"));
        var names = Match([.. federated.Keys.Union(local.Where(topic => wanted.Home is null || topic.Contains(wanted.Home)).Select(static topic => topic.Key))], silent.Count > 0);
        if (!wanted.DryRun && names.Count > AtOnce)
        {
            await messages.WriteLineAsync($"{names.Count} topics match. If this command is interrupted, run it again to continue").ConfigureAwait(false);
        }

        var results = new (AdoptedTopic Topic, int Code)[names.Count];
        await Parallel.ForAsync(0, names.Count, new ParallelOptions { MaxDegreeOfParallelism = AtOnce, CancellationToken = cancel }, async (at, token) =>
        {
            try
            {
                results[at] = await (federated.GetValueOrDefault(names[at]) is { } topic ? MirrorAsync(topic, token) : AdoptAsync(names[at], [.. local[names[at]]], token))
                    .ConfigureAwait(false);
            }
            catch (CliException e)
            {
                results[at] = (new(names[at], "failed", null, e.Message), e.ExitCode);
            }
        }).ConfigureAwait(false);

        var report = new AdoptionReport([.. results.Select(static result => result.Topic)]);
        Output.Print(
            report, ImportJson.Default.AdoptionReport, format, ["TOPIC", "RESULT", "PARTITIONS", "HOME", "MIRRORS", "STATE", "ERROR"], report.Topics.Select(Row),
            parsed.InvocationConfiguration.Output);
        foreach (var warning in report.Topics.SelectMany(static adopted => adopted.Topic?.Warnings ?? []).Distinct())
        {
            await messages.WriteLineAsync($"fed: {warning}").ConfigureAwait(false);
        }

        var counts = string.Join(", ", report.Topics.CountBy(static topic => topic.Result).Select(static same => $"{same.Value} {same.Key}"));
        await messages.WriteLineAsync(wanted.DryRun ? $"{counts}. Nothing was changed: this was a dry run." : counts).ConfigureAwait(false);
        return results.Select(static result => result.Code).Append(silent.Count > 0 ? ExitCode.Unreachable : ExitCode.Ok).Where(static code => code != ExitCode.Ok)
            .OrderBy(static code => code == ExitCode.Partial).FirstOrDefault(ExitCode.Ok);
    }

    private static string[] Row(AdoptedTopic adopted) => adopted.Topic is not { } topic ? [adopted.Name, adopted.Result, "-", "-", "-", "-", adopted.Problem!] :
    [
        adopted.Name, adopted.Result, $"{topic.Partitions}", topic.Home, topic.Mirrors.Length == 0 ? "-" : string.Join(',', topic.Mirrors), topic.State, topic.Reason ?? "",
    ];

    /// <summary>A pattern without any topic is probably a mistake, so nothing is changed then.</summary>
    private List<string> Match(List<string> names, bool isIncomplete)
    {
        var matching = new SortedSet<string>(StringComparer.Ordinal);
        foreach (var pattern in wanted.Name!.Split(',', StringSplitOptions.TrimEntries))
        {
            var some = names.FindAll(name => name != SchemaLog && FileSystemName.MatchesSimpleExpression(pattern, name, ignoreCase: false));
            matching.UnionWith(some.Count > 0 ? some : throw new CliException(
                $"no topic of tenant {_tenant}{(wanted.Home is null ? "" : $" in {wanted.Home}")} matches '{pattern}', so nothing was changed. `fed topic list --tenant {_tenant}` shows its topics",
                isIncomplete ? ExitCode.Unreachable : ExitCode.NotFound));
        }

        return [.. matching];
    }

    /// <param name="regions">The regions whose clusters have a topic with this name.</param>
    private async Task<(AdoptedTopic, int)> AdoptAsync(string name, string[] regions, CancellationToken cancel)
    {
        var home = wanted.Home ?? (regions is [var only] ? only
            : throw new CliException($"{string.Join(" and ", regions)} each have a topic with this name: choose one with --home", ExitCode.Conflict));
        if (regions.FirstOrDefault(region => region != home && wanted.Mirrors?.Contains(region) == true) is { } taken)
        {
            throw new CliException($"{taken} has another topic with this name, so it cannot have the mirror: delete that one first", ExitCode.Conflict);
        }

        var (topic, code) = await client.SendAsync(TopicCalls.Create(wanted with { Name = name, Home = home }), cancel)
            .ConfigureAwait(false);
        return (new(name, wanted.DryRun ? "to-adopt" : "adopted", topic, null), code);
    }

    /// <summary>A topic that is federated already keeps its home and its settings, and gets the mirrors that it lacks.</summary>
    private async Task<(AdoptedTopic, int)> MirrorAsync(TopicResource topic, CancellationToken cancel)
    {
        string[] missing = [.. (wanted.Mirrors ?? []).Except(topic.Mirrors.Append(topic.Home))];
        if (missing.Length == 0)
        {
            return (new(topic.Name, "unchanged", topic, null), topic.State == "ready" || wanted.DryRun ? ExitCode.Ok : ExitCode.Partial);
        }

        if (wanted.DryRun)
        {
            return (new(topic.Name, "to-mirror", topic with { Mirrors = [.. topic.Mirrors, .. missing] }, null), ExitCode.Ok);
        }

        var (altered, code) = await client.SendAsync(TopicCalls.Alter(topic.Name, _tenant, new() { Mirrors = missing }), cancel)
            .ConfigureAwait(false);
        return (new(topic.Name, "mirrored", altered, null), code);
    }
}

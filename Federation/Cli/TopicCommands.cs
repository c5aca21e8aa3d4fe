using System.CommandLine;
using System.Text.Json.Serialization.Metadata;
using Kernel;
using Protocol.Contracts.Control;

namespace Federation.Cli;

/// <summary>`fed topic …`: manages the topics that operators or clients have created.</summary>
internal static class TopicCommands
{
    private const string RpoMax = "rpo.max";

    /// <summary>Chooses among topics that clients have created with the same name.</summary>
    internal static readonly Option<string?> Region = new("--region")
    {
        Description = "The topic's region, if several regions each have a topic with this name", CustomParser = RegionNames.Read,
    };

    private static readonly Option<string?> Tenant = new("--tenant") { Description = "The tenant that owns the topics (default: demo; for `list`: all tenants)" };
    private static readonly Argument<string> Name = new("name") { Description = "The topic" };

    public static Command Build()
    {
        var topic = new Command("topic", "Topics: one region, the home, accepts writes; other regions have mirrors with identical offsets");
        topic.Aliases.Add("topics");
        topic.Add(Create());
        topic.Add(List());
        topic.Add(Describe());
        topic.Add(SettingCommands.BuildTopic(Name, Tenant));
        topic.Add(Alter());
        topic.Add(Delete());
        topic.Add(DeleteRecordsCommand.Build(Name, Tenant));
        topic.Add(MoveCommands.BuildMove());
        topic.Add(RemovalCommands.BuildWriter());
        topic.Add(ReplicaCommands.BuildReassign(Name, Tenant));
        Array.ForEach(GrantCommands.Build(), topic.Add);
        return topic;
    }

    private static Command Create()
    {
        var partitions = new Option<int>("--partitions", "-p")
        {
            Description = "The number of partitions",
            DefaultValueFactory = _ => 1,
            CustomParser = NumberOption.Read,
        };
        var home = new Option<string?>("--home")
        {
            Description = "The region that accepts writes (default: the one that receives this request, or else the tenant's first)",
            CustomParser = RegionNames.Read,
        };
        var mirror = Mirror("Regions with a mirror, repeated or separated by commas");
        var activeActive = new Option<string?>("--active-active")
        {
            Description = "Regions that all accept writes, separated by commas. Each has a topic NAME.REGION of its own, and mirrors of the others. NAME means the topic of the client's region",
        };
        var config = Config("A setting of the topic, such as retention.ms=7d or retention.bytes=10GiB; repeatable");
        var failover = Failover();
        var adopt = new Option<bool>("--adopt")
        {
            Description = "Take over a topic that the home's cluster already has, with its records and partitions, and wait until the mirrors have them. "
                + "The name can be several names or patterns, such as \"orders-*,payments\"",
        };
        var dryRun = new Option<bool>("--dry-run") { Description = "With --adopt: only check the topics" };
        var duplicates = AcceptDuplicates("an automatic failover to Apache Kafka may store a producer's last batches again");
        return new Command("create", "Creates a topic, and waits until its home and its mirrors exist")
            {
                Name, partitions, home, mirror, activeActive, config, failover, duplicates, adopt, dryRun, Tenant,
            }
            .Does(async (client, parsed, format, cancel) =>
            {
                var body = new CreateTopicBody
                {
                    Name = parsed.GetValue(Name),
                    Partitions = parsed.GetValue(partitions),
                    Home = parsed.GetValue(home),
                    Mirrors = Regions(parsed.GetValue(mirror)),
                    ActiveActive = parsed.GetValue(activeActive) is { } regions ? Regions([regions]) : null,
                    Configs = Pairs(parsed.GetValue(config) ?? [], static name => $"leave it out for the cluster's default. Later, `fed topic alter --delete-config {name}` returns to that"),
                    Failover = parsed.GetValue(failover),
                    AcceptDuplicates = parsed.GetValue(duplicates) ? true : null,
                    Tenant = parsed.GetValue(Tenant),
                    Adopt = parsed.GetValue(adopt),
                    DryRun = parsed.GetValue(dryRun),
                };
                if (body.ActiveActive is not null && (body.Home is not null || body.Adopt || body.Failover == "auto"))
                {
                    throw new CliException("an active-active topic has a home in each of its regions: leave out --home, --adopt and --failover", ExitCode.Usage);
                }

                if (body is { DryRun: true, Adopt: false })
                {
                    throw new CliException("--dry-run needs --adopt", ExitCode.Usage);
                }

                await Differences.OfMirrorsAsync(client, body.Tenant, body.ActiveActive ?? body.Mirrors, cancel).ConfigureAwait(false);
                if (body.Adopt && TopicAdoptions.IsPattern(body.Name!))
                {
                    return await new TopicAdoptions(client, body).RunAsync(parsed, format, cancel).ConfigureAwait(false);
                }

                var (made, code) = await client.SendAsync(TopicCalls.Create(body), cancel).ConfigureAwait(false);
                return Print(parsed, made, code, format);
            });
    }

    private static Command Alter()
    {
        var partitions = new Option<int?>("--partitions", "-p")
        {
            Description = "The new, higher number of partitions in all regions. Records of the same key may then go to another partition than before",
            CustomParser = NumberOption.ReadIfSaid,
        };
        var failover = Failover();
        var mirror = Mirror("Regions that also get a mirror, repeated or separated by commas. Other mirrors stay");
        var activeActive = new Option<string?>("--active-active")
        {
            Description = "Further regions that write to an active-active topic, separated by commas. Each gets a topic NAME.REGION of its own, which its clients then use under the name NAME",
        };
        var config = Config("A setting to change, such as retention.ms=7d; repeatable. Other settings stay. Mirrors get it too");
        var reset = new Option<string[]>("--delete-config") { Description = "A setting that returns to the cluster's default; repeatable", AllowMultipleArgumentsPerToken = true };
        const string Description = "Changes settings or the failover mode, or adds partitions, mirrors, or regions that write to an active-active topic";
        var duplicates = AcceptDuplicates("Apache Kafka may store records twice, after an automatic failover or when the topic grows");
        return new Command("alter", Description)
            {
                Name, config, reset, partitions, failover, duplicates, mirror, activeActive, Tenant, Region,
            }
            .Does(async (client, parsed, format, cancel) =>
            {
                var settings = Changes(parsed.GetValue(config) ?? [], parsed.GetValue(reset) ?? []);
                var body = new AlterTopicBody
                {
                    Configs = settings.Count > 0 ? settings : null,
                    Partitions = parsed.GetValue(partitions), Failover = parsed.GetValue(failover), Mirrors = Regions(parsed.GetValue(mirror)),
                    ActiveActive = parsed.GetValue(activeActive) is { } regions ? Regions([regions]) : null,
                };
                if (body == new AlterTopicBody())
                {
                    throw new CliException("nothing to alter: use --config, --delete-config, --partitions, --failover, --mirror or --active-active", ExitCode.Usage);
                }

                await Differences.OfMirrorsAsync(client, parsed.GetValue(Tenant), body.ActiveActive ?? body.Mirrors, cancel).ConfigureAwait(false);
                body = body with { AcceptDuplicates = parsed.GetValue(duplicates) ? true : null };
                var call = TopicCalls.Alter(parsed.GetValue(Name)!, parsed.GetValue(Tenant), body, parsed.GetValue(Region));
                var (topic, code) = await client.SendAsync(call, cancel).ConfigureAwait(false);
                Print(parsed, topic, code, format);
                if (body.Configs is not null && code == ExitCode.Partial)
                {
                    Output.Say("fed: a failover to a region that lacks the new settings would undo the change");
                }

                if (body.Configs is not null && format == Output.Table)
                {
                    PrintSettings(topic);
                }

                return code;
            });
    }

    private static Option<string[]> Config(string description) => new("--config", "-c") { Description = description, AllowMultipleArgumentsPerToken = true };

    /// <summary>The values of --config and --delete-config, as the API takes them.</summary>
    private static Dictionary<string, string> Changes(string[] pairs, string[] resets)
    {
        var changes = Pairs(pairs, static name => $"to return to the cluster's default, write `--delete-config {name}`");
        foreach (var name in resets.SelectMany(static names => names.Split(',', StringSplitOptions.TrimEntries)).Distinct())
        {
            if (name.Contains('=', StringComparison.Ordinal))
            {
                throw new CliException($"--delete-config {name}: write only the setting's name", ExitCode.Usage);
            }

            if (!changes.TryAdd(name, AlterTopicBody.DefaultValue))
            {
                throw new CliException($"--delete-config {name}: --config sets it, too", ExitCode.Usage);
            }
        }

        return changes;
    }

    /// <summary>Scripts may expect only the topic's line, as in the first release. So in a pipe or a file, this goes to standard error.</summary>
    private static void PrintSettings(TopicResource topic)
    {
        var to = Output.IsTerminal(Console.Out) ? Console.Out : Console.Error;
        to.WriteLine(topic.SharedFrom is null ? $"\nFailover: {topic.Failover ?? "manual"}" : "");
        foreach (var part in topic.RegionalTopics ?? [topic])
        {
            to.WriteLine($"Settings{(topic.RegionalTopics is null ? "" : $" of {part.Name}")}:{(part.Configs.Count == 0 ? " the cluster's defaults" : "")}");
            foreach (var (name, value) in part.Configs.OrderBy(static setting => setting.Key, StringComparer.Ordinal))
            {
                to.WriteLine($"  {name}={value}");
            }
        }
    }

    private static Option<string[]> Mirror(string description) => new("--mirror") { Description = description, AllowMultipleArgumentsPerToken = true };

    internal static Option<bool> AcceptDuplicates(string harm) => new("--accept-duplicates") { Description = $"Accept that {harm}" };

    internal static Option<string> Failover() => new Option<string>("--failover")
    {
        Description = "manual (default): if the home is lost, an operator runs `fed failover`. auto: the control nodes choose a new home, and a home accepts writes only "
            + "while it reaches a majority of them",
    }.OneOf("manual", "auto");

    private static Command List()
    {
        var federated = new Option<bool>("--federated") { Description = "Only federated topics" };
        var sort = new Option<string>("--sort") { Description = "size: the largest first, with their sizes" }.OneOf("name", "size");
        const string Description =
            "The topics of all regions. Those that Kafka clients created have the state `local`: they are in one region only";
        var list = new Command("list", Description) { Tenant, federated, sort };
        list.Aliases.Add("get");
        return list.Does(async (client, parsed, format, cancel) =>
        {
            var call = TopicCalls.List(
                parsed.GetValue(Tenant), local: !parsed.GetValue(federated), sort: parsed.GetValue(sort), hidesCommitLogs: true,
                shared: !parsed.GetValue(federated));
            var (topics, code) = await client.SendAsync(call, cancel).ConfigureAwait(false);
            TopicResource[] all = [.. topics.Topics, .. (topics.Local ?? []).Select(RowOf)];
            PrintTable(parsed, topics, ControlJson.Default.TopicList, all, format);
            var kind = parsed.GetValue(federated) ? "federated topics" : "topics";
            Output.SayIfEmpty(parsed, all, $"There are no {kind}. `fed topic create NAME --home REGION --mirror REGION` creates one.");
            foreach (var (region, reason) in topics.Unreachable ?? [])
            {
                var missing = topics.Sizes is null ? "topics that clients created" : "some topics or sizes";
                await parsed.InvocationConfiguration.Error.WriteLineAsync($"fed: {missing} in {region} are not listed: {reason}")
                    .ConfigureAwait(false);
            }

            return code;
        });

        static TopicResource RowOf(LocalTopicResource topic) => new()
        {
            Tenant = topic.Tenant, Name = topic.Name, Partitions = topic.Partitions, Home = topic.Region, Mirrors = [], FencingEpoch = 0, Configs = [], State = "local",
        };
    }

    private static Command Describe()
    {
        var describe = new Command("describe", "One topic with its settings, and its partitions in a region") { Name, Tenant, Region };
        describe.Aliases.Add("show");
        return describe.Does(async (client, parsed, format, cancel) =>
        {
            var call = TopicCalls.Describe(parsed.GetValue(Name)!, parsed.GetValue(Tenant), parsed.GetValue(Region));
            var (topic, code) = await client.SendAsync(call, cancel).ConfigureAwait(false);

            // Scripts may expect only the topic's line, as in the first release.
            var region = topic.State == "local" ? topic.Home : parsed.GetValue(Region);
            var partitions = format == Output.Table && !Output.IsTerminal(Console.Out) ? null
                : await PartitionsAsync(client, parsed, region, cancel).ConfigureAwait(false);
            Print(parsed, topic with { Layout = partitions }, format);
            if (format == Output.Table)
            {
                PrintSettings(topic);
                await (topic.SharedFrom is null ? PrintTiersAsync(client, topic, cancel) : Task.CompletedTask).ConfigureAwait(false);
            }

            if (partitions is not null && format == Output.Table)
            {
                Console.Out.WriteLine(topic.RegionalTopics is null ? "" : $"\nPartitions of {topic.Name}:");
                Output.Print(
                    new PartitionList(partitions),
                    ClusterJson.Default.PartitionList,
                    format,
                    ["PARTITION", "LEADER", "REPLICAS", "IN SYNC", "STATE"],
                    partitions.Select(static p => new[]
                    {
                        $"{p.Partition}", p.Leader < 0 ? "-" : $"{p.Leader}", string.Join(',', p.Replicas), string.Join(',', p.InSync), StateOf(p),
                    }));
            }

            return code;
        });
    }

    /// <summary>Like the settings, this goes to standard error in a pipe. A home without a store has only the settings of the local retention.</summary>
    private static async Task PrintTiersAsync(ControlClient client, TopicResource topic, CancellationToken cancel)
    {
        var to = Output.IsTerminal(Console.Out) ? Console.Out : Console.Error;
        foreach (var part in (topic.RegionalTopics ?? [topic]).Where(static part => part.Configs.Any(
            static setting => setting is { Key: "remote.storage.enable", Value: "true" } || setting.Key.StartsWith("local.retention.", StringComparison.Ordinal))))
        {
            var measured = await client.TryGetAsync(TrafficCalls.Topic(part.Name, part.Tenant), cancel).ConfigureAwait(false);
            await to.WriteLineAsync($"Storage{(topic.RegionalTopics is null ? "" : $" of {part.Name}")}:").ConfigureAwait(false);
            foreach (var region in part.Mirrors.Prepend(part.Home))
            {
                var sizes = measured?.Regions.FirstOrDefault(one => one.Region == region)?.Partitions;
                await to.WriteLineAsync(sizes?.Any(static at => at.SizeBytes is not null) != true ? $"  {region}: not measured"
                    : $"  {region}: {TrafficCommands.Bytes(sizes.Sum(static at => at.SizeBytes ?? 0))} local, {TrafficCommands.Bytes(sizes.Sum(static at => at.RemoteBytes))} remote")
                    .ConfigureAwait(false);
            }
        }
    }

    /// <summary>The topic's partitions in the region's cluster; null if it has none, or does not answer.</summary>
    private static async Task<PartitionResource[]?> PartitionsAsync(
        ControlClient client, ParseResult parsed, string? region, CancellationToken cancel)
    {
        try
        {
            var call = TopicCalls.Partitions(parsed.GetValue(Name)!, parsed.GetValue(Tenant), region);
            return (await client.SendAsync(call, cancel).ConfigureAwait(false)).Value.Partitions;
        }
        catch (CliException e)
        {
            if (e.ExitCode != ExitCode.NotFound)
            {
                Output.Say($"fed: the partitions are unknown: {e.Message}");
            }

            return null;
        }
    }

    private static string StateOf(PartitionResource partition) =>
        partition.Move is { } move ? $"moves to {string.Join(',', move.Replicas)}, {ReplicaCommands.Left([move])}"
        : partition.Leader < 0 ? "offline"
        : partition.InSync.Length < partition.Replicas.Length ? "under-replicated"
        : "in sync";

    private static Command Delete()
    {
        var yes = new Option<bool>("--yes") { Description = "Do not ask" };
        var endGrants = new Option<bool>("--end-grants") { Description = "Delete it although it is shared with other tenants" };
        var delete = new Command("delete", "Removes a topic and its records in all regions") { Name, Tenant, Region, yes, endGrants };
        return delete.Does(async (client, parsed, format, cancel) =>
        {
            if (!parsed.GetValue(yes) && !Console.IsInputRedirected)
            {
                await GrantCommands.NameReadersAsync(client, parsed.GetValue(Tenant), parsed.GetValue(Name)!, cancel).ConfigureAwait(false);
            }

            var where = parsed.GetValue(Region) is { } region ? $"{region} and in its mirrors" : "all regions";
            if (!parsed.GetValue(yes) && !IsSure(parsed.GetValue(Name)!, "delete", $"it and its records in {where}"))
            {
                return ExitCode.Error;
            }

            var call = TopicCalls.Delete(
                parsed.GetValue(Name)!, parsed.GetValue(Tenant), parsed.GetValue(Region), parsed.GetValue(endGrants));
            var (topic, code) = await client.SendAsync(call, cancel).ConfigureAwait(false);
            if (format == Output.Json)
            {
                Output.PrintJson(topic, ControlJson.Default.TopicResource, parsed.InvocationConfiguration.Output);
            }

            var name = parsed.GetValue(Name);
            Output.Say(code == ExitCode.Partial ? $"fed: {name} is deleted, but some regions still have to remove it"
                : topic.RegionalTopics is { } parts ? $"{name} is deleted in all regions: {string.Join(", ", parts.Select(static part => part.Name))}"
                : topic.Mirrors.Length == 0 ? $"{topic.Name} is deleted"
                : $"{topic.Name} is deleted, and so are its mirrors in {string.Join(", ", topic.Mirrors)}");
            return code;
        });
    }

    /// <summary>Asks the user to type a topic's name before something of it is deleted.</summary>
    internal static bool IsSure(string name, string command, string whatIsDeleted)
    {
        if (Console.IsInputRedirected)
        {
            Output.Say($"fed: not a terminal: pass --yes to {command}");
            return false;
        }

        Console.Error.Write($"Type {name} to delete {whatIsDeleted}: ");
        return IsConfirmed(name, Console.ReadLine(), Console.Error);
    }

    /// <summary>Whether the user has typed the name. Otherwise, says that nothing is deleted.</summary>
    internal static bool IsConfirmed(string name, string? typed, TextWriter to)
    {
        if (typed == name)
        {
            return true;
        }

        to.WriteLine($"fed: nothing was deleted, because you did not type {name}");
        return false;
    }

    /// <summary>Null if no region is given.</summary>
    internal static string[]? Regions(string[]? texts) => texts is { Length: > 0 } ? RegionNames.Split(texts) : null;

    /// <param name="howToReset">What to write instead of `NAME=default`, which only files and the API take.</param>
    private static Dictionary<string, string> Pairs(string[] texts, Func<string, string> howToReset)
    {
        var pairs = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var text in texts)
        {
            var at = text.IndexOf('=', StringComparison.Ordinal);
            if (at <= 0)
            {
                throw new CliException($"--config {text}: name=value is expected", ExitCode.Usage);
            }

            if (Choice.Find(text[(at + 1)..], AlterTopicBody.DefaultValue) is not null)
            {
                throw new CliException($"--config {text}: {howToReset(text[..at])}", ExitCode.Usage);
            }

            if (!pairs.TryAdd(text[..at], text[(at + 1)..]))
            {
                throw new CliException($"--config {text}: {text[..at]} is set twice", ExitCode.Usage);
            }
        }

        return pairs;
    }

    /// <summary>
    /// Prints topics. There are columns for automatic failover and for rpo.max only if one of the topics has it: programs may expect the columns of the first release.
    /// </summary>
    private static void PrintTable<T>(ParseResult parsed, T value, JsonTypeInfo<T> type, IReadOnlyList<TopicResource> topics, string format)
    {
        string[] columns = ["TENANT", "NAME", "PARTITIONS", "HOME", "MIRRORS", "STATE"];
        var rows = topics.Select(static t => new[]
        {
            t.Tenant, t.Name, $"{t.Partitions}", t.Home, t.Mirrors.Length == 0 ? "-" : string.Join(',', t.Mirrors), t.Reason is null ? t.State : $"{t.State}: {t.Reason}",
        });
        if (topics.Any(static t => t.Failover is not null))
        {
            columns = [.. columns, "FAILOVER"];
            rows = rows.Zip(topics, static (row, t) => (string[])[.. row, t.Failover ?? "manual"]);
        }

        if (topics.Any(static t => t.Configs.ContainsKey(RpoMax)))
        {
            columns = [.. columns, "RPO"];
            rows = rows.Zip(topics, static (row, t) => (string[])[.. row, t.Configs.GetValueOrDefault(RpoMax) ?? "-"]);
        }

        if (value is TopicList { Sizes: { } sizes })
        {
            var byName = rows.Zip(topics).ToLookup(static row => (row.Second.Tenant, row.Second.Name, row.Second.Home), row => row.First);
            columns = [.. columns, "SIZE"];
            rows = sizes.SelectMany(size => byName[(size.Tenant, size.Name, size.Region)]
                .Select(row => (string[])[.. row, size.Bytes is { } bytes ? TrafficCommands.Bytes(bytes) : "?"]));
        }

        Output.Print(value, type, format, columns, rows, parsed.InvocationConfiguration.Output);
    }

    private static int Print(ParseResult parsed, TopicResource topic, int code, string format)
    {
        Print(parsed, topic, format);
        if (code == ExitCode.Partial)
        {
            Output.Say($"fed: not yet everywhere: {topic.Reason ?? "a region has not confirmed the change"}");
        }

        return code;
    }

    private static void Print(ParseResult parsed, TopicResource topic, string format)
    {
        PrintTable(parsed, topic, ControlJson.Default.TopicResource, topic.RegionalTopics ?? [topic], format);
        foreach (var warning in topic.Warnings ?? [])
        {
            parsed.InvocationConfiguration.Error.WriteLine($"fed: {warning}");
        }
    }
}

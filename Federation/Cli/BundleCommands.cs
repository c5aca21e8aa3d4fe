using System.CommandLine;
using Protocol.Contracts.Control;

namespace Federation.Cli;

/// <summary>`fed bundle …`: topics, groups and transactional ids that have one home and move together.</summary>
internal static class BundleCommands
{
    private static readonly Option<string?> Tenant = new("--tenant") { Description = "The tenant that owns the bundle (default: demo; for `list`: all tenants)" };
    private static readonly Argument<string> Name = new("name") { Description = "The bundle" };
    private static readonly string[] Columns = ["TENANT", "NAME", "PREFIX", "TOPICS", "HOME", "MIRRORS", "FAILOVER", "STATE"];

    public static Command Build()
    {
        var bundle = new Command("bundle", "Bundles: the topics, groups and transactional ids of an application, which have one home and move together")
        {
            Create(), List(), Describe(), Alter(), Move(), Delete(),
        };
        bundle.Aliases.Add("bundles");
        return bundle;
    }

    private static Command Create()
    {
        var prefix = new Option<string>("--prefix") { Description = "The bundle has all topics, groups and transactional ids whose names begin with this, also later ones", Required = true };
        var topics = Names("--topic", "Further topics that exist, repeated or separated by commas");
        var home = new Option<string?>("--home")
        {
            Description = "The region that accepts writes (default: the one that receives this request, or else the tenant's first)",
            CustomParser = RegionNames.Read,
        };
        var mirrors = Names("--mirror", "Regions with mirrors, repeated or separated by commas");
        var failover = TopicCommands.Failover();
        return new Command("create", "Creates a bundle, takes over the topics that its home has, and waits until the mirrors have them") { Name, prefix, topics, home, mirrors, failover, Tenant }
            .Does(async (client, parsed, format, cancel) =>
            {
                var body = new BundleWish
                {
                    Name = parsed.GetValue(Name), Prefix = parsed.GetValue(prefix), Topics = Topics(parsed.GetValue(topics)), Home = parsed.GetValue(home),
                    Mirrors = TopicCommands.Regions(parsed.GetValue(mirrors)), Failover = parsed.GetValue(failover),
                };
                return Print(await client.SendAsync(BundleCalls.Create(parsed.GetValue(Tenant), body), cancel)
                    .ConfigureAwait(false), format);
            });
    }

    private static Command List() => new Command("list", "The bundles, with their homes and mirrors") { Tenant }.Does(async (client, parsed, format, cancel) =>
    {
        var (list, code) = await client.SendAsync(BundleCalls.List(parsed.GetValue(Tenant)), cancel).ConfigureAwait(false);
        Output.Print(list, BundleJson.Default.BundleList, format, Columns, list.Bundles.Select(Row));
        Output.SayIfEmpty(parsed, list.Bundles, "There are no bundles. `fed bundle create NAME --prefix PREFIX --home REGION --mirror REGION` creates one.");
        return code;
    });

    private static Command Describe() => new Command("describe", "One bundle with its topics, also those that are at risk because they have no mirror yet") { Name, Tenant }
        .Does(async (client, parsed, format, cancel) =>
        {
            var answer = await client.SendAsync(BundleCalls.Describe(parsed.GetValue(Name)!, parsed.GetValue(Tenant)), cancel)
                .ConfigureAwait(false);
            var (bundle, code) = (answer.Value, Print(answer, format));
            if (format == Output.Table)
            {
                Console.Out.WriteLine();
                Output.Print(bundle, BundleJson.Default.BundleResource, format, ["TOPIC", "PARTITIONS", "MEMBER", "STATE"], bundle.Members.Select((member, i) => new[]
                {
                    member.Name, $"{member.Partitions}", i == 0 ? "commit log" : bundle.Topics.Contains(member.Name) ? "by name" : "by prefix", State(member.State, member.Reason),
                }));
            }

            return code;
        });

    private static Command Alter()
    {
        var topics = Names("--topic", "Topics that join the bundle, repeated or separated by commas");
        var removedTopics = Names("--remove-topic", "Topics that leave the bundle. They keep their records, their home and their mirrors");
        var mirrors = Names("--mirror", "Regions that also get mirrors of all its topics");
        var removedMirrors = Names("--remove-mirror", "Regions that delete their mirrors of all its topics, as after `fed mirror remove`");
        var failover = TopicCommands.Failover();
        var yes = new Option<bool>("--yes") { Description = "Do not ask before mirrors are deleted" };
        return new Command("alter", "Adds or removes topics or mirrors, or changes the failover mode") { Name, topics, removedTopics, mirrors, removedMirrors, failover, yes, Tenant }
            .Does(async (client, parsed, format, cancel) =>
            {
                var body = new AlterBundleBody
                {
                    Topics = Topics(parsed.GetValue(topics)), RemoveTopics = Topics(parsed.GetValue(removedTopics)), Mirrors = TopicCommands.Regions(parsed.GetValue(mirrors)),
                    RemoveMirrors = TopicCommands.Regions(parsed.GetValue(removedMirrors)), Failover = parsed.GetValue(failover),
                };
                if (body == new AlterBundleBody())
                {
                    throw new CliException("nothing to alter: use --topic, --remove-topic, --mirror, --remove-mirror or --failover", ExitCode.Usage);
                }

                if (body.RemoveMirrors is { } regions && !parsed.GetValue(yes) && !TopicCommands.IsSure(parsed.GetValue(Name)!, "remove mirrors", $"its mirrors in {string.Join(", ", regions)}"))
                {
                    return ExitCode.Error;
                }

                var call = BundleCalls.Alter(parsed.GetValue(Name)!, parsed.GetValue(Tenant), body);
                return Print(await client.SendAsync(call, cancel).ConfigureAwait(false), format);
            });
    }

    private static Command Move()
    {
        var to = new Option<string?>("--to") { Description = "The new home region (default: the region with the most complete mirrors)", CustomParser = RegionNames.Read };
        var cancelMove = new Option<bool>("--cancel") { Description = "Cancel a move before the new home takes over; the old home then accepts writes again" };
        return new Command("move", "Moves the home of all topics of a bundle to another region without losing a record")
            { Name, to, cancelMove, Tenant }.WithMoveOptions()
            .Does(async (client, parsed, format, cancel) =>
            {
                if (parsed.GetValue(cancelMove))
                {
                    var call = BundleCalls.CancelMove(parsed.GetValue(Name)!, parsed.GetValue(Tenant));
                    return Print(await client.SendAsync(call, cancel).ConfigureAwait(false), format);
                }

                var body = new MoveBody { Bundle = parsed.GetValue(Name), To = parsed.GetValue(to), Tenant = parsed.GetValue(Tenant) };
                return await MoveCommands.MoveAsync(client, body.With(parsed), format, cancel).ConfigureAwait(false);
            });
    }

    private static Command Delete()
    {
        var yes = new Option<bool>("--yes") { Description = "Do not ask" };
        return new Command("delete", "Removes a bundle. Its topics stay, with their records and mirrors, and then move one by one") { Name, Tenant, yes }
            .Does(async (client, parsed, format, cancel) =>
            {
                if (!parsed.GetValue(yes) && !TopicCommands.IsSure(parsed.GetValue(Name)!, "delete", "the bundle, but not its topics"))
                {
                    return ExitCode.Error;
                }

                var (bundle, code) = await client.SendAsync(BundleCalls.Delete(parsed.GetValue(Name)!, parsed.GetValue(Tenant)), cancel)
                    .ConfigureAwait(false);
                if (format == Output.Json)
                {
                    Output.PrintJson(bundle, BundleJson.Default.BundleResource, parsed.InvocationConfiguration.Output);
                }

                Output.Say(code == ExitCode.Partial ? $"fed: bundle {bundle.Name} is deleted, but some regions still have to remove its commit log" : $"bundle {bundle.Name} is deleted; its topics stay");
                return code;
            });
    }

    private static Option<string[]> Names(string option, string description) => new(option) { Description = description, AllowMultipleArgumentsPerToken = true };

    /// <summary>Null if no topic is given.</summary>
    private static string[]? Topics(string[]? texts) => texts is { Length: > 0 } ? [.. texts.SelectMany(static text => text.Split(',', StringSplitOptions.TrimEntries))] : null;

    private static int Print(ControlAnswer<BundleResource> answer, string format)
    {
        Output.Print(answer.Value, BundleJson.Default.BundleResource, format, Columns, [Row(answer.Value)]);
        if (answer.Value.Warning is { } warning)
        {
            Output.Say($"fed: warning: {warning}");
        }

        if (answer.ExitCode == ExitCode.Partial)
        {
            Output.Say($"fed: not yet everywhere: {answer.Value.Reason}");
        }

        return answer.ExitCode;
    }

    /// <summary>The commit log does not count as a topic.</summary>
    private static string[] Row(BundleResource bundle) =>
    [
        bundle.Tenant, bundle.Name, bundle.Prefix, $"{Math.Max(0, bundle.Members.Length - 1)}", bundle.Home, bundle.Mirrors.Length == 0 ? "-" : string.Join(',', bundle.Mirrors),
        bundle.Failover, State(bundle.State, bundle.Reason),
    ];

    private static string State(string state, string? reason) => reason is null ? state : $"{state}: {reason}";
}

using System.CommandLine;
using Protocol.Contracts.Control;

namespace Federation.Cli;

/// <summary>`fed mirror …`: the state and lag of mirrors.</summary>
internal static class MirrorCommands
{
    public static Command Build()
    {
        var topic = new Option<string?>("--topic") { Description = "Only mirrors of this topic" };
        var tenant = new Option<string?>("--tenant") { Description = "Only mirrors of this tenant's topics" };
        var partitions = new Option<bool>("--partitions") { Description = "One line per partition, also in a terminal" };
        var status = new Command("status", "State and lag of the mirrors, one line per topic and region, the worst first") { topic, tenant, partitions };
        status.Aliases.Add("list");
        status.Does(async (client, parsed, format, cancel) =>
        {
            var call = MirrorCalls.List(parsed.GetValue(tenant), parsed.GetValue(topic));
            var (mirrors, code) = await client.SendAsync(call, cancel).ConfigureAwait(false);
            if (mirrors.Mirrors.Length == 0 && parsed.GetValue(topic) is { } missing
                && !await IsMirroredAsync(client, missing, parsed.GetValue(tenant), cancel).ConfigureAwait(false))
            {
                throw new CliException($"there is no mirrored topic {missing}", ExitCode.NotFound);
            }

            // Scripts may expect one line per partition, as in the first release.
            var isByPartition = parsed.GetValue(partitions) || !Output.IsTerminal(Console.Out);
            Output.Print(mirrors, ControlJson.Default.MirrorList, format,
                isByPartition ? MirrorTable.PartitionColumns : MirrorTable.TopicColumns,
                isByPartition ? MirrorTable.ByPartition(mirrors.Mirrors) : MirrorTable.ByTopic(mirrors.Mirrors));
            Output.SayIfEmpty(parsed, mirrors.Mirrors, "No region reports a mirror. `fed topic list` shows which topics have mirrors, and `fed status` which regions answer.");
            return code;
        });
        var mirror = new Command("mirror", "Mirrors of topics in other regions")
        {
            status, VerifyCommand.Build(), RemovalCommands.BuildMirror(), LinkCommands.BuildProcesses(), LinkCommands.BuildLimit(), LinkCommands.BuildLimits(),
        };
        mirror.Aliases.Add("mirrors");
        return mirror;
    }

    /// <summary>Whether the topic has mirrors, even if no region reports on them.</summary>
    private static async Task<bool> IsMirroredAsync(ControlClient client, string topic, string? tenant, CancellationToken cancel)
    {
        var (topics, _) = await client.SendAsync(TopicCalls.List(tenant), cancel).ConfigureAwait(false);
        return topics.Topics.Any(t => t.Name == topic && t.Mirrors.Length > 0);
    }
}

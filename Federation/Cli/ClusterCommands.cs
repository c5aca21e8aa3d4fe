using System.CommandLine;
using Federation.Cli.Clusters;
using Protocol.Contracts.Control;

namespace Federation.Cli;

/// <summary>`fed cluster …`: the clusters of regions, and their brokers.</summary>
internal static class ClusterCommands
{
    /// <summary>Names one of the clusters of the region at --url.</summary>
    public static readonly Option<string?> Cluster = new("--cluster")
    {
        Description = "A cluster of the region at --url (default: its default cluster, which has the region's name)",
        CustomParser = RegionNames.Read,
    };

    public static Command Build()
    {
        var status = new Command("status", "A cluster's brokers, partitions that are offline or lack replicas, and replicas that move")
        {
            Cluster,
        }.Does(async (client, parsed, format, cancel) =>
        {
            var (cluster, code) = await client.SendAsync(ClusterCalls.Describe(cluster: parsed.GetValue(Cluster)), cancel)
                .ConfigureAwait(false);
            Output.Print(cluster, ClusterJson.Default.ClusterResource, format,
                ["BROKER", "ADDRESS", "RACK", "STATE", "CONTROLLER", "LEADS", "REPLICAS"],
                cluster.Brokers.Select(b => new[]
                {
                    $"{b.Id}", b.Address, b.Rack ?? "", b.State, b.Id == cluster.Controller ? "yes" : "", $"{b.Leads}", $"{b.Replicas}",
                }));
            if (format == Output.Table)
            {
                Output.Say($"cluster {cluster.ClusterId}: {cluster.Topics} topics, {cluster.Partitions} partitions");
                SayCount("offline", cluster.Offline);
                SayCount("below min.insync.replicas", cluster.UnderMinIsr);
                SayCount("under-replicated", cluster.UnderReplicated);
                if (cluster.Moves is { } moves)
                {
                    Output.Say($"moving to other brokers: {moves.Length} partitions, {ReplicaCommands.Left(moves)}");
                }
            }

            if (cluster.Controller < 0)
            {
                Output.Say("fed: the cluster has no controller, so writes may fail, and the leaders and replicas above are out of date; start a majority of its controllers");
                return ExitCode.Unreachable;
            }

            return code;
        });
        return new Command("cluster", "The clusters of the regions, and their brokers")
        {
            MembershipCommands.BuildList(), MembershipCommands.BuildAdd(), MembershipCommands.BuildDrain(), MembershipCommands.BuildRemove(),
            status, SettingCommands.BuildBroker(), TrafficCommands.BuildDisks(), ReplicaCommands.BuildBalance(),
        };
    }

    private static void SayCount(string what, PartitionNames partitions)
    {
        if (partitions.Count > 0)
        {
            var more = partitions.Count > partitions.First.Length ? ", …" : "";
            Output.Say($"{what}: {partitions.Count} ({string.Join(", ", partitions.First)}{more})");
        }
    }
}

using System.CommandLine;
using Protocol.Contracts.Control;

namespace Federation.Cli;

/// <summary>`fed cluster …`: the brokers of a region.</summary>
internal static class ClusterCommands
{
    public static Command Build()
    {
        var status = new Command("status", "The region's brokers, partitions that are offline or lack replicas, and replicas that move").Does(async (client, _, format, cancel) =>
        {
            var (cluster, code) = await client.GetAsync("/v1/cluster", ClusterJson.Default.ClusterResource, cancel).ConfigureAwait(false);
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
        return new Command("cluster", "The broker cluster of a region") { status, TrafficCommands.BuildDisks(), ReplicaCommands.BuildBalance() };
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

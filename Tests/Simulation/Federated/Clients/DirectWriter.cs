using Federation.Core.Homes;
using Federation.Core.TenantMoves;
using Protocol.Wire.Messages;
using Tests.Simulation.Federated.Checks;

namespace Tests.Simulation.Federated.Clients;

/// <summary>A producer without idempotence that bypasses the gateways, and writes to the only broker of a cluster.</summary>
internal sealed class DirectWriter(World world, Round round, ClusterPlan cluster)
{
    private const int PauseMs = 100;

    /// <summary>A tenant's move watches its old cluster within this time before the switch.</summary>
    private const int WatchedMs = 2_000;

    private readonly Machine _broker = world.BrokersOf(cluster.Name)[0];

    /// <summary>The tenant's cluster, or Apache Kafka if that has an old copy which is not being deleted.</summary>
    public static ClusterPlan ChooseHome(World world, string region) =>
        world.Ledger.MovesOf(new(region), "demo") is { Move: null, OldCopies: [{ IsGivenUp: false, Kind: ClusterKind.ApacheKafka } old] }
            ? world.Plan.Clusters.Single(cluster => cluster.Name == old.Cluster)
            : world.ClusterIn(region);

    /// <summary>Stays on its cluster if the tenant leaves. So the tenant must not leave, or the operator must be told (N7).</summary>
    public async Task WriteToHomeAsync(int forMs)
    {
        var (beganMs, hasLeft) = (World.NowMs, world.ClusterIn(cluster.Region) != cluster);
        using var client = Connect();
        while (World.NowMs < beganMs + forMs)
        {
            await WriteAsync(client, world.Plan[Plan.DirectTopic], isOwed: true);
            if (!hasLeft && (hasLeft = world.ClusterIn(cluster.Region) != cluster))
            {
                var isNew = World.NowMs - beganMs < WatchedMs;
                Rules.Require("N7", isNew || round.Faults.Count > 1, $"the tenant leaves {cluster.Name} while a client writes there");
            }
        }
    }

    /// <summary>
    /// Writes to a mirror on Apache Kafka, which does not refuse producers. The checks allow these records to be lost, but not the home's.
    /// </summary>
    public async Task WriteToMirrorAsync(int forMs)
    {
        var (endMs, orders) = (World.NowMs + forMs, world.Plan["orders"]);
        using var client = Connect();
        while (World.NowMs < endMs && world.RegionsOf(orders).IndexOf(cluster.Region) > 0 && world.ClusterIn(cluster.Region) == cluster)
        {
            await WriteAsync(client, orders, isOwed: false);
        }
    }

    private KafkaClient Connect() => new(world, cluster.Region) { Server = (_broker, MachineConfig.BrokerPort) };

    private async Task WriteAsync(KafkaClient client, TopicPlan topic, bool isOwed)
    {
        var partition = world.RandomOf($"direct writer to {cluster.Name}").Next(TopicPlan.Partitions);
        var write = ProducerSession.NewWrite(world, topic, partition, transaction: null);
        write.IsDirect = true;
        try
        {
            var answer = await client.CallAsync<ProduceRequest, ProduceResponse>(
                ProducerSession.RequestFor(write, topic.ClusterName, new()), 9, static _ => 0, retries: () => write.WasRetried = true);
            if (isOwed && answer.Responses[0].PartitionResponses[0] is { ErrorCode: 0 } stored)
            {
                (write.Offset, write.AcknowledgedMs) = (stored.BaseOffset, World.NowMs);
            }
        }
        catch (RequestFailedException)
        {
            // The broker is down.
        }

        await Task.Delay(PauseMs);
    }
}

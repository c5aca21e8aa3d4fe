using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>
/// A topic's home and its mirror, each with a cluster of three broker processes. A leader of either cluster is killed while idempotent producers write and while
/// applications read in both regions. At the end, both regions have the same records at the same offsets: none is lost, duplicated or reordered.
/// </summary>
public sealed class MirroredClustersTests
{
    private const string Topic = "orders";

    // The topic's name in the clusters.
    private const string Stored = $"demo.{Topic}";
    private static readonly string[] Both = ["eu", "us"];

    [Fact(Explicit = true)]
    public async Task Both_regions_have_every_record_when_a_broker_on_each_side_is_killed()
    {
        await using var home = Cluster("eu", slot: 1);
        await using var mirror = Cluster("us", slot: 2);
        BrokerTrio[] clusters = [home, mirror];
        await Task.WhenAll(clusters.Select(static cluster => cluster.StartAsync()));
        await using var regions = new TestFederation(RegionPlan.On("eu", home.Bootstrap), RegionPlan.On("us", mirror.Bootstrap)) { HasTls = false };
        string Output() => $"{regions.Output}\n-- cluster eu\n{home.Output}\n-- cluster us\n{mirror.Output}";
        await regions.StartAsync();
        await regions.FedAsync("eu", "topic", "create", Topic, "--partitions", $"{RegionsLoad.Partitions}", "--home", "eu", "--mirror", "us");
        await using var load = new RegionsLoad([new(Topic, "eu", Both)], regions.Gateway);
        await load.ContinuesAsync(Both, Output);

        // The first broker is still dead when the second one is killed.
        List<BrokerProcess> killed = [];
        foreach (var cluster in clusters)
        {
            var partitions = await cluster.UntilAsync(Stored, 3, static partition => partition.IsrNodes.Count == 3);
            var victim = partitions[0].LeaderId;
            killed.Add(cluster[victim]);
            await cluster[victim].KillAsync();
            await cluster.UntilAsync(Stored, 2, partition => partition.LeaderId != victim);
            await load.ContinuesAsync(Both, Output);
        }

        await Task.WhenAll(killed.Select(static broker => broker.StartAsync()));
        await Task.WhenAll(clusters.Select(static cluster => cluster.UntilInSyncAsync(Stored, 3)));
        await load.ContinuesAsync(Both, Output);
        await load.CheckAsync();
        await Task.WhenAll(clusters.Select(static cluster => cluster.CheckReplicasAsync(Stored, RegionsLoad.Partitions)));
    }

    /// <param name="slot">Another number for each region, because mirrored batches keep their producer ids.</param>
    private static BrokerTrio Cluster(string region, int slot) =>
        new(region, "--region-slot", $"{slot}", "--set", "default.replication.factor=3", "--set", "min.insync.replicas=2");
}

using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>
/// A federation in which eu-west uses a cluster of Apache Kafka, and the two other regions use Federation's broker. The test kills the process of eu-west (with
/// RESTARTS=1, of each region) and one Apache Kafka broker, while applications write to all regions and read from all regions.
/// </summary>
[Collection(nameof(ApacheKafka))]
public sealed class ApacheKafkaRegionsTests(ApacheKafka kafka)
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(3);
    private static readonly string[] All = ["us-east", "ap-south", "eu-west"];

    private static readonly IReadOnlyList<LoadedTopic> Topics =
    [
        new("of-eu-west", "eu-west", ["eu-west", "us-east", "ap-south"]),
        new("of-eu-west-from-us-east", "us-east", ["eu-west", "us-east", "ap-south"]),
        new("of-us-east", "us-east", ["us-east", "ap-south", "eu-west"]),
        new("of-ap-south", "ap-south", ["ap-south", "us-east", "eu-west"]),
    ];

    [Fact(Timeout = 1_800_000, Explicit = true)]
    public async Task No_record_is_lost_when_regions_and_brokers_are_killed()
    {
        kafka.Need();
        await using var regions = new TestFederation(RegionPlan.Single(All[0]), RegionPlan.Single(All[1]), RegionPlan.On(All[2], kafka.Bootstrap)) { HasTls = false };
        await regions.StartAsync();
        await CreateTopicsAsync(regions);

        await using var load = new RegionsLoad(Topics, regions.Gateway);
        Task ContinuesAsync(IReadOnlyList<string> connected) => load.ContinuesAsync(connected, () => regions.Output).WaitAsync(TestContext.Current.CancellationToken);
        await ContinuesAsync(All);
        foreach (var victim in TestSettings.Number("RESTARTS", 0) == 0 ? ["eu-west"] : All)
        {
            await regions[victim].KillAsync();
            await ContinuesAsync([.. All.Where(region => region != victim)]);
            await regions[victim].StartAsync();
            await ContinuesAsync(All);
        }

        var broker = await ReplaceableLeaderAsync();
        await kafka.KillAsync(broker);
        try
        {
            await Wait.UntilAsync(
                async () => await kafka.LeadersAsync("demo.of-eu-west", ask: (broker % 3) + 1) is [_, ..] leaders && Array.TrueForAll(leaders, leader => leader > 0 && leader != broker),
                Limit, () => $"broker {broker} is dead and still leads");
            await ContinuesAsync(All);
        }
        finally
        {
            await kafka.StartAsync(broker);
        }

        await ContinuesAsync(All);
        await load.CheckAsync();
    }

    /// <summary>Waits until all replicas in eu-west are in the ISR, because only these can become the leader. Returns a leader.</summary>
    private async Task<int> ReplaceableLeaderAsync()
    {
        using var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = kafka.Bootstrap }).Build();
        List<PartitionMetadata> partitions = [];
        await Wait.UntilClientSeesAsync(
            () =>
            {
                var topics = admin.GetMetadata(TimeSpan.FromSeconds(10)).Topics.Where(static topic => topic.Topic.StartsWith("demo.of-eu-west", StringComparison.Ordinal));
                partitions = [.. topics.SelectMany(static topic => topic.Partitions)];
                return partitions.Count > 0 && partitions.TrueForAll(static partition => partition is { Leader: > 0, InSyncReplicas.Length: 3 });
            },
            Limit,
            () => $"not all replicas are in the ISR: {string.Join("; ", partitions)}");
        return partitions[0].Leader;
    }

    private async Task CreateTopicsAsync(TestFederation regions)
    {
        // Apache Kafka creates one replica by default. With three, another broker can lead when the leader is killed. A mirror's partitions wait for their only broker.
        using (var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = kafka.Bootstrap }).Build())
        {
            await admin.CreateTopicsAsync(Topics.Where(static topic => topic.Home == "eu-west").Select(
                static topic => new TopicSpecification { Name = $"demo.{topic.Name}", NumPartitions = RegionsLoad.Partitions, ReplicationFactor = 3 }));
        }

        foreach (var topic in Topics)
        {
            await regions.FedAsync(
                topic.Home, "topic", "create", topic.Name, topic.Home == "eu-west" ? "--adopt" : $"--partitions={RegionsLoad.Partitions}", "--home", topic.Home,
                "--mirror", string.Join(',', topic.Regions.Skip(1)));
        }
    }
}

using System.Globalization;
using Broker.Core.Metadata;
using Federation.Control.Peers;
using Federation.Core.Homes;
using Kernel;
using Protocol.Wire.Messages;
using Tests.Simulation.Cluster;

namespace Tests.Simulation.Scale;

/// <summary>
/// Runs the same events at a tenth of a size and at that size, and compares the memory that each part allocates for them. That does not depend on the machine or on other
/// tests. Processor times are only printed: docs/internals/scale.md has those of the explicit tests.
/// </summary>
public sealed class ScaleTests(ITestOutputHelper output)
{
    private const int Repeats = 100;

    /// <summary>How much more an event may need at ten times the size: trees get deeper, and collections double their room at other moments.</summary>
    private const double Constant = 1.5;
    private const double Linear = 15;

    [Fact]
    public void The_work_in_a_cluster_grows_no_faster_than_it_has_to() => CompareClusters(brokers: 60, partitions: 12_000);

    [Fact]
    public void The_work_in_a_federation_grows_no_faster_than_it_has_to() => CompareFederations(clusters: (6, 6), tenants: 200);

    [Fact(Explicit = true)]
    public void A_cluster_has_100_brokers_and_100_000_partitions() => CompareClusters(brokers: 100, partitions: 100_000, printsMemory: true);

    [Fact(Explicit = true)]
    public void A_federation_has_30_clusters_and_10_000_tenants() => CompareFederations(clusters: (3, 30), tenants: 10_000, printsMemory: true);

    private static void AssertGrowth(CostMeter small, CostMeter large, Func<string, string, double> allowedOf) => Assert.All(
        large.Costs.Keys, key => Assert.InRange(large.Costs[key].Bytes, 0, allowedOf(key.Event, key.Part) * Math.Max(small.Costs[key].Bytes, 1000)));

    /// <summary>The answer to a client that asks for all topics must fit into a frame, also by its number of objects.</summary>
    private static int MetadataBytes(ClusterImage image)
    {
        var topics = image.Topics.Values.Select(static topic => new MetadataResponse.MetadataResponseTopic
        {
            Name = topic.Name,
            Partitions = [.. topic.Partitions.Select(static partition => new MetadataResponse.MetadataResponseTopic.MetadataResponsePartition
            {
                ReplicaNodes = [.. partition.Replicas], IsrNodes = [.. partition.InSync],
            })],
        });
        var bytes = MessageBytes.Write(new MetadataResponse { Topics = [.. topics] }, version: 12);
        Assert.Equal(image.Topics.Count, MessageBytes.Read<MetadataResponse>(bytes, version: 12).Topics.Count);
        return bytes.Length;
    }

    private void CompareClusters(int brokers, int partitions, bool printsMemory = false)
    {
        var (small, large) = (RunCluster(brokers / 10, partitions / 10, printsMemory), RunCluster(brokers, partitions, printsMemory));
        Print(small, large);

        // Each broker has as many replicas at both sizes. But the controller hears and chooses among all brokers, and a lost one changes more topics.
        AssertGrowth(small, large, static (name, part) => name switch
        {
            "start from a snapshot" => Linear,
            "a broker is lost" or "it returns" => part == LargeCluster.Broker ? 4 : 10,
            "a topic is created" => part == LargeCluster.Broker ? Constant : 3,
            _ => Constant,
        });
    }

    private CostMeter RunCluster(int brokers, int partitions, bool printsMemory)
    {
        const int Lost = 2;
        var cluster = new LargeCluster(brokers, partitions);
        IEnumerable<PartitionImage> All() => cluster.Image.Topics.Values.SelectMany(static topic => topic.Partitions);
        Assert.Equal(partitions, All().Count());

        var (meter, records, replicas) = (cluster.Meter, cluster.Ledger.Records, All().Count(static partition => partition.Replicas.Contains(Lost)));
        meter.Measure("a broker is lost", 1, _ => cluster.Lose(Lost));
        Assert.Equal(replicas + 1, cluster.Ledger.Records - records);
        Assert.DoesNotContain(All(), static partition => partition.Leader is Lost or PartitionImage.NoLeader || partition.InSync.Contains(Lost));
        Assert.All(cluster.Image.Topics.Values, topic => Assert.Equal(
            topic.Partitions.Index().Where(static partition => partition.Item.Leader == 1).Select(static partition => partition.Index),
            cluster.Partitions.FindTopic(topic.Id)!.Replicas.Where(static partition => partition.IsLeader).Select(static partition => partition.Index)));

        meter.Measure("it returns", 1, _ => cluster.Return(Lost));
        Assert.DoesNotContain(All(), static partition => partition.Leader != partition.Replicas[0] || partition.InSync != partition.Replicas);

        meter.Measure("an ISR changes", Repeats, i => cluster.ChangeIsr($"tenant-{i}.orders"));
        meter.Measure("a setting changes", Repeats, i => cluster.SetMinInSync($"tenant-{i}.orders", 1));
        meter.Measure("a topic is created", Repeats, i => cluster.CreateTopic($"tenant-{i}.new", LargeCluster.TopicPartitions));

        // A broker has no objects for the partitions of the others.
        Assert.Equal(All().Count(static partition => partition.Replicas.Contains(1)), cluster.Partitions.Topics.Sum(static topic => topic.Created.Count()));

        var before = printsMemory ? GC.GetTotalMemory(forceFullCollection: true) : 0;
        (ReadOnlyMemory<byte> Snapshot, ClusterImage Image, object Partitions) started = (default, ClusterImage.Empty, cluster);
        meter.Measure("start from a snapshot", 1, _ => started = cluster.StartFromSnapshot());
        var memory = printsMemory ? $", a broker's metadata and partitions {Megabytes(GC.GetTotalMemory(forceFullCollection: true) - before - started.Snapshot.Length)}" : "";
        Assert.Equal(All(), started.Image.Topics.Values.SelectMany(static topic => topic.Partitions));
        Assert.InRange(cluster.Ledger.LargestEntryBytes, 1, Limits.MaxLedgerEntryBytes / 100);
        output.WriteLine($"{brokers} brokers, {partitions} partitions: {replicas} replicas lost, largest entry {Megabytes(cluster.Ledger.LargestEntryBytes)}, "
            + $"snapshot {Megabytes(started.Snapshot.Length)}, Metadata of all topics {Megabytes(MetadataBytes(cluster.Image))}{memory}");
        GC.KeepAlive(started.Partitions);
        return meter;
    }

    private void CompareFederations((int Small, int Large) clusters, int tenants, bool printsMemory = false)
    {
        // The serializers prepare their types when they are first used.
        RunFederation(clusters.Small, tenants: 3, printsMemory: false);
        var (small, large) = (RunFederation(clusters.Small, tenants / 10, printsMemory), RunFederation(clusters.Large, tenants, printsMemory));
        Print(small, large);

        // Each cluster gets its image of each change, and a new tenant is placed among all of them. When a region fails or starts, each one reads the regions' reports.
        var more = clusters.Large / clusters.Small;
        AssertGrowth(small, large, (name, part) => (name, part) switch
        {
            ("a tenant is created", _) or ("a topic is created" or "a lease is renewed", LargeFederation.Views) => Constant * more,
            ("a topic is created" or "a lease is renewed", _) => Constant,
            (_, LargeFederation.Views) => Linear * more,
            ("a region fails over" or "it returns", LargeFederation.Machines) => Linear * Math.Min(more, 2),
            _ => Linear,
        });
    }

    private CostMeter RunFederation(int clusters, int tenants, bool printsMemory)
    {
        var federation = new LargeFederation(clusters / 3, tenants);
        Assert.Equal(clusters, federation.Regions.Sum(region => federation.Image.Tenants.Tenants.Keys.DistinctBy(tenant => federation.Image.PlacementOf(region.Id, tenant)).Count()));
        var (meter, lost, topics) = (federation.Meter, federation.Regions[0], federation.Image.Topics.Values.ToList());
        meter.Measure("ten idle seconds", 1, _ => federation.Idle(TimeSpan.FromSeconds(10)));

        var (beganMs, records) = (federation.NowMs, federation.Ledger.Records);
        meter.Measure("a region fails over", 1, _ => federation.Lose(lost));
        var (tookMs, written) = (federation.NowMs - beganMs, federation.Ledger.Records - records);
        Assert.All(federation.Image.Topics.Values, topic => Assert.Null(Assert.Single(federation.RegionOf(topic.Home).Cluster.Read([topic.HomeId!.Value])).Source));
        meter.Measure("it returns", 1, _ => federation.Return(lost));
        Assert.All(federation.Regions, region =>
        {
            var mirrored = federation.Image.Topics.Values.Where(topic => topic.Home != region.Id).ToList();
            Assert.False(region.Moving.IsAny);
            Assert.Equal(mirrored, topics.Select(topic => region.Homes.Find("", topic.HomeId!.Value)).OfType<FederatedTopic>());
            Assert.Equal(mirrored.Sum(static topic => topic.Partitions), region.Report().Mirrors.Count(static mirror => mirror.LagRecords == 0));
        });

        var reportBytes = federation.Regions.Max(static region => PeerCodec.Write(region.Report()).CalculateSize());
        var (snapshot, read) = (ReadOnlyMemory<byte>.Empty, FederationImage.Empty);
        meter.Measure("a snapshot is written", 1, _ => meter.Run(LargeFederation.Control, () => snapshot = federation.Ledger.WriteSnapshot(federation.Image)));
        var before = printsMemory ? GC.GetTotalMemory(forceFullCollection: true) : 0;
        meter.Measure("start from a snapshot", 1, _ => meter.Run(LargeFederation.Control, () => read = federation.Ledger.ReadSnapshot(snapshot)));
        var memory = printsMemory ? $", the ledger in memory {Megabytes(GC.GetTotalMemory(forceFullCollection: true) - before)}" : "";
        Assert.Equal(topics.Select(static topic => topic.HomeId), read.Topics.Values.Select(static topic => topic.HomeId));

        // A stored copy has the whole ledger in one entry.
        Assert.InRange(snapshot.Length, 1, Limits.MaxLedgerEntryBytes);
        Assert.InRange(reportBytes, 1, PeerChannel.MaxReplyBytes);
        Assert.InRange(federation.Ledger.LargestEntryBytes, 1, Limits.MaxControlEntryBytes);

        // The ledger remembers a fixed number of commands. Until it has that many, each one costs more than the last.
        for (var i = 0; i < CompletedCommand.MaxRemembered; i++)
        {
            federation.Accept(new FederationCommand.SetQuotas(LargeFederation.TenantName(0), "", "", [new("fetch", 1_000_000 + i)]));
        }

        meter.Measure("a topic is created", Repeats, i => federation.CreateTopic(i % tenants, $"new-{i}", 6, FailoverMode.Manual));
        meter.Measure("a tenant is created", Repeats / 10, i => federation.CreateTenant(tenants + i));
        meter.Measure("a lease is renewed", Repeats, _ => federation.Accept(new FederationCommand.RenewLease(lost.Id.Name)));
        output.WriteLine($"{clusters} clusters, {tenants} tenants, {topics.Count} topics: the failover of {topics.Count(topic => topic.Home == lost.Id)} takes {written} records and {tookMs} simulated ms, "
            + $"snapshot {Megabytes(snapshot.Length)}, largest report {Megabytes(reportBytes)}{memory}");
        return meter;
    }

    private static string Megabytes(long bytes) => string.Create(CultureInfo.InvariantCulture, $"{bytes / 1e6:0.##} MB");

    private void Print(CostMeter small, CostMeter large)
    {
        output.WriteLine("| event | part | a tenth: processor time, allocated | full size |");
        foreach (var (key, cost) in large.Costs)
        {
            output.WriteLine($"| {key.Event} | {key.Part} | {small.Costs[key]} | {cost} |");
        }
    }
}

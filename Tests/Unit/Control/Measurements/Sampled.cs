using Federation.Core.Homes;
using Federation.Core.Measurements;
using Kernel.Machines;

namespace Tests.Unit.Measurements;

/// <summary>Samples of clusters, and ledgers, for tests.</summary>
internal static class Sampled
{
    public static Instant At(double seconds) => new((long)(seconds * TimeSpan.TicksPerSecond));

    /// <summary>The regions eu and us, with the tenants demo, acme and globex. The topics have their home in eu, and a mirror in us.</summary>
    public static FederationLedger Ledger(params string[] acmeTopics)
    {
        var ledger = new FederationLedger();
        FederationRecord[] records =
        [
            new FederationRecord.RegionJoined("eu", 0), new FederationRecord.RegionJoined("us", 1),
            new FederationRecord.TenantCreated("acme", [], null), new FederationRecord.TenantCreated("globex", [], null),
            .. acmeTopics.Select(static name => new FederationRecord.TopicCreated("acme", name, 3, "eu", ["us"], 1, new Dictionary<string, string>())),
        ];
        Array.ForEach(records, ledger.Apply);
        return ledger;
    }

    public static BrokerSample BrokerOf(int id, int leads = 10, int replicas = 30, BrokerState state = BrokerState.Running, DiskSample? disk = null) =>
        new(id, $"b{id}:9092", null, state, leads, replicas, disk is null ? [] : [disk]);

    public static TopicSample Topic(string name, int partitions = 1, int replicas = 3, Guid id = default) => new(
        name, id, [.. Enumerable.Range(0, partitions).Select(index => new PartitionSample(index, 1, [.. Enumerable.Range(1, replicas)], [1]) { SizeBytes = 100, Log = new(0, 0) })]);

    /// <summary>A cluster of three brokers.</summary>
    public static ClusterSample ClusterAt(double seconds, params IEnumerable<TopicSample> topics) =>
        new(At(seconds), 1, [BrokerOf(1), BrokerOf(2), BrokerOf(3)], topics.ToDictionary(static topic => topic.Name));
}

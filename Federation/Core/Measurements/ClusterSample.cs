using Federation.Core.Consumers;
using Kernel.Ids;
using Kernel.Machines;

namespace Federation.Core.Measurements;

/// <summary>Whether a broker serves partitions.</summary>
public enum BrokerState
{
    Running,

    /// <summary>The controller takes it for down or starting.</summary>
    Fenced,

    /// <summary>It does not answer.</summary>
    Unreachable,
}

/// <summary>The disk of a log directory.</summary>
/// <param name="LogBytes">What the broker's partitions take of it.</param>
public sealed record DiskSample(string Directory, long TotalBytes, long FreeBytes, long LogBytes);

/// <summary>A broker.</summary>
/// <param name="Leads">The number of partitions that it leads.</param>
/// <param name="Replicas">The number of partitions that it has.</param>
public sealed record BrokerSample(int Id, string Address, string? Rack, BrokerState State, int Leads, int Replicas, IReadOnlyList<DiskSample> Disks);

/// <summary>A partition. What its brokers do not say is null.</summary>
/// <param name="Leader">-1 if there is none.</param>
public sealed record PartitionSample(int Index, int Leader, IReadOnlyList<int> Replicas, IReadOnlyList<int> InSync)
{
    /// <summary>The size of the largest replica.</summary>
    public long? SizeBytes { get; init; }

    /// <summary>Its size in tiered storage.</summary>
    public long RemoteBytes { get; init; }

    public LogSample? Log { get; init; }
}

/// <summary>A topic by its name on the cluster, with its partitions in their order.</summary>
public sealed record TopicSample(string Name, Guid Id, IReadOnlyList<PartitionSample> Partitions)
{
    /// <summary>Empty for the cluster's own topics.</summary>
    public string Tenant { get; } = QualifiedName.Parse(Name).Tenant;

    /// <summary>The sum of the known sizes; null if none is known.</summary>
    public long? SizeBytes { get; } = Partitions.Any(static partition => partition.SizeBytes is not null) ? Partitions.Sum(static partition => partition.SizeBytes) : null;

    public long RemoteBytes { get; } = Partitions.Sum(static partition => partition.RemoteBytes);
}

/// <summary>A region's cluster at one moment, as Kafka's admin requests show it. Immutable.</summary>
/// <param name="Controller">-1 if there is none.</param>
/// <param name="Topics">By their names.</param>
public sealed record ClusterSample(Instant At, int Controller, IReadOnlyList<BrokerSample> Brokers, IReadOnlyDictionary<string, TopicSample> Topics)
{
    /// <summary>Why sizes and disks are missing for a broker that runs; null if none are.</summary>
    public string? Problem { get; init; }

    /// <summary>What each tenant stores. Tenants without topics are missing.</summary>
    public IReadOnlyDictionary<string, (long? Bytes, long RemoteBytes)> Stored { get; } = Topics.Values.Where(static topic => topic.Tenant.Length > 0)
        .GroupBy(static topic => topic.Tenant).ToDictionary(
            static topics => topics.Key,
            static topics => (topics.Any(static topic => topic.SizeBytes is not null) ? topics.Sum(static topic => topic.SizeBytes) : null, topics.Sum(static topic => topic.RemoteBytes)));
}

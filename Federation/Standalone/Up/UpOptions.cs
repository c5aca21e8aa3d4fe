using Broker.Node;
using Kernel.Ids;

namespace Federation.Standalone.Up;

/// <summary>What `fed up` was asked for.</summary>
internal sealed record UpOptions
{
    /// <summary>The regions, in the order in which ports are given.</summary>
    public required IReadOnlyList<RegionId> Regions { get; init; }

    /// <summary>Clusters in each region.</summary>
    public int Clusters { get; init; } = 1;

    /// <summary>Brokers in each cluster.</summary>
    public int Brokers { get; init; } = 1;

    /// <summary>Where everything is kept.</summary>
    public required string DataFolder { get; init; }

    /// <summary>Added to every port.</summary>
    public int PortOffset { get; init; }

    /// <summary>When a record counts as written.</summary>
    public FlushMode Flush { get; init; } = FlushMode.Batch;

    /// <summary>The round trip that mirrors and forwarded writes take between regions.</summary>
    public TimeSpan Distance { get; init; }

    /// <summary>File with the schema registry's tenants, credentials and rights; null: the development tenant, open to all.</summary>
    public string? TenantsFile { get; init; }

    /// <summary>The origins whose web pages may read and write records.</summary>
    public IReadOnlyList<string> Origins { get; init; } = [];

    /// <summary>Kafka's broker properties, for the brokers of all regions.</summary>
    public IReadOnlyDictionary<string, string> Properties { get; init; } = new Dictionary<string, string>();
}

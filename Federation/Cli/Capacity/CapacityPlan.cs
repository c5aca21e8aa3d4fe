using System.Text.Json.Serialization;

namespace Federation.Cli.Capacity;

/// <summary>The result of `fed capacity`. All numbers are for one region, apart from the traffic between regions.</summary>
internal sealed record CapacityPlan
{
    public required long Regions { get; init; }

    public required long Clusters { get; init; }

    public required long BrokersPerCluster { get; init; }

    public required long Brokers { get; init; }

    public required long Gateways { get; init; }

    public required long LinkProcesses { get; init; }

    public required long Partitions { get; init; }

    /// <summary>What the brokers' disks have, with all replicas.</summary>
    public required double DiskBytes { get; init; }

    public required double ObjectStoreBytes { get; init; }

    /// <summary>Of all links together.</summary>
    public required double BytesPerSecondBetweenRegions { get; init; }

    /// <summary>Within one region, while all regions run, if gateways know the zones of their clients.</summary>
    public required double BytesPerSecondBetweenZones { get; init; }

    /// <summary>The limits of one federation that the plan exceeds, each with what helps.</summary>
    public IReadOnlyList<string> Warnings { get; init; } = [];

    /// <summary>What a process computes for its machine, by the names of the settings.</summary>
    public IReadOnlyDictionary<string, int> ProcessSize { get; init; } = new Dictionary<string, int>();

    /// <summary>The options, with the defaults of those that were not given.</summary>
    public IReadOnlyList<CapacityAssumption> Assumptions { get; init; } = [];

    /// <summary>The arithmetic, in order.</summary>
    public required IReadOnlyList<CapacityStep> Steps { get; init; }
}

/// <summary>The value of one option.</summary>
/// <param name="Value">As it can be written on the command line.</param>
internal sealed record CapacityAssumption(string Option, string Value, bool IsDefault, string Meaning);

/// <summary>One line of the arithmetic.</summary>
/// <param name="Unit">`B`, `B/s`, `records/s`, or empty for a count.</param>
/// <param name="Arithmetic">For people, with rounded numbers.</param>
internal sealed record CapacityStep(string Name, double Value, string Unit, string Arithmetic);

[JsonSourceGenerationOptions(System.Text.Json.JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(CapacityPlan))]
internal sealed partial class CapacityJson : JsonSerializerContext;

namespace Federation.Cli.Capacity;

/// <summary>What applications need, and the assumptions about machines. The initial values are the defaults of `fed capacity`.</summary>
internal sealed record CapacityInput
{
    /// <summary>Records that are written per second, in all regions together.</summary>
    public required double Rate { get; init; }

    /// <summary>Before compression.</summary>
    public double RecordBytes { get; init; } = 1_000;

    /// <summary>By which factor producers compress their batches.</summary>
    public double Compression { get; init; } = 1;

    public double RetentionSeconds { get; init; } = 7 * 86_400;

    /// <summary>With tiered storage: how long brokers keep records on their disks. Null without it.</summary>
    public double? LocalRetentionSeconds { get; init; }

    public double Replicas { get; init; } = 3;

    /// <summary>How often each record is read, in whichever region.</summary>
    public double Groups { get; init; } = 2;

    /// <summary>Each region is the home of an equal share of the records.</summary>
    public double Regions { get; init; } = 1;

    /// <summary>How many other regions get each record. Null: all.</summary>
    public double? Mirrors { get; init; }

    /// <summary>The partitions that a region's topics have in any case.</summary>
    public double Partitions { get; init; }

    /// <summary>With more than one, the others carry the load of a lost zone.</summary>
    public double Zones { get; init; } = 3;

    /// <summary>Up to how many percent networks, disks and processes are used.</summary>
    public double UtilizationPercent { get; init; } = 80;

    /// <summary>A broker's network, in each direction.</summary>
    public double NetworkBitsPerSecond { get; init; } = 25e9;

    public double Processors { get; init; } = 16;

    public double MemoryBytes { get; init; } = 64L << 30;

    /// <summary>As in the systemd unit.</summary>
    public double OpenFiles { get; init; } = 1_048_576;

    /// <summary>The size that `fed run` gives a process on such a machine.</summary>
    public Kernel.ProcessSize ProcessSize => Kernel.ProcessSize.Of(new((int)Processors, (long)MemoryBytes, (int)OpenFiles));

    public double DiskBytes { get; init; } = 16e12;

    public double DiskBytesPerSecond { get; init; } = 2e9;

    public double PartitionBytesPerSecond { get; init; } = 10e6;

    /// <summary>Produced and fetched bytes together.</summary>
    public double GatewayBytesPerSecond { get; init; } = 500e6;

    /// <summary>Sent and received bytes together.</summary>
    public double LinkBytesPerSecond { get; init; } = 500e6;

    /// <summary>Between two regions.</summary>
    public double RoundTripSeconds { get; init; } = 0.1;

    public double MaxBrokerReplicas { get; init; } = 10_000;

    public double MaxClusterBrokers { get; init; } = 100;

    public double MaxClusterPartitions { get; init; } = 100_000;
}

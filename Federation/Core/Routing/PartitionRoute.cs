namespace Federation.Core.Routing;

/// <summary>The real brokers of a partition, as Metadata has named them.</summary>
/// <param name="Leader">-1 if it has none.</param>
internal readonly record struct PartitionRoute(int Leader, int[] Replicas)
{
    public static PartitionRoute Unknown { get; } = new(-1, []);

    public int Epoch { get; init; } = -1;

    public int[] InSync { get; init; } = [];
}

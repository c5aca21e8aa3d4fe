namespace Federation.Core.Homes;

/// <summary>What a cluster says about its replica of a topic.</summary>
/// <param name="Source">The region of which it is a mirror; null if the cluster accepts writes.</param>
/// <param name="FencingEpoch">The highest one that the cluster has been given; at least 1.</param>
/// <param name="Ends">The log end offset of each partition, by number; -1 for a partition without a leader.</param>
public sealed record ReplicaState(Guid TopicId, string? Source, long FencingEpoch, IReadOnlyList<long> Ends)
{
    /// <inheritdoc cref="Protocol.Wire.Messages.DescribeHomesResponse.TopicHome.HasContinued"/>
    internal bool HasContinued { get; init; }

    /// <summary>Like <see cref="Ends"/>, the log start offsets. Empty from Apache Kafka outside moves.</summary>
    internal IReadOnlyList<long> Starts { get; init; } = [];

    /// <summary>See <see cref="SettingsVersion.Number"/>. Null from other regions, and if Kafka was not asked.</summary>
    internal long? SettingsNumber { get; init; }

    /// <summary>Whether all end offsets are known.</summary>
    public bool IsComplete => Ends.All(static end => end >= 0);

    /// <summary>Up to which offset the replica's records of a partition belong to the topic; -1 if that is unknown, or if it lacks the partition.</summary>
    /// <param name="cut">What the replica still has to remove; null for nothing.</param>
    public long UsableEnd(ReplicaCut? cut, int partition) => partition < Ends.Count ? Math.Min(Ends[partition], cut?.At(partition) ?? long.MaxValue) : -1;
}

using System.Collections.Immutable;

namespace Federation.Core.Links;

/// <summary>Some partitions of a topic; by default all.</summary>
/// <param name="owned">For each partition that the ledger knows, whether it is one of them.</param>
public readonly struct PartitionShare(ImmutableArray<bool> owned)
{
    /// <summary>No partition.</summary>
    public static PartitionShare None { get; } = new([false]);

    public bool IsEmpty => !owned.IsDefault && !owned.Contains(true);

    /// <summary>A partition that a cluster has, and the ledger does not know yet, has the owner of one that it knows.</summary>
    public bool Has(int partition) => owned.IsDefault || owned[partition % owned.Length];
}

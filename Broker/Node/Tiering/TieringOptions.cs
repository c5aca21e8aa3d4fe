using Broker.Stores;

namespace Broker.Node.Tiering;

/// <summary>Reads a partition's batches from other regions, which have the same bytes at the same offsets. Throws <see cref="IOException"/>.</summary>
/// <param name="attempt">Rises by one after each repair that has failed, so that each region gets its turn.</param>
/// <returns>Whole batches from the one that has the offset on, as a fetch returns them; none if no other region has the offset.</returns>
public delegate Task<ReadOnlyMemory<byte>> OtherRegionReader(Guid topicId, string topic, int partition, long offset, int attempt, CancellationToken cancel);

/// <summary>How a broker uses tiered storage. All brokers of a cluster must have the same store.</summary>
/// <param name="Store">The caller disposes it after the broker has stopped.</param>
public sealed record TieringOptions(IObjectStore Store)
{
    /// <summary>The default of <see cref="CacheBytes"/>.</summary>
    public const long DefaultCacheBytes = 256 * 1024 * 1024;

    /// <summary>The memory for records and indexes from the store.</summary>
    public long CacheBytes { get; init; } = DefaultCacheBytes;

    /// <summary>Gets the records of a damaged object; null: only the local log can repair one.</summary>
    public OtherRegionReader? ReadElsewhere { get; init; }

    /// <summary>The segments in one page of a manifest. Tests set a small number.</summary>
    internal int PageSegments { get; init; } = Core.Tiering.ManifestPage.DefaultSegments;
}

using Broker.Node.Partitions;
using Broker.Stores;
using Hosting;
using Kernel;

namespace Broker.Node.Tiering;

/// <summary>What the tiered partitions of a broker share.</summary>
/// <param name="Store">Its calls never do their work on the calling thread.</param>
/// <param name="Start">Begins to call a new <see cref="PartitionTier"/> until it is over. It must not block.</param>
/// <param name="RaiseEpoch">Asks the controller to raise a partition's leader epoch to at least a number. Throws <see cref="IOException"/>.</param>
internal sealed record TierServices(IObjectStore Store, RemoteCache Cache, BufferPool Buffers, Clock Clock, Action<PartitionTier> Start, Func<Partition, int, Task> RaiseEpoch)
{
    /// <summary>The time between two checks of a partition that has nothing to do.</summary>
    public TimeSpan Interval { get; init; } = TimeSpan.FromSeconds(30);

    /// <inheritdoc cref="TieringOptions.ReadElsewhere"/>
    public OtherRegionReader? ReadElsewhere { get; init; }

    /// <summary>Begins to truncate all replicas of a mirror that this broker leads at an offset. It must not block.</summary>
    public Action<Partition, long> BeginTruncation { get; init; } = static (_, _) => { };

    /// <summary>Returns a number that no other call in the cluster returns.</summary>
    public Func<ulong> NextSeed { get; init; } = static () => (ulong)Random.Shared.NextInt64();

    /// <summary>Simulations set a small size.</summary>
    public int SegmentBytes { get; init; } = Limits.MaxRemoteSegmentBytes;

    /// <summary>Large enough that requests cost little, and small enough that the first records arrive soon. Simulations set a small size.</summary>
    public int ChunkBytes { get; init; } = 4 * 1024 * 1024;

    /// <inheritdoc cref="Core.Tiering.ReplicaView.PageSegments"/>
    public Func<int?> PageSegments { get; init; } = static () => null;

    /// <summary>Limits the searches by time, each of which has a chunk in memory.</summary>
    public SemaphoreSlim Searches { get; } = new(16);

    /// <summary>For metrics.</summary>
    public RemoteCounters Counters { get; init; } = new();
}

/// <summary>What a broker has done with its object store. Change the fields with <see cref="Interlocked"/>.</summary>
internal sealed class RemoteCounters
{
    public long Requests;
    public long Errors;
    public long CopiedBytes;
    public long FetchedBytes;
    public long Repairs;
}

using Broker.Core.Replication;
using Broker.Node.Storage;
using Hosting;
using Microsoft.Extensions.Logging;

namespace Broker.Node.Partitions;

/// <summary>The options of a <see cref="PartitionTable"/>.</summary>
/// <param name="LogDirectory">Folder of the logs, one folder a partition in it, as in Kafka (`topic-0`). Owned by this process (the lock is the host's).</param>
/// <param name="Flush">When an append is committed.</param>
/// <param name="OnFailure">Called once for each log that has failed, and therefore acknowledges no more records. Must not throw.</param>
/// <param name="Storage">The storage to use; null: the real disk.</param>
public sealed record PartitionTableOptions(
    string LogDirectory, FlushMode Flush, Clock Clock, ILogger Logger, Action<string, Exception>? OnFailure = null, IStorage? Storage = null)
{
    /// <summary>This broker's id in its cluster.</summary>
    public int NodeId { get; init; } = 1;

    /// <summary>How long a follower may lag behind and stay in the ISR (replica.lag.time.max.ms).</summary>
    public TimeSpan ReplicaMaxLag { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Called when the metadata of a partition that has, or had, other replicas changed: there may be another leader to fetch from. Also called when such a
    /// partition was deleted. It must not block or throw.
    /// </summary>
    public Action<Partition>? OnAssigned { get; init; }

    /// <summary>
    /// Called with an ISR change that must be sent to the controller. The answer goes to <see cref="Partition.OnIsrChanged"/> or
    /// <see cref="Partition.OnIsrNotChanged"/>. It must not block or throw.
    /// </summary>
    public Action<Partition, IsrChange>? OnIsrChange { get; init; }

    /// <inheritdoc cref="BrokerOptions.HoldsWrites"/>
    public Func<Guid, bool>? HoldsWrites { get; init; }

    /// <inheritdoc cref="BrokerOptions.IsUncompared"/>
    public Func<Guid, bool>? IsUncompared { get; init; }

    /// <inheritdoc cref="BrokerOptions.ExpectedEnd"/>
    public Func<Guid, int, long>? ExpectedEnd { get; init; }

    /// <summary>Time between two searches for segments that retention takes (log.retention.check.interval.ms).</summary>
    public TimeSpan RetentionCheckInterval { get; init; } = TimeSpan.FromMinutes(5);

    /// <inheritdoc cref="Kernel.ProcessSize.OpenSegments"/>
    internal int OpenSegments { get; init; } = Kernel.ProcessSize.Small.OpenSegments;

    /// <summary>Null if the broker has no object store. Then tiered logs keep all records on the disk.</summary>
    internal Tiering.TierServices? Tiering { get; init; }

    /// <summary>Syncs that may run at once. Measured in docs/decisions/0001-group-commit.md. Simulations set 0 and call <see cref="IFlushable.Flush"/> themselves.</summary>
    internal int FlusherThreads { get; init; } = Kernel.ProcessSize.Small.FlushThreads;

    /// <summary>Whether consumers are sent to followers. These then ask for each new high watermark at once (KIP-1166).</summary>
    internal bool AreFollowersRead { get; init; }

    /// <summary>A file of the journal is full at this size, and a checkpoint begins at half of it. Simulations set a small one.</summary>
    internal int JournalFileBytes { get; init; } = Kernel.Limits.MaxJournalFileBytes / 2;

    /// <summary>Aborted transactions in one file of a partition's index. Simulations set a small number.</summary>
    internal int AbortedPerFile { get; init; } = Kernel.Limits.AbortedTransactionsPerFile;
}

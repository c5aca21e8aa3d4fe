using System.Collections.Immutable;
using Kernel.Ids;

namespace Broker.Core.Transactions;

/// <summary>A producer id with one of its epochs.</summary>
public readonly record struct ProducerSession(long Id, short Epoch)
{
    /// <summary>The highest epoch that a producer gets. One more is left for the markers that fence it.</summary>
    public const short MaxEpoch = short.MaxValue - 1;

    /// <summary>No producer.</summary>
    public static ProducerSession None => new(-1, -1);

    /// <summary>The same id with the next epoch.</summary>
    public ProducerSession Bumped => new(Id, (short)(Epoch + 1));
}

/// <summary>All that the coordinator knows about a transactional id. Each change stores the whole of it. Immutable.</summary>
/// <param name="Producer">The only producer that may use the id. Its epoch is also that of the markers.</param>
public sealed record TransactionMetadata(ProducerSession Producer, int TimeoutMs, TransactionState State, long UpdatedMs)
{
    /// <summary>The partitions of a transaction that has none.</summary>
    public static ImmutableSortedSet<TopicPartition> NoPartitions { get; } = ImmutableSortedSet<TopicPartition>.Empty.WithComparer(
        Comparer<TopicPartition>.Create(static (a, b) => string.CompareOrdinal(a.Topic, b.Topic) is var order and not 0 ? order : a.Partition.CompareTo(b.Partition)));

    /// <summary>The partitions of an ongoing or prepared transaction, sorted by topic.</summary>
    public ImmutableSortedSet<TopicPartition> Partitions { get; init; } = NoPartitions;

    /// <summary>
    /// The <see cref="Metadata.TopicImage.LastFailover"/> of each topic when it joined the transaction. A later failover has aborted the
    /// transaction in that topic. Transactions that an older version has stored lack these entries. They stay after a commit that has
    /// kept the producer's epoch.
    /// </summary>
    internal ImmutableDictionary<string, long> LastFailovers { get; init; } = ImmutableDictionary<string, long>.Empty;

    /// <summary>The coordinator has read the transaction's topics from its log, which may be on an old disk. Not stored.</summary>
    internal bool IsLoaded { get; init; }

    /// <summary>When the latest transaction started, in milliseconds since the Unix epoch; -1 if there was none.</summary>
    public long StartedMs { get; init; } = -1;

    /// <summary>
    /// The id that the producer had before the last change of its epoch, while it may not have heard of that change. -1 once it has used the new epoch, and if
    /// another instance has taken over.
    /// </summary>
    public long PreviousProducerId { get; init; } = -1;

    /// <summary>2 if the epoch was raised when the transaction ended (KIP-890). Partitions can then tell its markers from those of the next one.</summary>
    public short TransactionVersion { get; init; }

    /// <summary>The <see cref="TransactionCommand.HomeSince"/> with which the producer has started; 0 outside bundles. With any other, it is fenced.</summary>
    public long HomeSince { get; init; }

    /// <summary>The result is decided, and markers are being written.</summary>
    public bool IsPrepared => State is TransactionState.PrepareCommit or TransactionState.PrepareAbort;

    /// <summary>Partitions may have records of the transaction without a marker.</summary>
    public bool IsOpen => IsPrepared || State == TransactionState.Ongoing;

    /// <summary>Whether the latest transaction has ended with this result.</summary>
    public bool HasEndedWith(bool isCommit) => isCommit
        ? State is TransactionState.PrepareCommit or TransactionState.CompleteCommit
        : State is TransactionState.PrepareAbort or TransactionState.CompleteAbort;

    /// <summary>Whether this is the present producer.</summary>
    public bool IsCurrent(ProducerSession producer) => producer == Producer && producer.Epoch <= ProducerSession.MaxEpoch;

    /// <summary>Whether this is the present producer, which has not heard of its new epoch yet.</summary>
    public bool IsPrevious(ProducerSession producer) => PreviousProducerId >= 0 && producer.Id == PreviousProducerId
        && producer.Epoch == (PreviousProducerId == Producer.Id ? Producer.Epoch - 1 : ProducerSession.MaxEpoch);
}

/// <summary>A record of __transaction_state.</summary>
/// <param name="Metadata">Null for a tombstone: the id has expired.</param>
public sealed record TransactionRecord(string TransactionalId, TransactionMetadata? Metadata);

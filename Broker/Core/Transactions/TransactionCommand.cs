using Broker.Core.Metadata;
using Kernel.Ids;

namespace Broker.Core.Transactions;

/// <summary>What the <see cref="TransactionLedger"/> decides for one transactional id. A closed hierarchy.</summary>
public abstract record TransactionCommand
{
    private TransactionCommand(string transactionalId) => TransactionalId = transactionalId;

    /// <summary>The id, with its tenant's prefix.</summary>
    public string TransactionalId { get; }

    /// <summary>A producer id that no one has had, or -1. The host adds one if the reply is <see cref="TransactionReply.NeedsProducerId"/>.</summary>
    public long NewProducerId { get; init; } = -1;

    /// <summary>If the id belongs to a bundle: the fencing epoch with which this cluster last took it over, or 0. Otherwise null. The host adds it.</summary>
    public long? HomeSince { get; init; }

    /// <summary>InitProducerId. The host has checked the timeout, which every broker does.</summary>
    /// <param name="Producer">The id and epoch of a producer that recovers from an error (KIP-360); <see cref="ProducerSession.None"/> for a new instance.</param>
    public sealed record Init(string TransactionalId, int TimeoutMs, ProducerSession Producer) : TransactionCommand(TransactionalId);

    /// <summary>AddPartitionsToTxn and AddOffsetsToTxn. The host has checked that the partitions exist.</summary>
    /// <param name="IsImplicit">The partitions' leader adds them for a producer of transaction version 2.</param>
    public sealed record Add(string TransactionalId, ProducerSession Producer, IReadOnlyList<TopicPartition> Partitions, bool IsImplicit = false)
        : TransactionCommand(TransactionalId)
    {
        /// <summary>Shows the last failovers of the topics. Null: they exist only in this cluster.</summary>
        public ClusterImage? Cluster { get; init; }
    }

    /// <summary>The leader of partitions asks whether they belong to the ongoing transaction (KIP-890).</summary>
    public sealed record Verify(string TransactionalId, ProducerSession Producer, IReadOnlyList<TopicPartition> Partitions)
        : TransactionCommand(TransactionalId);

    /// <summary>EndTxn.</summary>
    /// <param name="BumpsEpoch">The producer uses transaction version 2, and continues with the epoch of the reply.</param>
    public sealed record EndTransaction(string TransactionalId, ProducerSession Producer, bool IsCommit, bool BumpsEpoch) : TransactionCommand(TransactionalId)
    {
        /// <summary>Shows the homes of the transaction's topics, and their rpo.max. Null: they exist only in this cluster.</summary>
        public ClusterImage? Cluster { get; init; }

        /// <summary>Whether a topic may have failed over although <see cref="Cluster"/> does not show that yet.</summary>
        public Func<TopicImage, bool>? IsHomeUncertain { get; init; }
    }

    /// <summary>DescribeTransactions.</summary>
    public sealed record Describe(string TransactionalId) : TransactionCommand(TransactionalId);

    /// <summary>The ongoing transaction has taken longer than its timeout.</summary>
    public sealed record TimeOut(string TransactionalId) : TransactionCommand(TransactionalId);

    /// <summary>The prepared commit must not be reported as successful: another home has committed or aborted the transaction.</summary>
    public sealed record Abandon(string TransactionalId) : TransactionCommand(TransactionalId);

    /// <summary>All partitions of the prepared transaction have their marker.</summary>
    public sealed record Complete(string TransactionalId) : TransactionCommand(TransactionalId);
}

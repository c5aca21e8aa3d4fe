using Kernel.Ids;
using Protocol.Wire;

namespace Broker.Node.Producing;

/// <summary>Lets a partition's leader ask a transaction's coordinator, before it appends the transaction's first batch (KIP-890).</summary>
internal interface ITransactionVerifier
{
    /// <summary>
    /// Returns the coordinator's error code for each partition, in order: none if the partition belongs to the producer's ongoing transaction. Ends within a time limit,
    /// and reports a failure as an error code.
    /// </summary>
    /// <param name="adds">Whether the coordinator adds the partitions to the transaction (transaction version 2). Otherwise it only checks them.</param>
    ValueTask<ErrorCode[]> VerifyAsync(string transactionalId, long producerId, short producerEpoch, IReadOnlyList<TopicPartition> partitions, bool adds);
}

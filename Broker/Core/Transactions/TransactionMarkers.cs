using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Records;

namespace Broker.Core.Transactions;

/// <summary>The markers that end one transaction, one for each of its partitions. Immutable.</summary>
/// <param name="TransactionVersion">See <see cref="TransactionMetadata.TransactionVersion"/>.</param>
public sealed record TransactionMarkers(
    string TransactionalId, ProducerSession Producer, TransactionMarker Marker, short TransactionVersion, IReadOnlyCollection<TopicPartition> Partitions)
{
    /// <summary>See <see cref="TransactionMetadata.HomeSince"/>.</summary>
    public long HomeSince { get; init; }

    /// <summary>
    /// Whether a partition needs no further attempt after this answer. If it knows a later epoch of the producer, the transaction has ended there already. After
    /// POLICY_VIOLATION, the topic's new home ends it. All other errors pass, or another coordinator takes over.
    /// </summary>
    public static bool IsSettledBy(ErrorCode answer) => answer is ErrorCode.None or ErrorCode.InvalidProducerEpoch or ErrorCode.PolicyViolation;
}

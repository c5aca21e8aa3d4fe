using Protocol.Wire;

namespace Broker.Core.Append;

/// <summary>Which markers a partition accepts, and what a producer is told if its transaction cannot be verified. The errors are those of Apache Kafka.</summary>
public static class TransactionRules
{
    /// <summary>From this version of Produce on, the leader adds the partition to the transaction (KIP-890).</summary>
    public const short MinAddingProduceVersion = 12;

    private const short MinAbortableProduceVersion = 11;
    private const int BumpingTransactionVersion = 2;

    /// <summary>The error and message of a produce response, for an error of the coordinator.</summary>
    public static (ErrorCode Error, string? Message) ProduceErrorOf(ErrorCode error, short produceVersion) => error switch
    {
        ErrorCode.TransactionAbortable when produceVersion >= MinAbortableProduceVersion => (error, null),
        ErrorCode.TransactionAbortable or ErrorCode.InvalidTxnState => (ErrorCode.InvalidTxnState, "The partition was not added to the transaction."),
        ErrorCode.ProducerFenced => (ErrorCode.InvalidProducerEpoch, null),
        ErrorCode.ConcurrentTransactions when produceVersion >= MinAddingProduceVersion => (error, null),

        // Not all producers expect these errors in a produce response. All of them retry after NOT_ENOUGH_REPLICAS.
        ErrorCode.ConcurrentTransactions or ErrorCode.NetworkException or ErrorCode.RequestTimedOut or ErrorCode.OperationNotAttempted
            or ErrorCode.CoordinatorLoadInProgress or ErrorCode.CoordinatorNotAvailable or ErrorCode.NotCoordinator =>
            (ErrorCode.NotEnoughReplicas, $"The coordinator could not verify that the partition belongs to the transaction: {error}."),
        _ => (error, null),
    };

    /// <param name="entry">Null if the partition does not know the producer.</param>
    internal static ProducerVerdict CheckMarker(in MarkerWrite marker, ProducerEntry? entry)
    {
        if (marker.ProducerId < 0 || marker.ProducerEpoch < 0)
        {
            return new(ErrorCode.InvalidProducerEpoch, Message: $"a marker cannot have the producer id {marker.ProducerId} and the epoch {marker.ProducerEpoch}");
        }

        if (entry is null)
        {
            return ProducerVerdict.Append;
        }

        // In version 2, an open transaction with the marker's epoch is the next one: the marker is a delayed repeat. The highest epoch cannot be raised.
        var endsNext = marker is { TransactionVersion: >= BumpingTransactionVersion, ProducerEpoch: < short.MaxValue }
            && marker.ProducerEpoch == entry.Epoch && entry.OpenTransactionOffset >= 0;
        if (marker.ProducerEpoch < entry.Epoch || endsNext)
        {
            return new(
                ErrorCode.InvalidProducerEpoch, Message: $"producer {marker.ProducerId} has the epoch {entry.Epoch} by now, the marker has {marker.ProducerEpoch}");
        }

        return marker.CoordinatorEpoch >= entry.CoordinatorEpoch
            ? ProducerVerdict.Append
            : new(
                ErrorCode.TransactionCoordinatorFenced,
                Message: $"the coordinator of producer {marker.ProducerId} has the epoch {entry.CoordinatorEpoch} by now, the marker has {marker.CoordinatorEpoch}");
    }
}

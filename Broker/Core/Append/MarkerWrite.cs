using Protocol.Wire.Records;

namespace Broker.Core.Append;

/// <summary>A request to end a producer's transaction in a partition.</summary>
/// <param name="CoordinatorEpoch">The leader epoch of the coordinator that decided.</param>
/// <param name="TransactionVersion">From 2 on, the producer epoch is higher than that of the transaction's records (KIP-890).</param>
public readonly record struct MarkerWrite(long ProducerId, short ProducerEpoch, bool IsCommit, int CoordinatorEpoch, int TransactionVersion)
{
    /// <summary>The record that the log gets.</summary>
    public TransactionMarker Marker => new(IsCommit, CoordinatorEpoch);
}

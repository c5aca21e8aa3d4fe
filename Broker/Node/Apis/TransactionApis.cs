using Broker.Node.Groups;
using Broker.Node.Transactions;
using Protocol.Wire;

namespace Broker.Node.Apis;

/// <summary>The APIs of the transaction coordinator, for the node's <see cref="ApiTable"/>.</summary>
internal static class TransactionApis
{
    public static IReadOnlyList<IApi> Create(TransactionCoordinator coordinator, GroupCoordinator groups) =>
    [
        new AddPartitionsToTxnApi(coordinator),
        new AddOffsetsToTxnApi(coordinator, groups),
        new EndTxnApi(coordinator),
        new DescribeTransactionsApi(coordinator),
        new ListTransactionsApi(coordinator),
    ];

    /// <summary>The code of an error. Versions before KIP-588 know PRODUCER_FENCED as INVALID_PRODUCER_EPOCH.</summary>
    public static short CodeOf(ErrorCode error, bool knowsFenced) => (short)(error == ErrorCode.ProducerFenced && !knowsFenced ? ErrorCode.InvalidProducerEpoch : error);
}

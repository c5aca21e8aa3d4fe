using Broker.Core.Transactions;
using Broker.Node.Transactions;
using Protocol.Wire.Messages;

namespace Broker.Node.Apis;

/// <summary>
/// EndTxn: commits or aborts a transaction. It is answered when the decision is committed, and the markers follow. A commit in a bundle, or in a topic with
/// rpo.max=0, is answered after its markers. From version 5 on, the producer gets a new epoch for its next transaction (KIP-890).
/// </summary>
internal sealed class EndTxnApi(TransactionCoordinator coordinator) : Api<EndTxnRequest, EndTxnResponse>
{
    private const short FirstFencedVersion = 2;
    private const short FirstBumpingVersion = 5;

    protected override async ValueTask<EndTxnResponse?> HandleAsync(RequestContext context, EndTxnRequest request)
    {
        var producer = new ProducerSession(request.ProducerId, request.ProducerEpoch);
        var end = new TransactionCommand.EndTransaction(request.TransactionalId, producer, request.Committed, context.Version >= FirstBumpingVersion)
        {
            Cluster = coordinator.Metadata,
            IsHomeUncertain = coordinator.IsHomeUncertain,
        };
        var reply = await coordinator.ExecuteAsync(end).ConfigureAwait(false);
        var next = reply is TransactionReply.Granted granted && end.BumpsEpoch ? granted.Producer : ProducerSession.None;
        return new() { ErrorCode = TransactionApis.CodeOf(reply.Error, context.Version >= FirstFencedVersion), ProducerId = next.Id, ProducerEpoch = next.Epoch };
    }
}

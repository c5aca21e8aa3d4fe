using Federation.Control.Ledger;
using Grpc.Core;
using Protocol.Contracts.Quorum;

namespace Federation.Control.Quorum;

/// <summary>Answers the observers of a single control node. The nodes of a larger quorum cannot join its ledger until it has their configuration too.</summary>
internal sealed class ObserverService(ControlStore store) : ControlQuorum.ControlQuorumBase
{
    public override Task<QuorumMessage> Ask(QuorumMessage request, ServerCallContext context) => request.Quorum.Span.SequenceEqual(store.RunId.ToByteArray())
        ? QuorumService.AnswerAsync(request, store.AnswerAsync, context.CancellationToken)
        : throw new RpcException(new(StatusCode.FailedPrecondition, "this control node has started again, or is the only one"));
}

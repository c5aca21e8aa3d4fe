using Consensus;
using Google.Protobuf;
using Grpc.Core;
using Protocol.Contracts.Quorum;

namespace Federation.Control.Quorum;

/// <summary>
/// Answers the observers of a single control node, on that node or on a relay. The nodes of a larger quorum cannot join its ledger until it
/// has their configuration too.
/// </summary>
/// <param name="replicaOf">This process's replica in a quorum; null if it has none.</param>
internal sealed class ObserverService(Func<Guid, Func<RaftMessage, CancellationToken, Task<RaftMessage>>?> replicaOf)
    : ControlQuorum.ControlQuorumBase
{
    public override Task<QuorumMessage> Ask(QuorumMessage request, ServerCallContext context) =>
        QuorumService.AnswerAsync(request, Find(request.Quorum), context.CancellationToken);

    public override Task CatchUp(QuorumMessage request, IServerStreamWriter<QuorumMessage> responseStream, ServerCallContext context) =>
        QuorumService.StreamAsync(request, Find(request.Quorum), responseStream, context.CancellationToken);

    private Func<RaftMessage, CancellationToken, Task<RaftMessage>> Find(ByteString quorum) =>
        (quorum.Length == 16 ? replicaOf(new Guid(quorum.Span)) : null)
            ?? throw new RpcException(new(StatusCode.FailedPrecondition, "this control node has started again, or is the only one"));
}

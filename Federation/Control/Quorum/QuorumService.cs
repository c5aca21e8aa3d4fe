using Consensus;
using Federation.Control.Ledger;
using Federation.Control.Peers;
using Google.Protobuf;
using Grpc.Core;
using Protocol.Contracts.Peers;
using Protocol.Contracts.Quorum;

namespace Federation.Control.Quorum;

/// <summary>Answers the other replicas of the control ledger.</summary>
internal sealed class QuorumService(QuorumLedger ledger) : ControlQuorum.ControlQuorumBase
{
    public override Task<JoinReply> Join(JoinRequest request, ServerCallContext context)
    {
        var secret = ledger.Secret;
        if (secret is not null && request.Federation.Length > 0 && !request.Federation.Span.SequenceEqual(FederationIdentity.Of(secret)))
        {
            throw new RpcException(new(StatusCode.PermissionDenied, $"the data of {request.Node} belong to another federation: check the addresses of the control nodes and the data folder"));
        }

        var reply = new JoinReply { HasLedger = ledger.HasLedger };
        if (reply.HasLedger && secret is not null && ledger.QuorumId is { } quorum)
        {
            (reply.Quorum, reply.Secret) = (ByteString.CopyFrom(quorum.ToByteArray()), ByteString.CopyFrom(secret));
        }

        return Task.FromResult(reply);
    }

    public override Task<QuorumMessage> Ask(QuorumMessage request, ServerCallContext context)
    {
        Check(request.Quorum);
        return AnswerAsync(request, ledger.AnswerAsync, context.CancellationToken);
    }

    public override Task CatchUp(QuorumMessage request, IServerStreamWriter<QuorumMessage> responseStream, ServerCallContext context)
    {
        Check(request.Quorum);
        return StreamAsync(request, ledger.AnswerAsync, responseStream, context.CancellationToken);
    }

    /// <summary>Sends a replica's responses to a fetch and to those that would follow it. See <see cref="LedgerStream"/>.</summary>
    public static async Task StreamAsync(
        QuorumMessage request, Func<RaftMessage, CancellationToken, Task<RaftMessage>> replica, IServerStreamWriter<QuorumMessage> to,
        CancellationToken cancel)
    {
        RaftMessage? next = null;
        do
        {
            await to.WriteAsync(await AnswerAsync(request, AnswerNextAsync, cancel).ConfigureAwait(false), cancel).ConfigureAwait(false);
        }
        while (next is not null);

        async Task<RaftMessage> AnswerNextAsync(RaftMessage first, CancellationToken token)
        {
            var asked = next is null ? first : next with { Mode = next.Mode | FetchMode.Ahead };
            var response = await replica(asked, token).ConfigureAwait(false);
            next = asked.NextAfter(response);
            return response;
        }
    }

    /// <summary>Passes a request to a replica, and returns its response.</summary>
    public static async Task<QuorumMessage> AnswerAsync(QuorumMessage request, Func<RaftMessage, CancellationToken, Task<RaftMessage>> replica, CancellationToken cancel)
    {
        try
        {
            return LedgerStream.Write(request.Quorum, await replica(LedgerStream.Read(request), cancel).ConfigureAwait(false));
        }
        catch (InvalidDataException e)
        {
            throw new RpcException(new(StatusCode.InvalidArgument, e.Message));
        }
        catch (Exception e) when (e is TimeoutException or OperationCanceledException)
        {
            throw new RpcException(new(StatusCode.DeadlineExceeded, "nothing to answer in time"));
        }
    }

    public override async Task<DecideReply> Decide(DecideRequest request, ServerCallContext context)
    {
        Check(request.Quorum);
        try
        {
            var command = PeerCodec.Read(new CommandRequest { Kind = request.Kind, Json = request.Json });
            var (reply, version) = await ledger.DecideHereAsync(command, context.CancellationToken).ConfigureAwait(false)
                ?? throw new RpcException(new(StatusCode.FailedPrecondition, "this node does not lead the control quorum"));
            return new DecideReply { Json = PeerCodec.Write(reply), Version = version };
        }
        catch (InvalidDataException e)
        {
            throw new RpcException(new(StatusCode.InvalidArgument, e.Message));
        }
        catch (IOException e)
        {
            throw new RpcException(new(StatusCode.Unavailable, e.Message));
        }
    }

    /// <summary>Refuses messages of another quorum: after a recovery, replicas of the old quorum must not vote in the new one.</summary>
    private void Check(ByteString quorum)
    {
        if (ledger.QuorumId is not { } own)
        {
            throw new RpcException(new(StatusCode.Unavailable, "this control node is starting"));
        }

        if (!quorum.Span.SequenceEqual(own.ToByteArray()))
        {
            throw new RpcException(new(
                StatusCode.PermissionDenied,
                "this federation's control ledger was recovered or created again, and the sender still has the old one: "
                + $"move the sender's control folder away, to control{ControlRecovery.OldSuffix}, and start it again"));
        }
    }
}

using System.Buffers;
using Broker.Node.Cluster;
using Consensus;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Broker.Node.Apis;

/// <summary>Private: receives the messages of the metadata log's quorum from other brokers of the cluster.</summary>
internal sealed class ClusterPeerApi(ClusterMember member) : Api<ClusterPeerRequest, ClusterPeerResponse>
{
    protected override ValueTask<ClusterPeerResponse?> HandleAsync(RequestContext context, ClusterPeerRequest request)
    {
        if (request.ClusterId != member.ClusterId)
        {
            return Refused(
                ErrorCode.InconsistentClusterId, $"Broker {member.NodeId} belongs to cluster {member.ClusterId}, and the request came from a broker of {request.ClusterId}.");
        }

        if (request.NodeId != member.NodeId)
        {
            return Refused(ErrorCode.BrokerIdNotRegistered, $"This is broker {member.NodeId}, not {request.NodeId}: check the addresses of the controllers.");
        }

        if (member.WhyRefused(request) is { } why)
        {
            return Refused(ErrorCode.InconsistentVoterSet, why);
        }

        if (request.Message.IsEmpty)
        {
            return new(new ClusterPeerResponse { HasMetadata = member.HasMetadata });
        }

        return member.Host is { } host
            ? AnswerAsync(host.AnswerAsync, RaftMessageCodec.Read(request.Message.Span), context.Closed)
            : Refused(ErrorCode.RequestTimedOut, "The broker has not joined the quorum yet.");
    }

    private static async ValueTask<ClusterPeerResponse?> AnswerAsync(
        Func<RaftMessage, CancellationToken, Task<RaftMessage>> answer, RaftMessage request, CancellationToken closed)
    {
        try
        {
            var bytes = new ArrayBufferWriter<byte>(256);
            RaftMessageCodec.Write(bytes, await answer(request, closed).ConfigureAwait(false));
            return new ClusterPeerResponse { HasMetadata = true, Message = bytes.WrittenMemory };
        }
        catch (TimeoutException)
        {
            // The sender repeats messages that get no response.
            return new ClusterPeerResponse { ErrorCode = (short)ErrorCode.RequestTimedOut };
        }
    }

    private static ValueTask<ClusterPeerResponse?> Refused(ErrorCode error, string message)
        => new(new ClusterPeerResponse { ErrorCode = (short)error, ErrorMessage = message });
}

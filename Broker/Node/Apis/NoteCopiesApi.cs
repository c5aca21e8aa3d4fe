using Broker.Node.Partitions;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Broker.Node.Apis;

/// <summary>NoteCopies (private key 20006): how far another region has partitions of topics with rpo.max. See <see cref="NoteCopiesRequest"/>.</summary>
internal sealed class NoteCopiesApi(PartitionTable partitions, ApiProofs proofs) : Api<NoteCopiesRequest, NoteCopiesResponse>
{
    protected override ValueTask<NoteCopiesResponse?> HandleAsync(RequestContext context, NoteCopiesRequest request)
    {
        if (!proofs.Accepts(ApiKey.NoteCopies, request.Proof))
        {
            return new(new NoteCopiesResponse { ErrorCode = (short)ErrorCode.ClusterAuthorizationFailed });
        }

        var error = ErrorCode.None;
        foreach (var copy in request.Partitions)
        {
            if (partitions.Find(copy.TopicId, copy.Index)?.NoteCopy(request.Region, copy.EndOffset, request.IsCommittedOnly) != true)
            {
                error = ErrorCode.NotLeaderOrFollower;
            }
        }

        return new(new NoteCopiesResponse { ErrorCode = (short)error });
    }
}

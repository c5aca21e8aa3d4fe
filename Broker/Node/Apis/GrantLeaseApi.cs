using Broker.Node.Partitions;
using Kernel.Machines;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Broker.Node.Apis;

/// <summary>GrantLease (private key 20005): until when this broker accepts writes for some topics. See <see cref="GrantLeaseRequest"/>.</summary>
internal sealed class GrantLeaseApi(PartitionTable partitions, ApiProofs proofs) : Api<GrantLeaseRequest, GrantLeaseResponse>
{
    protected override ValueTask<GrantLeaseResponse?> HandleAsync(RequestContext context, GrantLeaseRequest request)
    {
        // Without an incarnation, the request only reads the clock.
        if (request.Incarnation != Guid.Empty && !proofs.Accepts(ApiKey.GrantLease, request.Proof))
        {
            return new(new GrantLeaseResponse { ErrorCode = (short)ErrorCode.ClusterAuthorizationFailed });
        }

        var lease = partitions.Lease;
        lease.Grant(request.Incarnation, new Instant(request.ValidUntil), request.Topics);
        return new(new GrantLeaseResponse { Incarnation = lease.Incarnation, Clock = lease.Now.Ticks });
    }
}

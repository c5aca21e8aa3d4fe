using Broker.Node.Bundles;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Broker.Node.Apis;

/// <summary>HoldRecords (private key 20022): which records of a bundle this broker must keep. See <see cref="HoldRecordsRequest"/>.</summary>
internal sealed class HoldRecordsApi(BundleHolds holds, ApiProofs proofs) : Api<HoldRecordsRequest, HoldRecordsResponse>
{
    protected override ValueTask<HoldRecordsResponse?> HandleAsync(RequestContext context, HoldRecordsRequest request)
    {
        if (!proofs.Accepts(ApiKey.HoldRecords, request.Proof))
        {
            return new(new HoldRecordsResponse { ErrorCode = (short)ErrorCode.ClusterAuthorizationFailed });
        }

        holds.Take(request);
        return new(new HoldRecordsResponse());
    }
}

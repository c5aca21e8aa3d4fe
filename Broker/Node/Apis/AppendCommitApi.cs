using Broker.Node.Bundles;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Broker.Node.Apis;

/// <summary>AppendCommit (private key 20021): appends a record to a bundle's commit log. See <see cref="AppendCommitRequest"/>.</summary>
internal sealed class AppendCommitApi(CommitParts parts, ApiProofs proofs) : Api<AppendCommitRequest, AppendCommitResponse>
{
    protected override async ValueTask<AppendCommitResponse?> HandleAsync(RequestContext context, AppendCommitRequest request) =>
        proofs.Accepts(ApiKey.AppendCommit, request.Proof) ? await parts.AppendAsync(request).ConfigureAwait(false) : new() { ErrorCode = (short)ErrorCode.ClusterAuthorizationFailed };
}

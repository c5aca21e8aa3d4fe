using System.Text.Json;
using Federation.Control.Ledger;
using Google.Protobuf;
using Grpc.Core;
using Kernel;
using Protocol.Contracts.Peers;

namespace Federation.Control.Audit;

/// <summary>Lets other control nodes read the audit log of this one.</summary>
internal sealed class AuditService(AuditLog log) : AuditPeer.AuditPeerBase
{
    public override Task<AuditReply> Read(AuditRequest request, ServerCallContext context)
    {
        try
        {
            var query = JsonSerializer.Deserialize<AuditQuery>(request.Query.Span, LedgerJson.Options) is { Limit: > 0 and <= Limits.MaxAuditPageEntries + 1 } valid
                ? valid
                : throw new JsonException("the limit is invalid");
            return Task.FromResult(new AuditReply { Entries = { log.Read(query, context.CancellationToken).Select(static entry => ByteString.CopyFrom(AuditFiles.Write(entry))) } });
        }
        catch (Exception e) when (e is IOException or JsonException)
        {
            throw new RpcException(new(e is IOException ? StatusCode.Unavailable : StatusCode.InvalidArgument, e.Message));
        }
    }
}

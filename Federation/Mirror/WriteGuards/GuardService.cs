using Federation.Clusters.WriteGuards;
using Federation.Core.WriteGuards;
using Google.Protobuf;
using Grpc.Core;
using Protocol.Contracts.Guard;

namespace Federation.Mirror.WriteGuards;

/// <summary>Answers the <see cref="WriteGuard"/>s of all regions about this region's homes on Apache Kafka.</summary>
/// <param name="leases">Null if this process renews none.</param>
internal sealed class GuardService(CopyWaits copies, RenewedLeases? leases) : HomeGuard.HomeGuardBase
{
    private const int IdBytes = 16;

    public static Term Write(HomeTerm term) =>
        new() { TopicId = ByteString.CopyFrom(term.TopicId.ToByteArray(bigEndian: true)), HomeSince = term.Since };

    /// <summary>A malformed term matches no topic.</summary>
    public static HomeTerm Read(Term? term) =>
        term is { TopicId.Length: IdBytes } ? new(new(term.TopicId.Span, bigEndian: true), term.HomeSince) : new(Guid.Empty, -1);

    public override async Task<CopiesReply> AwaitCopies(CopiesRequest request, ServerCallContext context)
    {
        if (request.Ends.Keys.Any(static partition => (uint)partition >= Kernel.Limits.MaxPartitionsPerRequest))
        {
            throw new RpcException(new(StatusCode.InvalidArgument, "no topic has such a partition"));
        }

        var verdict = await copies.AwaitAsync(request.Topic, Read(request.Term), request.Ends).ConfigureAwait(false)
            ?? throw new RpcException(new(StatusCode.FailedPrecondition, "this process has another version of the control ledger"));
        return new() { Waiting = { verdict.Waiting }, Reason = verdict.Reason ?? "", PauseMs = (int)verdict.Pause.TotalMilliseconds };
    }

    public override Task<LeasesReply> ReadLeases(LeasesRequest request, ServerCallContext context)
    {
        var reply = new LeasesReply();
        reply.Leases.AddRange((leases?.Read() ?? []).Select(static lease =>
            new LeasesReply.Types.Lease { RemainingMs = (int)lease.Time.TotalMilliseconds, Terms = { lease.Terms.Select(Write) } }));
        return Task.FromResult(reply);
    }
}

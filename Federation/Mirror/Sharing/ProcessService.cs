using Federation.Core.Mirroring;
using Federation.Core.Regions;
using Federation.Mirror.Destination;
using Federation.Mirror.Source;
using Grpc.Core;
using Protocol.Contracts.Link;

namespace Federation.Mirror.Sharing;

/// <summary>Answers the region's other link processes.</summary>
internal sealed class ProcessService(MirrorOptions options, RegionLinks region, MirrorLoops loops, LinkLimiter limiter) : LinkProcesses.LinkProcessesBase
{
    public override Task<PingReply> Ping(PingRequest request, ServerCallContext context)
    {
        Check(request.Process);
        var reply = new PingReply { CanWork = region.CanWork };
        foreach (var (stream, demands) in limiter.Demands())
        {
            reply.Streams.Add(new PingReply.Types.Stream { DestinationRegion = stream.Destination.Name, Demands = { demands.ToDictionary() } });
        }

        return Task.FromResult(reply);
    }

    public override Task<ProcessMirrors> ReadMirrors(PingRequest request, ServerCallContext context)
    {
        Check(request.Process);
        var reply = MirrorMessages.Write(loops.Status());
        reply.Bytes.Add(loops.Mirrored().ToDictionary(static source => source.Key.Name, static source => source.Value.Bytes));
        reply.Figures.Add(loops.Figures().ToDictionary(static link => link.Key.Name, static link => MirrorMessages.Write(link.Value)));
        return Task.FromResult(reply);
    }

    public override async Task<AwaitMirrorReply> AwaitMirror(AwaitMirrorRequest request, ServerCallContext context)
    {
        Check(request.Process);
        if (options.View.Image.Version < request.LedgerVersion)
        {
            throw new RpcException(new(StatusCode.Unavailable, "this process has an older version of the ledger"));
        }

        try
        {
            await loops.WaitUntilMirroredAsync(request.Topic, needsActive: false, context.CancellationToken).ConfigureAwait(false);
            return new();
        }
        catch (MirrorFailedException e)
        {
            return new() { Failure = e.Message };
        }
    }

    private void Check(string process)
    {
        if (RegionNode.KeyOf(options.Region.Name, options.Process) is var own && own != process)
        {
            throw new RpcException(new(StatusCode.FailedPrecondition, $"this is process {own}"));
        }
    }
}

using Protocol.Transport;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Framing;

namespace Federation.Gateway.Upstream;

/// <summary>A request on its way to a broker.</summary>
/// <param name="Key">The API.</param>
/// <param name="Version">The version that client and broker use.</param>
/// <param name="ClientId">The client's own client id: brokers log it and use it in member ids.</param>
/// <param name="Body">The request, with the cluster's names.</param>
/// <param name="Frame">The client's frame, if the body has slices of it. It then stays in memory until the request was sent.</param>
/// <param name="ReservedBytes">The largest possible size of the answer, if that is much (Fetch); else 0.</param>
/// <param name="OneWay">No answer comes (Produce with acks=0).</param>
internal sealed record UpstreamRequest(
    ApiKey Key, short Version, string? ClientId, IWireMessage Body, FrameLease? Frame = null, long ReservedBytes = 0, bool OneWay = false)
{
    private bool _isReserved;

    /// <summary>Notes that the reserved bytes count against the connection from now on.</summary>
    public void Reserve() => _isReserved = true;

    /// <summary>The bytes to release; 0 when nothing was reserved.</summary>
    public long TakeReservation()
    {
        var bytes = _isReserved ? ReservedBytes : 0;
        _isReserved = false;
        return bytes;
    }

    /// <summary>The complete frame.</summary>
    /// <param name="names">See <see cref="UpstreamBroker.Names"/>.</param>
    public FrameWriter Encode(int correlationId, ImportedNames? names = null)
    {
        var body = names?.ToCluster(Body, Version) ?? Body;
        var writer = new FrameWriter();
        try
        {
            writer.BeginFrame();
            new RequestHeader((short)Key, Version, correlationId, ClientId).Write(writer);
            body.Write(writer, Version);
            writer.EndFrame();
            if (Frame is not null && writer.Splices.Count > 0)
            {
                writer.Own(Frame.Retain());
            }

            return writer;
        }
        catch
        {
            writer.Dispose();
            throw;
        }
    }
}

/// <summary>A client's frame with several holders: the request's handler, requests that wait for a connection, and every upstream frame that has slices of it.</summary>
internal sealed class FrameLease(ReceivedFrame frame) : IDisposable
{
    private int _holders = 1;

    /// <summary>The frame's size in bytes.</summary>
    public int Length { get; } = frame.Bytes.Length;

    /// <summary>Adds a holder, which must dispose the result once.</summary>
    public IDisposable Retain()
    {
        Interlocked.Increment(ref _holders);
        return this;
    }

    /// <summary>Removes a holder. The last one releases the frame.</summary>
    public void Dispose()
    {
        if (Interlocked.Decrement(ref _holders) == 0)
        {
            frame.Dispose();
        }
    }
}

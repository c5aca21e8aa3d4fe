using Federation.Gateway.Connections;
using Protocol.Transport;
using Protocol.Wire;

namespace Federation.Gateway.Pipeline;

/// <summary>Reserves the memory that a large request needs beside its frame. Small ones are not counted.</summary>
internal sealed class MemoryStep(IRequestStep next) : IRequestStep
{
    /// <summary>A decoded list of names takes up to this many times the memory of its bytes in the request.</summary>
    private const int ObjectBytesPerByte = 32;

    /// <summary>The answer for a topic that does not exist takes up to this many times the memory of its name in the request.</summary>
    private const int AnswerBytesPerByte = 4;

    public ValueTask<Answer> RunAsync(GatewayRequest r) => NeededBytes(r.Key, r.Frame.Length) is > 0 and var bytes ? ReserveAsync(r, bytes) : next.RunAsync(r);

    private async ValueTask<Answer> ReserveAsync(GatewayRequest r, long bytes) => await r.ReserveAsync(bytes).ConfigureAwait(false)
        ? await next.RunAsync(r).ConfigureAwait(false)
        : r.Connection.Refuse($"{r.Key} with {r.Frame.Length} bytes needs more memory than the tenant's other requests leave");

    private static long NeededBytes(ApiKey key, long length) => length < TenantConnection.LargeBytes ? 0 : key switch
    {
        // These consist mostly of byte fields, which are not copied out of the frame.
        ApiKey.Produce or ApiKey.OffsetCommit or ApiKey.JoinGroup or ApiKey.SyncGroup => 0,

        // It is served in parts, so only the answer needs memory.
        ApiKey.Metadata => length * AnswerBytesPerByte,
        _ => length * ObjectBytesPerByte,
    };
}

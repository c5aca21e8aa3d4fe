using Hosting;
using Kernel;
using Protocol.Transport;

namespace Federation.Bridge.Sessions;

/// <summary>The part of a tenant's memory that one request has reserved. Dispose gives it back. One owner.</summary>
internal sealed class Allowance(FrameMemory memory, Clock clock) : IDisposable
{
    /// <summary>A request is in memory as it was received, parsed, as records and as record batches.</summary>
    public const int CopiesOfRequest = 4;

    private long _bytes;

    public static Problem NoMemory { get; } = ProblemKind.Unavailable.Because("the tenant's other requests use all its memory at this gateway");

    /// <summary>Whether the tenant has any memory left.</summary>
    public bool HasRoom => memory.Left > 0;

    /// <summary>Reserves this much in all. Returns false, and changes nothing, if the tenant has too little left.</summary>
    public bool TryResize(long bytes)
    {
        if (bytes > _bytes && !memory.TryTake(bytes - _bytes))
        {
            return false;
        }

        if (bytes < _bytes)
        {
            memory.Give(_bytes - bytes);
        }

        _bytes = bytes;
        return true;
    }

    /// <summary>The same, but waits for some seconds. Throws <see cref="ProblemException"/>.</summary>
    public async ValueTask ResizeAsync(long bytes, CancellationToken cancel)
    {
        for (Attempts? attempts = null; !TryResize(bytes);)
        {
            attempts ??= new(clock, TimeSpan.FromMilliseconds(Limits.MaxMemoryWaitMs));
            await (attempts.Allows(NoMemory) ? attempts.PauseAsync(cancel) : throw new ProblemException(NoMemory)).ConfigureAwait(false);
        }
    }

    /// <summary>Counts memory that is in use already, even above the limit.</summary>
    public void Count(long bytes)
    {
        memory.Take(bytes - _bytes);
        _bytes = bytes;
    }

    public void Dispose() => Count(0);
}

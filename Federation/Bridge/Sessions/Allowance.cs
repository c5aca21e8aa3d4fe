using Hosting;
using Kernel;

namespace Federation.Bridge.Sessions;

/// <summary>The part of a tenant's memory that one request has reserved. Dispose gives it back. One owner.</summary>
internal sealed class Allowance(MemoryBudget memory, Clock clock) : IDisposable
{
    /// <summary>A request is in memory as it was received, parsed, as records and as record batches.</summary>
    public const int CopiesOfRequest = 4;

    private long _bytes;

    public static Problem NoMemory { get; } = ProblemKind.Unavailable.Because("the tenant's other requests use all its memory at this gateway");

    /// <summary>Whether the tenant has any memory left.</summary>
    public bool HasRoom => memory.HasRoom;

    /// <summary>Reserves this much in all. Returns false, and changes nothing, if the tenant has too little left.</summary>
    public bool TryResize(long bytes) => TryResize(bytes, isAdmitted: false);

    /// <summary>The same, but waits for some seconds. Throws <see cref="ProblemException"/>.</summary>
    public ValueTask ResizeAsync(long bytes, CancellationToken cancel) => ResizeAsync(bytes, isAdmitted: false, cancel);

    /// <summary>Reserves at least this much for an admitted request, which may use the <see cref="MemoryBudget.Headroom"/>.</summary>
    public bool TryGrow(long bytes) => bytes <= _bytes || TryResize(bytes, isAdmitted: true);

    /// <summary>The same, but throws <see cref="ProblemException"/>. It is for memory that a request would hold while it waits.</summary>
    public void Grow(long bytes)
    {
        if (!TryGrow(bytes))
        {
            throw new ProblemException(NoMemory);
        }
    }

    /// <summary>The same, but waits for some seconds first.</summary>
    public ValueTask GrowAsync(long bytes, CancellationToken cancel) => ResizeAsync(Math.Max(bytes, _bytes), isAdmitted: true, cancel);

    /// <summary>Counts memory that is in use already, even above the limit.</summary>
    public void Count(long bytes)
    {
        memory.Count(bytes - _bytes);
        _bytes = bytes;
    }

    public void Dispose() => Count(0);

    private bool TryResize(long bytes, bool isAdmitted)
    {
        if (bytes <= _bytes)
        {
            Count(bytes);
        }
        else if (memory.TryTake(bytes - _bytes, isAdmitted))
        {
            _bytes = bytes;
        }

        return _bytes == bytes;
    }

    private async ValueTask ResizeAsync(long bytes, bool isAdmitted, CancellationToken cancel)
    {
        for (Attempts? attempts = null; !TryResize(bytes, isAdmitted);)
        {
            attempts ??= new(clock, TimeSpan.FromMilliseconds(Limits.MaxMemoryWaitMs));
            await (attempts.Allows(NoMemory) ? attempts.PauseAsync(cancel) : throw new ProblemException(NoMemory)).ConfigureAwait(false);
        }
    }
}

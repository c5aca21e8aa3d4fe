using Protocol.Transport;

namespace Federation.Bridge.Sessions;

/// <summary>
/// A tenant's memory for one purpose. New requests are admitted up to the limit. Admitted ones may grow by half of it beyond that, so that
/// they do not wait for each other's memory. Thread-safe.
/// </summary>
/// <param name="whole">The memory of all tenants for this purpose. Its limit is twice as high.</param>
internal sealed class MemoryBudget(long limit, FrameMemory whole)
{
    private readonly Lock _gate = new();
    private readonly FrameMemory _own = new(limit, whole);

    /// <summary>What admitted requests may use beyond the limit.</summary>
    public long Headroom => limit / 2;

    public bool HasRoom => _own.Left > 0 || _own.Used == 0;

    /// <param name="isAdmitted">Whether the request holds memory already, which is given back sooner if it can continue.</param>
    public bool TryTake(long bytes, bool isAdmitted)
    {
        lock (_gate)
        {
            var (own, all) = (_own.Used + bytes, whole.Used + bytes);
            var fitsHeadroom = isAdmitted && own <= limit + Headroom && all <= 2 * (limit + Headroom);

            // A tenant that uses little is served although others have used up the memory of all.
            var isModest = own <= limit / 16 && all <= 4 * limit;
            if (!fitsHeadroom && !isModest)
            {
                return _own.TryTake(bytes);
            }

            _own.Take(bytes);
            return true;
        }
    }

    /// <summary>Counts memory that is in use already. A negative number gives memory back.</summary>
    public void Count(long bytes) => _own.Take(bytes);
}

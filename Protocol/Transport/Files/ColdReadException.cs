using Protocol.Transport.Loops;

namespace Protocol.Transport.Files;

/// <summary>A read would wait for the disk within <see cref="DiskReads.Forbid"/>. Nothing has failed, so it is no IOException.</summary>
/// <param name="load">For bytes that are being sent: waits for the disk, so that the next read of them does not.</param>
public sealed class ColdReadException(Action? load = null) : Exception("the read would wait for the disk")
{
    /// <summary>Loads the bytes on another thread, and then continues on the current loop, in a turn of the current tenant.</summary>
    internal void LoadThen(EventLoop loop, Action resume)
    {
        var tenant = loop.Tenant;
        _ = DiskReads.RunAsync(tenant, () => load?.Invoke()).ContinueWith(_ => loop.Post(resume, tenant), TaskScheduler.Default);
    }
}

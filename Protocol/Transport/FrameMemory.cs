using System.Buffers;

namespace Protocol.Transport;

/// <summary>
/// Limits how much memory a group of connections uses for frames, such as all connections of one tenant. So one tenant cannot use up the memory that the connections
/// of other tenants need. A connection that needs more than is left must wait. Thread-safe.
/// <para>
/// Several tenants together can use up the memory that all tenants share. A tenant that uses nothing may then still take one frame, as long as all together use at
/// most twice the shared limit. So the process needs memory for twice that limit.
/// </para>
/// </summary>
/// <param name="limit">In bytes.</param>
/// <param name="whole">The memory that this one is a part of; null: there is none.</param>
public sealed class FrameMemory(long limit, FrameMemory? whole = null)
{
    /// <summary>
    /// Longer arrays are not pooled: the pool rounds sizes up to a power of two and keeps arrays for a while, and a few of these would fill a small process.
    /// </summary>
    internal const int MaxPooledBytes = 16 * 1024 * 1024;

    private long _used;

    /// <summary>Bytes that are not in use.</summary>
    public long Left => Math.Max(0, Math.Min(limit - Interlocked.Read(ref _used), whole?.Left ?? long.MaxValue));

    /// <summary>Bytes that are in use. They can exceed the limit.</summary>
    public long Used => Interlocked.Read(ref _used);

    /// <summary>Whether this many bytes are within the limit.</summary>
    public bool CanEverTake(long bytes) => bytes <= limit;

    /// <summary>Takes memory if there is enough. A single frame may be longer than the limit if nothing else is in use.</summary>
    public bool TryTake(long bytes)
    {
        if (bytes > Left && (Interlocked.Read(ref _used) > 0 || whole?.AdmitsFirst(bytes) == false))
        {
            return false;
        }

        Take(bytes);
        return true;
    }

    /// <summary>Counts memory that is in use already, even above the limit.</summary>
    public void Take(long bytes)
    {
        Interlocked.Add(ref _used, bytes);
        whole?.Take(bytes);
    }

    /// <summary>Gives back memory that was taken.</summary>
    public void Give(long bytes) => Take(-bytes);

    /// <summary>Whether a part that uses nothing may take a frame although too little is left.</summary>
    private bool AdmitsFirst(long bytes) => Interlocked.Read(ref _used) is var used && (used <= 0 || used + bytes <= 2 * limit);

    /// <summary>An array for a frame, at least as long as given. <see cref="Return"/> takes it back.</summary>
    internal static byte[] Rent(int bytes) => bytes > MaxPooledBytes ? GC.AllocateUninitializedArray<byte>(bytes) : ArrayPool<byte>.Shared.Rent(bytes);

    internal static void Return(byte[] array)
    {
        if (array.Length <= MaxPooledBytes)
        {
            ArrayPool<byte>.Shared.Return(array);
        }
    }
}

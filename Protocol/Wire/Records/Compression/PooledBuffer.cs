using System.Buffers;

namespace Protocol.Wire.Records.Compression;

/// <summary>
/// Bytes that grow up to a limit, in memory from the pool. One owner, who disposes it; <see cref="Written"/> is void after the next
/// reservation and after disposal.
/// </summary>
/// <param name="maxBytes">What may be written in all.</param>
/// <param name="reader">Reads the bytes while more are written, so that the buffer holds only those that the reader still needs. Null: it holds all.</param>
internal sealed class PooledBuffer(int maxBytes, IPartReader? reader = null) : IDisposable
{
    /// <summary>The most bytes that wait for a reader: one record, or one block of a codec. Clients make far smaller ones.</summary>
    public const int MaxUnreadBytes = 32 * 1024 * 1024;

    private const int SmallestBytes = 4096;

    // Arrays beyond this go back to the collector: a pool that keeps them would hold a rare giant's memory for ever.
    private const int LargestPooledBytes = 4 * 1024 * 1024;

    private readonly IPartReader? _reader = reader;
    private readonly int _maxHeldBytes = reader is null ? maxBytes : Math.Min(maxBytes, MaxUnreadBytes);
    private byte[] _bytes = [];
    private int _count;
    private int _readBytes;

    /// <summary>What may be written in all, in bytes.</summary>
    public int MaxBytes { get; } = maxBytes;

    /// <summary>Whether a reader takes the bytes while more are written.</summary>
    public bool HasReader => _reader is not null;

    /// <summary>Whether a reservation failed only because too many bytes wait for the reader: see <see cref="MaxUnreadBytes"/>.</summary>
    public bool IsReaderBehind { get; private set; }

    /// <summary>What was written, without what the reader has read.</summary>
    public ReadOnlySpan<byte> Written => _bytes.AsSpan(0, _count);

    /// <summary>Bytes of <see cref="Written"/>.</summary>
    public int Count => _count;

    /// <summary>What may be written still.</summary>
    public int LeftBytes => MaxBytes - _readBytes - _count;

    /// <summary>
    /// At least so many writable bytes behind what was written, to be followed by <see cref="Advance"/>. False when they would exceed the
    /// limit, or when the reader needs no more.
    /// </summary>
    public bool TryReserve(int bytes, out Span<byte> span)
    {
        if (bytes > LeftBytes || (bytes > _bytes.Length - _count && !TryMakeRoom(bytes)))
        {
            span = default;
            return false;
        }

        // The pool gives more than was asked for; the limit holds all the same.
        span = _bytes.AsSpan(_count, Math.Min(_bytes.Length - _count, LeftBytes));
        return true;
    }

    /// <summary>Counts bytes that were written to a reservation.</summary>
    public void Advance(int bytes) => _count += bytes;

    /// <summary>Lets the reader read what was written. False when it needs no more.</summary>
    public bool TryRead()
    {
        if (_reader is null)
        {
            return true;
        }

        var read = _reader.Read(Written);
        if (read > 0)
        {
            Written[read..].CopyTo(_bytes);
            _readBytes += read;
            _count -= read;
        }

        return read >= 0;
    }

    public void Dispose()
    {
        GiveBack(_bytes);
        _bytes = [];
        _count = 0;
    }

    private bool TryMakeRoom(int bytes)
    {
        if (!TryRead())
        {
            return false;
        }

        if (bytes > _maxHeldBytes - _count)
        {
            IsReaderBehind = true;
            return false;
        }

        if (bytes > _bytes.Length - _count)
        {
            Grow(_count + bytes);
        }

        return true;
    }

    private void Grow(int needed)
    {
        var size = Math.Max(needed, (int)Math.Min(_maxHeldBytes, Math.Max(SmallestBytes, _bytes.Length * 2L)));
        var larger = size <= LargestPooledBytes ? ArrayPool<byte>.Shared.Rent(size) : GC.AllocateUninitializedArray<byte>(size);
        _bytes.AsSpan(0, _count).CopyTo(larger);
        GiveBack(_bytes);
        _bytes = larger;
    }

    private static void GiveBack(byte[] bytes)
    {
        if (bytes.Length is > 0 and <= LargestPooledBytes)
        {
            ArrayPool<byte>.Shared.Return(bytes);
        }
    }
}

using Microsoft.Win32.SafeHandles;
using Protocol.Transport.Files;
using Protocol.Transport.Sockets;
using Protocol.Wire.Codec;

namespace Protocol.Transport;

/// <summary>Keeps a file open that may be truncated and written again while ranges of it wait to be sent.</summary>
public interface IFileLease : IDisposable
{
    /// <summary>Whether the file still has the bytes that it had before a position. Thread-safe.</summary>
    bool IsIntactBefore(long position);
}

/// <summary>
/// A range of an open file, which the transport hands to sendfile if it is long and the connection has no TLS, and else copies. Appends behind it are fine. After a truncation below its
/// end, it cannot be read; if the file may grow again, only an <see cref="IFileLease"/> can tell that. Thread-safe.
/// </summary>
/// <param name="file">Open for reading; not owned.</param>
/// <param name="offset">Where the range begins.</param>
/// <param name="lease">What keeps the file open; disposed once, at the latest with the slice. Null: the file outlives everything.</param>
public sealed class FileSlice(SafeFileHandle file, long offset, int lengthBytes, IDisposable? lease = null) : IExternalBytes
{
    /// <summary>Shorter ranges are copied, so that many of them leave with one call to the kernel (docs/decisions/0033-path-of-records.md).</summary>
    internal const int MinSendFileBytes = 32 * 1024;

    /// <summary>So long after bytes were found in the page cache, they count as still being there.</summary>
    private const int CachedForMs = 200;

    // Keeps MoveToMemory from releasing the file during a read.
    private readonly Lock _gate = new();
    private readonly IFileLease? _truncations = lease as IFileLease;
    private IDisposable? _lease = lease;
    private byte[]? _copy;
    private Exception? _failure;
    private volatile bool _isReleased;
    private long _cachedUntilMs;

    /// <summary>The file, open for reading.</summary>
    public SafeFileHandle File => file;

    /// <summary>Where the range begins in the file, in bytes.</summary>
    public long Offset => offset;

    /// <summary>The length of the range.</summary>
    public int LengthBytes => lengthBytes;

    /// <summary>Says that the page cache has the range now, so that sending it soon needs no further check.</summary>
    public bool IsCached { init => _cachedUntilMs = value ? Environment.TickCount64 + CachedForMs : 0; }

    /// <summary>False after <see cref="MoveToMemory"/> and <see cref="Dispose"/>.</summary>
    internal bool HoldsFile => !_isReleased;

    /// <summary>
    /// Reads bytes of the range, and returns how many: at least one, unless nothing is left. Throws <see cref="EndOfStreamException"/> if the file is too short or was
    /// truncated.
    /// </summary>
    /// <param name="from">How many bytes of the range to leave out.</param>
    /// <param name="destination">Gets the bytes.</param>
    public int CopyTo(int from, Span<byte> destination)
    {
        var wanted = destination[..Math.Min(destination.Length, lengthBytes - from)];
        if (wanted.IsEmpty)
        {
            return 0;
        }

        lock (_gate)
        {
            if (_copy is null)
            {
                ThrowIfCold(from);
                return _failure is null ? Read(from, wanted) : throw new IOException(_failure.Message, _failure);
            }

            _copy.AsSpan(from, wanted.Length).CopyTo(wanted);
            return wanted.Length;
        }
    }

    /// <summary>Disposes the lease that keeps the file open, if there is one. Further calls do nothing.</summary>
    public void Dispose() => Release(copy: null, failure: null);

    /// <summary>See <see cref="StreamSocket.SendFile"/>. The result is <see cref="StreamSocket.Unsupported"/> if the slice no longer holds its file.</summary>
    internal int SendTo(StreamSocket socket, int from)
    {
        lock (_gate)
        {
            if (_isReleased)
            {
                return StreamSocket.Unsupported;
            }

            using var scope = DiskReads.Forbid();
            CheckIntact();
            ThrowIfCold(from);
            return socket.SendFile(this, from);
        }
    }

    /// <summary>Copies the range to memory and releases the file, also while it is sent. Blocks. If it fails, so do later reads.</summary>
    internal void MoveToMemory()
    {
        if (_isReleased)
        {
            return;
        }

        var copy = FrameMemory.Rent(lengthBytes);
        try
        {
            for (var done = 0; done < lengthBytes;)
            {
                done += Read(done, copy.AsSpan(done, lengthBytes - done));
            }
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            FrameMemory.Return(copy);
            Release(copy: null, e);
            return;
        }

        Release(copy, failure: null);
    }

    private int Read(int from, Span<byte> destination)
    {
        var read = RandomAccess.Read(file, destination, offset + from);
        CheckIntact();
        return read > 0 ? read : throw new EndOfStreamException($"the file ends {lengthBytes - from} bytes before the end of the slice");
    }

    /// <summary>While a slow client keeps the slice waiting, the kernel may drop its pages.</summary>
    private void ThrowIfCold(int from)
    {
        if (!_isReleased && DiskReads.IsForbidden && Environment.TickCount64 is var now && now >= _cachedUntilMs)
        {
            var isCached = PageCache.Contains(file, offset + from, lengthBytes - from);
            _cachedUntilMs = isCached ? now + CachedForMs : throw new ColdReadException(MoveToMemory);
        }
    }

    private void CheckIntact()
    {
        if (_truncations?.IsIntactBefore(offset + lengthBytes) == false)
        {
            throw new EndOfStreamException("the file was truncated before its records were sent");
        }
    }

    private void Release(byte[]? copy, Exception? failure)
    {
        lock (_gate)
        {
            // If the slice was disposed or moved while it was copied, the new copy is released instead.
            if ((copy is null && failure is null) || !_isReleased)
            {
                (_copy, copy, _failure, _isReleased) = (copy, _copy, failure, true);
            }
        }

        if (copy is not null)
        {
            FrameMemory.Return(copy);
        }

        Interlocked.Exchange(ref _lease, null)?.Dispose();
    }
}

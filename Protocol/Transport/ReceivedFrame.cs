using Protocol.Wire.Codec;

namespace Protocol.Transport;

/// <summary>A frame from the wire, without its length field, in pooled memory. Its owner disposes it once; slices of it are dead afterwards.</summary>
public sealed class ReceivedFrame : IDisposable
{
    private byte[]? _rented;
    private FrameWriter? _written;
    private readonly int _length;
    private readonly FrameMemory? _memory;

    /// <summary>Takes over an array from <see cref="FrameMemory.Rent"/> or from <see cref="System.Buffers.ArrayPool{T}.Shared"/>.</summary>
    /// <param name="memory">Gets the frame's length back when the frame is disposed; null for none.</param>
    public ReceivedFrame(byte[] rented, int length, FrameMemory? memory = null)
    {
        _rented = rented;
        _length = length;
        _memory = memory;
    }

    /// <summary>Takes over a frame as a server in this process has written it.</summary>
    internal ReceivedFrame(FrameWriter written) => (_written, _length) = (written, written.TotalBytes - sizeof(int));

    /// <summary>The frame's bytes. Not valid after <see cref="Dispose"/>. In an answer to <see cref="FrameClient.ForwardAsync"/>, the records may be missing here.</summary>
    public ReadOnlyMemory<byte> Bytes => _written is { } written ? written.Buffer[sizeof(int)..] : _rented.AsMemory(0, _length);

    /// <summary>The frame's length with all its records.</summary>
    public int Length => _length;

    /// <summary>Reads the frame from its beginning, also the records that are still in files.</summary>
    public WireReader CreateReader() => _written is { } written ? WireReader.Of(written) : new(Bytes);

    /// <summary>Gives the memory back. Further calls do nothing.</summary>
    public void Dispose()
    {
        if (Interlocked.Exchange(ref _rented, null) is { } rented)
        {
            FrameMemory.Return(rented);
            _memory?.Give(_length);
        }
        else
        {
            Interlocked.Exchange(ref _written, null)?.Dispose();
        }
    }
}

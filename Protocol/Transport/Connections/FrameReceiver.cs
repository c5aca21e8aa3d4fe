using System.Buffers;
using Protocol.Transport.Sockets;

namespace Protocol.Transport.Connections;

/// <summary>
/// Splits a stream into frames. The first bytes of a frame are received in the loop's scratch memory, the rest of a longer frame in the frame's own memory. That
/// memory grows with the bytes that have arrived, because a client can announce any length. Between frames this holds no memory. Owned by one connection.
/// </summary>
/// <param name="maxFrameBytes">Longer frames are refused; see <see cref="MaxFrameBytes"/>.</param>
/// <param name="trustedBytes">Up to this length a frame gets its memory at once; a longer one as its bytes arrive. At least the scratch memory's size.</param>
internal sealed class FrameReceiver(int maxFrameBytes, int trustedBytes)
{
    /// <summary>Frames from this length on are called large.</summary>
    private const int LargeFrameBytes = 16 * 1024;

    /// <summary>
    /// Bytes that may be received together with the end of a large frame: enough for the next length and header. If the next frame is large too, only these bytes are
    /// copied.
    /// </summary>
    private const int ReadAlongBytes = 2048;

    /// <summary>
    /// If a frame's memory is full, it gets this many times as much. So most frames are copied once at most, and a client gets no more than sixteen times the memory
    /// that it has filled.
    /// </summary>
    private const int GrowthFactor = 16;

    /// <summary>
    /// If this many bytes of a frame have arrived, and <see cref="Memory"/> has counted the frame, it gets memory for its full length: copying tens of megabytes
    /// later would delay the other connections of the loop.
    /// </summary>
    private const int GrowWholeBytes = 1024 * 1024;

    /// <summary>Longer frames are rare, so their memory has often not been used before. The kernel then needs up to a millisecond for each portion.</summary>
    private const int UsualFrameBytes = 2 * 1024 * 1024;

    /// <summary>The most bytes of such a frame that one call receives.</summary>
    private const int PortionBytes = 64 * 1024;

    private byte[]? _frame;
    private int _frameLength;
    private int _filled;
    private int _headerBytes;
    private uint _header;
    private bool _large;
    private byte[] _restArray = [];
    private int _restAt;
    private int _restEnd;
    private byte[]? _ownRest;
    private FrameMemory? _taken;

    /// <summary>Longer frames are refused.</summary>
    public int MaxFrameBytes { get; set; } = maxFrameBytes;

    /// <summary>Where large frames take their memory from; null: without a limit.</summary>
    public FrameMemory? Memory { get; set; }

    /// <summary>Whether the next frame waits for memory. Nothing may be received meanwhile; <see cref="TryNext"/> tries again.</summary>
    public bool IsStarved { get; private set; }

    /// <summary>The length that made <see cref="TryNext"/> refuse the stream.</summary>
    public int BadLength { get; private set; }

    /// <summary>Whether a length was refused. Nothing can be read after it.</summary>
    public bool IsRefused { get; private set; }

    /// <summary>Whether bytes have been received that <see cref="TryNext"/> has not looked at.</summary>
    public bool HasRest => _restAt < _restEnd;

    /// <summary>Reads once. There must be no rest. Bytes received or a negative result of <see cref="StreamSocket"/>.</summary>
    /// <param name="isDrained">Whether less came than there was room for: reading again would find nothing.</param>
    public int Receive(StreamSocket socket, byte[] scratch, out bool isDrained)
    {
        Span<byte> first = default;
        Span<byte> second = _large ? scratch.AsSpan(0, ReadAlongBytes) : scratch;
        if (_frame is { } frame)
        {
            if (_filled == frame.Length)
            {
                frame = Grow(frame);
            }

            var missing = Math.Min(frame.Length, _frameLength) - _filled;
            first = frame.AsSpan(_filled, _frameLength > UsualFrameBytes ? Math.Min(missing, PortionBytes) : missing);
            second = _filled + first.Length == _frameLength ? second : default;
        }

        var room = first.Length + second.Length;
        var received = first.IsEmpty ? socket.Receive(second, default) : socket.Receive(first, second);
        isDrained = received < room;
        if (received > 0)
        {
            var direct = Math.Min(received, first.Length);
            _filled += direct;
            _restArray = scratch;
            _restAt = 0;
            _restEnd = received - direct;
        }

        return received;
    }

    /// <summary>The next frame that is complete. False: more has to be received, or the stream was refused.</summary>
    public bool TryNext(out ReceivedFrame? frame)
    {
        frame = null;
        if (_frame is null && !IsRefused && (IsStarved || TakeLength()) && TakeMemory())
        {
            Begin();
        }

        if (_frame is null || _filled < _frameLength)
        {
            return false;
        }

        _large = _frameLength >= LargeFrameBytes;
        frame = new ReceivedFrame(_frame, _frameLength, _taken);
        _frame = null;
        _taken = null;
        return true;
    }

    /// <summary>Moves a rest out of the loop's scratch memory, because its connection stops reading for a while.</summary>
    public void KeepRest()
    {
        if (!HasRest)
        {
            ReturnOwnRest();
        }
        else if (_restArray != _ownRest)
        {
            var length = _restEnd - _restAt;
            var own = ArrayPool<byte>.Shared.Rent(length);
            _restArray.AsSpan(_restAt, length).CopyTo(own);
            ReturnOwnRest();
            _restArray = _ownRest = own;
            _restAt = 0;
            _restEnd = length;
        }
    }

    /// <summary>Gives all memory back. Nothing may be received afterwards.</summary>
    public void Drop()
    {
        if (_frame is { } frame)
        {
            FrameMemory.Return(frame);
            _frame = null;
        }

        _taken?.Give(_frameLength);
        _taken = null;
        _restAt = _restEnd = 0;
        ReturnOwnRest();
    }

    /// <summary>Takes the length field, which may arrive in parts. True when the length is known and allowed.</summary>
    private bool TakeLength()
    {
        while (_headerBytes < sizeof(int) && HasRest)
        {
            _header = (_header << 8) | _restArray[_restAt++];
            _headerBytes++;
        }

        if (_headerBytes < sizeof(int))
        {
            return false;
        }

        _frameLength = (int)_header;
        _headerBytes = 0;
        if (_frameLength > 0 && _frameLength <= MaxFrameBytes)
        {
            return true;
        }

        BadLength = _frameLength;
        IsRefused = true;
        _frameLength = 0;
        return false;
    }

    private bool TakeMemory()
    {
        IsStarved = _frameLength >= LargeFrameBytes && Memory?.TryTake(_frameLength) == false;
        _taken = IsStarved || _frameLength < LargeFrameBytes ? null : Memory;
        return !IsStarved;
    }

    private void Begin()
    {
        var rest = _restArray.AsSpan(_restAt, Math.Min(_restEnd - _restAt, _frameLength));
        _frame = FrameMemory.Rent(Math.Min(_frameLength, trustedBytes));
        rest.CopyTo(_frame);
        _filled = rest.Length;
        _restAt += rest.Length;
    }

    private byte[] Grow(byte[] full)
    {
        var isWhole = _taken is not null && _filled >= GrowWholeBytes;
        var larger = FrameMemory.Rent(isWhole ? _frameLength : (int)Math.Min(_frameLength, (long)full.Length * GrowthFactor));
        full.AsSpan(0, _filled).CopyTo(larger);
        FrameMemory.Return(full);
        _frame = larger;
        return larger;
    }

    private void ReturnOwnRest()
    {
        if (_ownRest is { } own)
        {
            ArrayPool<byte>.Shared.Return(own);
            _ownRest = null;
        }
    }
}

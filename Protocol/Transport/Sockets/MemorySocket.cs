using System.Net;
using System.Net.Sockets;
using Protocol.Transport.Connections;
using Protocol.Transport.Files;
using Protocol.Transport.Loops;
using Protocol.Wire.Codec;

namespace Protocol.Transport.Sockets;

/// <summary>
/// One end of a connection within this process. The sender hands over whole frames, and the receiver reads their bytes as from any socket. So they are copied once,
/// and all limits of the receiver apply. Both ends belong to the same loop, and tell each other when they are ready, so no poller watches them.
/// </summary>
internal sealed class MemorySocket : StreamSocket
{
    /// <summary>If this many bytes wait for the receiver, the sender waits, as it does for the kernel.</summary>
    private const int CapacityBytes = 256 * 1024;

    private readonly Queue<FrameWriter> _input = new();
    private readonly EventLoop _loop;
    private readonly bool _isClient;
    private MemorySocket _peer;

    // The length of the frames in the queue, and how much of the first one was received.
    private int _inputBytes;
    private int _receivedBytes;
    private FrameCursor _cursor;
    private bool _isBlocked;
    private bool _awaitsDisk;
    private bool _isClosed;

    private MemorySocket(EventLoop loop, bool isClient) => (_loop, _peer, _isClient) = (loop, this, isClient);

    public override IPEndPoint? LocalEnd => null;

    public override bool IsPolled => false;

    public override bool CanSendFile => false;

    public override bool HasInput => !_awaitsDisk && (_input.Count > 0 || _peer._isClosed);

    public static (MemorySocket Client, MemorySocket Server) CreatePair(EventLoop loop)
    {
        var (client, server) = (new MemorySocket(loop, isClient: true), new MemorySocket(loop, isClient: false));
        (client._peer, server._peer) = (server, client);
        return (client, server);
    }

    /// <summary>Takes over a frame, and disposes it when it was received. Returns false if the sender has to wait.</summary>
    public bool TrySend(FrameWriter frame)
    {
        // As with TCP, the sender learns of the end when it receives. If it failed here, it would lose the answers that it has not received yet.
        if (_peer._isClosed || frame.TotalBytes == 0)
        {
            frame.Dispose();
            return true;
        }

        _isBlocked = _peer._inputBytes >= CapacityBytes;
        if (_isBlocked)
        {
            return false;
        }

        _peer._input.Enqueue(frame);
        _peer._inputBytes += frame.TotalBytes;
        _peer.Report(Interest.Read);
        return true;
    }

    /// <summary>Takes the next frame as it is, if its records are ranges of files that are long on average. The caller disposes it. Null: the frame has to be received.</summary>
    /// <param name="maxFrameBytes">The longest frame to take, without its length field.</param>
    public FrameWriter? TakeWithFiles(int maxFrameBytes) =>
        _receivedBytes == 0 && _input.TryPeek(out var frame) && HasLongRanges(frame) && frame.TotalBytes - sizeof(int) <= maxFrameBytes ? TakeFirst() : null;

    public override int Receive(Span<byte> first, Span<byte> second)
    {
        if (_input.Count == 0)
        {
            return _peer._isClosed ? 0 : WouldBlock;
        }

        var received = 0;
        while (!_awaitsDisk && received < first.Length + second.Length && _input.TryPeek(out var frame))
        {
            if (received > 0 && _receivedBytes == 0 && HasLongRanges(frame))
            {
                // The receiver may want to take this frame as it is.
                break;
            }

            received += ReceivePiece(frame, received < first.Length ? first[received..] : second[(received - first.Length)..]);
        }

        return received == 0 && _awaitsDisk ? WouldBlock : received;
    }

    public override int Send(OutputGather output, bool more) => throw new NotSupportedException("frames are sent whole");

    public override int Send(ReadOnlySpan<byte> bytes) => throw new NotSupportedException("frames are sent whole");

    public override int SendFile(FileSlice slice, int from) => Unsupported;

    public override SocketException? ConnectFailure() => null;

    public override void Close()
    {
        if (_isClosed)
        {
            return;
        }

        _isClosed = true;
        Ready = Interest.None;
        DropInput();
        if (_isClient)
        {
            // The calls fail now, and their callers may then reuse the memory of their records. Answers own their memory, so they can still be received.
            _peer.DropInput();
        }

        _peer.Report(Interest.Read | Interest.Write | Interest.Broken);
    }

    /// <summary>Other external bytes are always copied. For example, a slow client must not hold chunks of the cache of tiered storage, which all tenants share.</summary>
    private static bool HasLongRanges(FrameWriter frame)
    {
        var splices = frame.Splices;
        for (var i = 0; i < splices.Count; i++)
        {
            if (splices[i].Records.External is not FileSlice)
            {
                return false;
            }
        }

        return splices.Count > 0 && (frame.TotalBytes - frame.MemoryBytes) / splices.Count >= FileSlice.MinSendFileBytes;
    }

    private int ReceivePiece(FrameWriter frame, Span<byte> destination)
    {
        _cursor.TryPiece(frame, out var memory, out var external, out var from, out var length);
        var count = Math.Min(length, destination.Length);
        if (external is null)
        {
            memory.Span[..count].CopyTo(destination);
        }
        else
        {
            count = Copy(external, from, destination[..count]);
        }

        _cursor.Move(frame, count);
        _receivedBytes += count;
        if (_receivedBytes == frame.TotalBytes)
        {
            TakeFirst().Dispose();
        }

        return count;
    }

    /// <summary>Returns 0 if the bytes have to be read from the disk first.</summary>
    private int Copy(IExternalBytes external, int from, Span<byte> destination)
    {
        try
        {
            using var scope = DiskReads.Forbid();
            return external.CopyTo(from, destination);
        }
        catch (ColdReadException cold)
        {
            _awaitsDisk = true;
            cold.LoadThen(_loop, () =>
            {
                _awaitsDisk = false;
                Report(Interest.Read);
            });
            return 0;
        }
    }

    private FrameWriter TakeFirst()
    {
        var frame = _input.Dequeue();
        _inputBytes -= frame.TotalBytes;
        (_receivedBytes, _cursor) = (0, default);
        if (_peer._isBlocked && _inputBytes < CapacityBytes)
        {
            _peer._isBlocked = false;
            _peer.Report(Interest.Write);
        }

        return frame;
    }

    private void DropInput()
    {
        while (_input.Count > 0)
        {
            TakeFirst().Dispose();
        }
    }

    /// <summary>Tells this end's connection what it can do, after the other end's turn.</summary>
    private void Report(Interest ready)
    {
        if (!_isClosed)
        {
            _loop.Report(this, ready);
        }
    }
}

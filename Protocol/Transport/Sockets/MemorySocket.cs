using System.Buffers;
using System.Net;
using System.Net.Sockets;
using Protocol.Transport.Loops;

namespace Protocol.Transport.Sockets;

/// <summary>
/// One end of a connection within this process. Both ends belong to the same loop, and tell each other when they are ready, so no poller watches them. An end holds memory only
/// while it has bytes that were not received.
/// </summary>
internal sealed class MemorySocket : StreamSocket
{
    /// <summary>The most bytes that wait for the receiver. The sender then waits, as it does for the kernel.</summary>
    private const int CapacityBytes = 256 * 1024;

    private readonly Signal _signal;
    private MemorySocket _peer;
    private byte[]? _input;
    private int _start;
    private int _end;
    private bool _isBlocked;
    private bool _isClosed;

    private MemorySocket(EventLoop loop) => (_signal, _peer) = (new(this, loop), this);

    public override IPEndPoint? LocalEnd => null;

    public override bool IsPolled => false;

    public override bool CanSendFile => false;

    public override bool HasInput => _input is not null || _peer._isClosed;

    public static (MemorySocket Client, MemorySocket Server) CreatePair(EventLoop loop)
    {
        var (client, server) = (new MemorySocket(loop), new MemorySocket(loop));
        (client._peer, server._peer) = (server, client);
        return (client, server);
    }

    public override int Receive(Span<byte> first, Span<byte> second)
    {
        if (_input is null)
        {
            return _peer._isClosed ? 0 : WouldBlock;
        }

        var received = MoveTo(first) + MoveTo(second);
        if (_start == _end)
        {
            DropInput();
            if (_peer._isBlocked)
            {
                _peer._isBlocked = false;
                _peer._signal.Raise(Interest.Write);
            }
        }

        return received;
    }

    public override int Send(OutputGather output, bool more)
    {
        var sent = 0;
        foreach (var segment in output.Segments)
        {
            var result = Send(segment.Span);
            if (result < segment.Length)
            {
                return result < 0 && sent == 0 ? result : sent + Math.Max(0, result);
            }

            sent += result;
        }

        return sent;
    }

    public override int Send(ReadOnlySpan<byte> bytes)
    {
        if (_peer._isClosed)
        {
            Failure = "the other end has closed it";
            return Failed;
        }

        var count = Math.Min(bytes.Length, CapacityBytes - _peer._end);
        _isBlocked |= count < bytes.Length;
        if (count == 0)
        {
            return bytes.IsEmpty ? 0 : WouldBlock;
        }

        bytes[..count].CopyTo((_peer._input ??= ArrayPool<byte>.Shared.Rent(CapacityBytes)).AsSpan(_peer._end));
        _peer._end += count;
        _peer._signal.Raise(Interest.Read);
        return count;
    }

    public override int SendFile(FileSlice slice, int from) => Unsupported;

    public override SocketException? ConnectFailure() => null;

    public override void Close()
    {
        if (!_isClosed)
        {
            _isClosed = true;
            DropInput();
            _peer._signal.Raise(Interest.Read | Interest.Write | Interest.Broken);
        }
    }

    private int MoveTo(Span<byte> destination)
    {
        var count = Math.Min(destination.Length, _end - _start);
        _input.AsSpan(_start, count).CopyTo(destination);
        _start += count;
        return count;
    }

    private void DropInput()
    {
        if (_input is { } input)
        {
            ArrayPool<byte>.Shared.Return(input);
        }

        (_input, _start, _end) = (null, 0, 0);
    }

    /// <summary>Tells an end's connection what it can do, after the other end's turn.</summary>
    private sealed class Signal(MemorySocket socket, EventLoop loop) : LoopWork
    {
        private Interest _ready;

        public override string Tenant => socket.Tenant;

        public void Raise(Interest ready)
        {
            if (_ready == Interest.None)
            {
                loop.Post(this);
            }

            _ready |= ready;
        }

        public override void Run()
        {
            (var ready, _ready) = (_ready, Interest.None);
            if (!socket._isClosed)
            {
                socket.Sink?.OnReady(ready);
            }
        }
    }
}

using Protocol.Transport.Files;
using Protocol.Transport.Loops;
using Protocol.Transport.Sockets;

namespace Protocol.Transport.Connections;

/// <summary>
/// One socket on one loop: reads frames while its side wants them, sends what is in line, and watches the socket for exactly what it waits for.
/// Everything happens on the loop's thread. Once closed it stays closed and holds no memory.
/// </summary>
internal abstract class FrameConnection(EventLoop loop, FrameReceiver receiver) : LoopWork, IReadySink
{
    /// <summary>
    /// After so many bytes a connection stops reading if other work waits. So a request that a gateway forwards leaves before the next large one is read, and the
    /// cluster handles one while the other arrives. Less would cost more turns for the same bytes.
    /// </summary>
    private const int MinReadBytes = 64 * 1024;

    private readonly SendQueue _sendQueue = new();
    private StreamSocket? _socket;
    private Interest _watched;
    private bool _isBlocked;
    private bool _awaitsDisk;
    private bool _isReadable;
    private volatile bool _isClosed;
    private long _lastActiveMs = Environment.TickCount64;

    public EventLoop Loop => loop;

    /// <summary>The connection's socket; null before <see cref="Open"/>.</summary>
    protected StreamSocket? Socket => _socket;

    /// <summary>Splits the received bytes into frames.</summary>
    protected FrameReceiver Receiver => receiver;

    /// <summary>Whether the loop has it in line for a turn.</summary>
    public bool IsDue { get; set; }

    /// <summary>How long nothing has come or gone. Any thread may ask.</summary>
    protected long SilentMs => Environment.TickCount64 - Volatile.Read(ref _lastActiveMs);

    /// <summary>Any thread may ask. True before the peer can see the close.</summary>
    protected bool IsClosed => _isClosed;

    /// <summary>Whether the peer has ended its side of the stream.</summary>
    protected bool IsReadEnded { get; private set; }

    /// <summary>Whether the kernel has all sent bytes. An encrypted connection may still hold some of them.</summary>
    protected bool IsFlushed => _socket?.HasOutput != true;

    /// <summary>Whether frames are wanted now.</summary>
    protected abstract bool WantsFrames { get; }

    private bool CanRead => !IsClosed && !IsReadEnded && WantsFrames;

    /// <summary>Begins, on the loop's thread. The connection owns the socket from now on, which no poller watches yet.</summary>
    public void Open(StreamSocket socket)
    {
        if (IsClosed)
        {
            socket.Close();
            return;
        }

        _socket = socket;
        socket.Polled.Sink = this;

        // After a TLS handshake, the socket may already hold bytes.
        loop.TurnLater(this);
        if (!socket.IsPolled)
        {
            return;
        }

        try
        {
            loop.Poller.Add(socket.Polled, _watched = Interest.Read);
        }
        catch (IOException e)
        {
            // The machine's limit of watched descriptors.
            Close(e);
        }
    }

    public void OnReady(Interest ready)
    {
        NoteActivity();
        if ((ready & Interest.Broken) != 0 && !CanRead)
        {
            // Nothing to read that would say why, and nobody to send to.
            Close(null);
            return;
        }

        _isBlocked &= (ready & Interest.Write) == 0;
        _isReadable |= (ready & Interest.Read) != 0;
        Work();
    }

    /// <summary>The turn that <see cref="EventLoop.TurnLater"/> has asked for.</summary>
    public sealed override void Run()
    {
        IsDue = false;
        Work();
    }

    /// <summary>An item's bytes have all been handed to the kernel, and its frame has been disposed. Must not close the connection: see <see cref="OnFlushed"/>.</summary>
    public abstract void OnSent(Outgoing item);

    /// <summary>Closes the socket and gives everything back. May be called again.</summary>
    /// <param name="reason">Why; null for an ordinary end.</param>
    public void Close(Exception? reason)
    {
        if (IsClosed)
        {
            return;
        }

        _isClosed = true;
        if (_socket is { } socket)
        {
            if (socket.IsPolled)
            {
                loop.Poller.Remove(socket.Polled);
            }

            socket.Close();
        }

        receiver.Drop();
        _sendQueue.Drop(OnDropped);
        OnClosed(reason);
    }

    /// <summary>Takes one frame and owns it.</summary>
    protected abstract void OnFrame(ReceivedFrame frame);

    /// <summary>Handles the next frame without receiving its bytes, if that is possible: see <see cref="MemorySocket.TakeWithFiles"/>.</summary>
    protected virtual bool TryTakeWithFiles() => false;

    /// <summary>The peer sends nothing more; what it sent before has been handled or waits until frames are wanted again.</summary>
    protected abstract void OnReadEnded();

    /// <summary>A frame's length was refused. The connection is closed afterwards.</summary>
    protected abstract void OnRefused(int length);

    /// <summary>The next frame waits for memory. <see cref="WantsFrames"/> must be false until it is time to try again.</summary>
    protected virtual void OnStarved()
    {
    }

    /// <summary>An item was dropped unsent; its frame has been disposed.</summary>
    protected abstract void OnDropped(Outgoing item);

    /// <summary>Called once.</summary>
    protected abstract void OnClosed(Exception? reason);

    /// <summary>What other threads have put in line is to be taken over now.</summary>
    protected virtual void BeforeSend()
    {
    }

    /// <summary>Something has been sent, or there was nothing to send.</summary>
    protected virtual void OnFlushed()
    {
    }

    /// <summary>Something has come or gone now.</summary>
    protected void NoteActivity() => Volatile.Write(ref _lastActiveMs, Environment.TickCount64);

    /// <summary>Puts an item in line. It leaves with the turn that is under way or the next one.</summary>
    protected void Enqueue(Outgoing item) => _sendQueue.Add(item);

    private void Work()
    {
        try
        {
            Pump();
            if (_isReadable || (CanRead && _socket?.HasInput == true))
            {
                Read();
            }

            if (!IsClosed && _socket is { } socket)
            {
                receiver.KeepRest();
                Watch();
                if (CanRead && (_isReadable || receiver.HasRest || socket.HasInput))
                {
                    loop.TurnLater(this);
                }
            }
        }
        catch (Exception e)
        {
            // Whatever goes wrong on a connection ends this connection and not the loop.
            Close(e);
        }
    }

    /// <summary>Handles what was received and sends what that leads to, until one of them has to wait, or the loop's round is over.</summary>
    private void Pump()
    {
        do
        {
            while (CanRead && receiver.TryNext(out var frame))
            {
                OnFrame(frame!);
                if (receiver.HasRest && loop.IsRoundOver)
                {
                    break;
                }
            }

            if (receiver.IsStarved)
            {
                OnStarved();
            }

            if (IsClosed)
            {
                return;
            }

            Send();
            if (receiver.IsRefused && !IsClosed)
            {
                OnRefused(receiver.BadLength);
                Close(null);
            }
        }
        while (CanRead && receiver.HasRest && !loop.IsRoundOver);
    }

    private void Read()
    {
        var bytes = 0L;
        var isDrained = false;
        _isReadable = false;
        while (!isDrained && CanRead && !receiver.HasRest)
        {
            if (bytes > 0 && ((bytes >= MinReadBytes && loop.HasWork) || loop.IsRoundOver))
            {
                // The connection does not wait for the poller: meanwhile, its tenant would lose its share of the time.
                _isReadable = true;
                return;
            }

            if (TryTakeWithFiles())
            {
                Pump();
                continue;
            }

            var received = receiver.Receive(_socket!, loop.Scratch, out isDrained);
            switch (received)
            {
                case StreamSocket.WouldBlock:
                    return;
                case StreamSocket.Failed:
                    Close(new ConnectionBrokenException(_socket!.Failure));
                    return;
                case 0:
                    IsReadEnded = true;
                    OnReadEnded();
                    return;
                default:
                    bytes += received;
                    Pump();
                    break;
            }
        }
    }

    private void Send()
    {
        BeforeSend();
        if (!_isBlocked && !_awaitsDisk && !_sendQueue.IsEmpty && _socket is { } socket)
        {
            switch (Flush(socket))
            {
                case SendResult.Blocked:
                    _isBlocked = true;
                    break;
                case SendResult.Yield:
                    loop.TurnLater(this);
                    break;
                case SendResult.Failed:
                    Close(new ConnectionBrokenException(socket.Failure));
                    return;
            }
        }

        if (!_isBlocked && _socket is { HasOutput: true } encrypted)
        {
            var result = encrypted.Flush();
            if (result == StreamSocket.Failed)
            {
                Close(new ConnectionBrokenException(encrypted.Failure));
                return;
            }

            _isBlocked = result == StreamSocket.WouldBlock;
        }

        OnFlushed();
    }

    /// <summary>Null if the next bytes have to be read from the disk first.</summary>
    private SendResult? Flush(StreamSocket socket)
    {
        try
        {
            return _sendQueue.Flush(socket, loop.Gather, this);
        }
        catch (ColdReadException cold)
        {
            _awaitsDisk = true;
            cold.LoadThen(loop, () =>
            {
                _awaitsDisk = false;
                loop.TurnLater(this);
            });
            return null;
        }
    }

    private void Watch()
    {
        var wanted = (CanRead ? Interest.Read : 0) | (_isBlocked || _socket!.HasOutput ? Interest.Write : 0);
        if (wanted != _watched && _socket!.IsPolled)
        {
            _watched = wanted;
            loop.Poller.Change(_socket.Polled, wanted);
        }
    }
}

/// <summary>The kernel says that the connection is gone: the ordinary way for one to end, not worth a log line.</summary>
internal sealed class ConnectionBrokenException(string message) : IOException(message);

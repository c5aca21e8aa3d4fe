using System.Diagnostics;
using System.Net;
using Kernel;
using Microsoft.Extensions.Logging;
using Protocol.Transport.Loops;
using Protocol.Transport.Sockets;
using Protocol.Transport.Sockets.Tls;
using Protocol.Wire;

namespace Protocol.Transport.Connections;

/// <summary>
/// The server's side of one connection. It passes frames to the handler in order, as <see cref="RequestOrder"/> allows, and sends responses in the order of the
/// requests. It stops reading while a request waits to start, while too many requests are pending, while the client does not read its responses, while the
/// client is muted, and before the connection closes.
/// </summary>
internal sealed class ServerConnection(FrameServer server, EventLoop loop, AcceptedConnection accepted, FrameServerOptions options)
    : FrameConnection(loop, new FrameReceiver(options.MaxFrameBytes, Limits.UnreceivedFrameBytes))
{
    /// <summary>How long a connection whose next frame waits for memory is not read.</summary>
    private static readonly TimeSpan MemoryPause = TimeSpan.FromMilliseconds(20);

    private readonly IConnectionHandler _handler = options.Accept(accepted);
    private readonly ILogger _log = options.Logger;
    private readonly CancellationTokenSource _closed = new();
    private readonly long _sinceMs = Environment.TickCount64;
    private RequestOrder _order;
    private volatile TlsHandshake? _handshake;

    /// <summary>The next request, if it must wait for earlier ones, or for its turn (<see cref="IConnectionHandler.PaceOf"/>).</summary>
    private ReceivedFrame? _next;
    private ApiKey _nextKey;
    private long _nextSince;
    private ResponseSlot? _first;
    private ResponseSlot? _last;
    private int _underWay;
    private long _underWayBytes;
    private long _unsentBytes;
    private int _mutes;
    private bool _isEncrypted;
    private bool _isEnding;
    private bool _hasSaidGoodbye;
    private bool _isLastEnqueued;
    private Exception? _failure;
    private bool _isStarved;
    private long _starvedSinceMs;

    /// <summary>The handler of the connection's requests.</summary>
    public IConnectionHandler Handler => _handler;

    /// <summary>The client's address.</summary>
    public IPAddress Address => accepted.Remote.Address;

    public override string Tenant => _handler.TenantName;

    /// <summary>Whether the server counts it among the connections with TLS that have not signed in. The server sets it.</summary>
    public bool AwaitsSignIn { get; set; }

    /// <summary>
    /// Whether the client has been silent for too long, or takes too long for the TLS handshake. Any thread may ask; only the loop's thread knows whether the
    /// connection may be closed for it.
    /// </summary>
    public bool IsOverdue => IsSilent || IsHandshakeOverdue;

    protected override bool WantsFrames => _next is null && HasRoom && !_isStarved;

    private bool CanBeginNext => _next is not null && HasRoom && _order.Allows(RequestOrder.CourseOf(_nextKey));

    private bool HasRoom =>
        !_isEnding && _mutes == 0 && _underWay < Limits.MaxInFlightPerConnection && _underWayBytes < Limits.MaxInFlightBytesPerConnection
        && _unsentBytes < Limits.MaxUnsentAnswerBytesPerConnection;

    private bool IsSilent => options.MaxIdle >= TimeSpan.Zero && SilentMs >= options.MaxIdle.TotalMilliseconds;

    private bool IsHandshakeOverdue => _handshake is not null && Environment.TickCount64 - _sinceMs >= options.MaxHandshake.TotalMilliseconds;

    /// <summary>Takes over an accepted socket, and begins with the TLS handshake if the server has certificates. On the loop's thread.</summary>
    public void Accept(StreamSocket socket)
    {
        if (options.Tls is not { } tls || IsClosed)
        {
            Open(socket);
            return;
        }

        var handshake = _handshake = new(Loop, TlsSocket.OfServer(socket, tls), LoopTenants.NotSignedIn, origin: Address.ToString(), Opened, Failed);
        handshake.Wait();

        void Opened(StreamSocket encrypted)
        {
            _handshake = null;
            Open(encrypted);
        }

        // A client that only disconnects, such as a health check, gets no log line.
        void Failed(Exception failure) => Close(failure is IOException and not TlsHandshakeException ? null : failure);
    }

    /// <summary>Applies the handler's limits to the next frames.</summary>
    public void LimitFrames()
    {
        Receiver.MaxFrameBytes = Math.Min(options.MaxFrameBytes, _handler.MaxFrameBytes);
        Receiver.Memory = _handler.Memory;
        if (AwaitsSignIn && Tenant != LoopTenants.NotSignedIn)
        {
            server.NoteSignedIn(this);
        }
    }

    /// <summary>Reads nothing more and closes once what is under way has been answered.</summary>
    public void Drain()
    {
        _isEnding = true;
        Loop.TurnLater(this);
    }

    /// <summary>
    /// Reads nothing more, and closes once what is under way has been answered, or after a short time. After a lost answer, the client would not know whether its
    /// request was carried out, and many clients would write their records a second time. On the loop's thread.
    /// </summary>
    public void CloseSoon()
    {
        _isEnding = true;
        if (_underWay == 0 && IsFlushed)
        {
            Close(null);
        }
        else
        {
            Loop.Timers.Schedule(new LoopTimer(() => Loop.Post(() => Close(null), Tenant)), TimeSpan.FromMilliseconds(Limits.HalfClosedMs));
        }
    }

    /// <summary>Closes the connection if it is still overdue and its handler has no request of it. On the loop's thread.</summary>
    public void CloseIfOverdue()
    {
        if (IsHandshakeOverdue)
        {
            Close(new TlsHandshakeException($"the client did not complete it within {options.MaxHandshake.TotalSeconds:0.#} s"));
        }
        else if (_first is null && IsSilent)
        {
            // Only a request that waits for its answer keeps a silent connection open. Answers that the client does not read do not.
            Close(null);
        }
    }

    /// <summary>The answer to a request that had to wait is there, or its handler has failed.</summary>
    public void OnAnswered(ResponseSlot slot, Exception? failure)
    {
        if (IsClosed)
        {
            slot.DropFrame();
            slot.Release();
        }
        else
        {
            LimitFrames();
            Prepare(slot, failure);
            Loop.TurnLater(this);
        }
    }

    public override void OnSent(Outgoing item)
    {
        var slot = (ResponseSlot)item;
        NoteActivity();
        _underWay--;
        _underWayBytes -= slot.RequestBytes;
        _unsentBytes -= slot.AnswerBytes;
        _hasSaidGoodbye |= slot.CloseAfter;
        _handler.OnAnswerSent(slot.Key, slot.QueueTicks, Stopwatch.GetTimestamp() - slot.AnsweredAt);
        if (slot.Mute > TimeSpan.Zero)
        {
            Loop.Timers.Schedule(new LoopTimer(Unmute), slot.Mute);
        }

        slot.Release();
    }

    protected override void OnFrame(ReceivedFrame frame)
    {
        _starvedSinceMs = 0;
        if (!_isEncrypted && Socket is TlsSocket tls)
        {
            _isEncrypted = true;
            _handler.OnServerName(tls.ServerName);
            _handler.OnEncrypted(tls.ClientCertificate);
        }

        var key = RequestOrder.KeyOf(frame.Bytes.Span);
        if (_handler.PaceOf(key, frame.Bytes)?.TakeTurn(Stopwatch.GetTimestamp()) is { Ticks: > 0 } wait)
        {
            MuteFor(wait);
        }

        if (_mutes == 0 && _order.Allows(RequestOrder.CourseOf(key)))
        {
            Begin(frame, key, queueTicks: 0);
        }
        else
        {
            (_next, _nextKey, _nextSince) = (frame, key, Stopwatch.GetTimestamp());
        }
    }

    protected override void OnStarved()
    {
        if (_isStarved)
        {
            return;
        }

        // A muted client does not wait for memory. The next frame is tried again when the connection wants one.
        if (!WantsFrames)
        {
            _starvedSinceMs = 0;
            return;
        }

        var now = Environment.TickCount64;
        _starvedSinceMs = _starvedSinceMs == 0 ? now : _starvedSinceMs;
        if (now - _starvedSinceMs > Limits.MaxMemoryWaitMs)
        {
            TransportLog.MemoryShort(_log, accepted.Remote);
            Close(null);
            return;
        }

        _isStarved = true;
        Loop.Timers.Schedule(new LoopTimer(TryAgain), MemoryPause);

        void TryAgain()
        {
            _isStarved = false;
            Loop.TurnLater(this);
        }
    }

    /// <summary>Begins the request that had to wait, if it need not any more; answers leave as soon as nothing before them is missing.</summary>
    protected override void BeforeSend()
    {
        if (CanBeginNext)
        {
            var next = _next!;
            _next = null;
            Begin(next, _nextKey, Stopwatch.GetTimestamp() - _nextSince);
        }

        // Nothing follows an answer that closes the connection: the client would take a later answer for the missing one.
        while (!_isLastEnqueued && _first is { IsAnswered: true } slot)
        {
            _isLastEnqueued = slot.CloseAfter;
            _first = slot.Later;
            slot.Later = null;
            if (_first is null)
            {
                _last = null;
            }

            // From here on it is the client that may be silent: the request may have waited for longer than that.
            NoteActivity();
            Enqueue(slot);
        }
    }

    private void Begin(ReceivedFrame frame, ApiKey key, long queueTicks)
    {
        var slot = ResponseSlot.Take(this, frame.Bytes.Length, key);
        slot.QueueTicks = queueTicks;
        _order.Begin(slot.Course);
        _underWay++;
        _underWayBytes += slot.RequestBytes;
        if (_last is null)
        {
            _first = slot;
        }
        else
        {
            _last.Later = slot;
        }

        _last = slot;
        try
        {
            var isAnswered = slot.Follow(_handler.HandleAsync(frame, _closed.Token));
            LimitFrames();
            if (isAnswered)
            {
                Prepare(slot, null);
            }
            else if (_handler.IsLastRequestUnfinished)
            {
                _order.End(slot.Course);
                _order.Begin(slot.Course = RequestCourse.Alone);
            }
        }
        catch (Exception e)
        {
            Prepare(slot, e);
        }
    }

    protected override void OnFlushed()
    {
        if (_failure is not null || (IsFlushed && (_hasSaidGoodbye || (_isEnding && _underWay == 0))))
        {
            Close(_failure);
        }
        else if (CanBeginNext)
        {
            // The bytes that were just sent made room for the next request.
            Loop.TurnLater(this);
        }
    }

    // The client may have ended only its own side.
    protected override void OnReadEnded() => CloseSoon();

    protected override void OnRefused(int length)
    {
        TransportLog.LengthRefused(_log, accepted.Remote, ForeignProtocol.Describe(length));
        _handler.OnRefused();
    }

    protected override void OnDropped(Outgoing item) => ((ResponseSlot)item).Release();

    protected override void OnClosed(Exception? reason)
    {
        _handshake?.Cancel();
        _handshake = null;
        if (reason is TlsHandshakeException)
        {
            server.Handshakes.Failed(accepted.Remote, reason.Message);
        }
        else if (reason is not (null or ConnectionBrokenException))
        {
            TransportLog.ConnectionFailed(_log, accepted.Remote, reason);
        }

        for (var slot = _first; slot is not null;)
        {
            // Those that are not answered yet find the connection closed when they are.
            var next = slot.Later;
            slot.Later = null;
            if (slot.IsAnswered)
            {
                slot.DropFrame();
                slot.Release();
            }

            slot = next;
        }

        _first = _last = null;
        _next?.Dispose();
        _next = null;
        Guarded(_closed.Cancel);
        Guarded(_handler.OnClosed);
        server.Forget(this);
    }

    private void Guarded(Action cleanUp)
    {
        try
        {
            cleanUp();
        }
        catch (Exception e)
        {
            TransportLog.CloseFailed(_log, accepted.Remote, e);
        }
    }

    private void Prepare(ResponseSlot slot, Exception? failure)
    {
        if (failure is not null)
        {
            _failure ??= failure;
            _isEnding = true;
            return;
        }

        slot.AnsweredAt = Stopwatch.GetTimestamp();
        _order.End(slot.Course);
        _isEnding |= slot.CloseAfter;
        _unsentBytes += slot.AnswerBytes;
        if (slot.Mute > TimeSpan.Zero)
        {
            _mutes++;
        }
    }

    private void MuteFor(TimeSpan time)
    {
        _mutes++;
        Loop.Timers.Schedule(new LoopTimer(Unmute), time);
    }

    private void Unmute()
    {
        _mutes--;
        Loop.TurnLater(this);
    }
}

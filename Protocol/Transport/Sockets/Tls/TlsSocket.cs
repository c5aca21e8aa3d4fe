using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace Protocol.Transport.Sockets.Tls;

/// <summary>
/// A connection that is encrypted with TLS, on the server's or the client's side. It works like any other socket of a loop, but it may hold received or written
/// bytes in this process: see <see cref="StreamSocket.HasInput"/> and <see cref="StreamSocket.HasOutput"/>.
/// </summary>
internal sealed class TlsSocket : StreamSocket
{
    /// <summary>The most bytes that are encrypted at once: two full records.</summary>
    private const int PieceBytes = 32 * 1024;

    /// <summary>More than encryption adds to a piece.</summary>
    private const int OverheadBytes = 1024;

    private readonly StreamSocket _socket;
    private readonly TlsPipe _pipe;
    private readonly SslStream _stream;
    private readonly Func<SslStream, Task> _shake;
    private Task? _handshake;
    private ValueTask<int> _readable;
    private bool _isProbing;
    private bool _isClosed;

    private TlsSocket(StreamSocket socket, Func<SslStream, Task> shake)
    {
        _socket = socket;
        _shake = shake;
        _pipe = new TlsPipe(socket);
        _stream = new SslStream(_pipe);
    }

    /// <summary>The server's side. Nothing can be received or sent before <see cref="TryOpen"/> has returned true.</summary>
    public static TlsSocket OfServer(StreamSocket socket, TlsServer server) => new(socket, stream => stream.AuthenticateAsServerAsync(server.Select, null));

    /// <summary>The client's side. Nothing can be sent before <see cref="TryOpen"/> has returned true.</summary>
    public static TlsSocket OfClient(StreamSocket socket, TlsClient client, string host) => new(socket, stream => stream.AuthenticateAsClientAsync(client.CreateOptions(host)));

    /// <summary>Whether the handshake is complete.</summary>
    public bool IsOpen { get; private set; }

    /// <summary>The client's certificate, on the server's side; null before the handshake, or if the client has none.</summary>
    public X509Certificate2? ClientCertificate => IsOpen ? _stream.RemoteCertificate as X509Certificate2 : null;

    /// <summary>The host name that the client has asked for (SNI); empty if it has sent none.</summary>
    public string ServerName => _stream.TargetHostName;

    public override PollSource Polled => _socket.Polled;

    public override IPEndPoint? LocalEnd => _socket.LocalEnd;

    public override bool CanSendFile => false;

    public override bool HasInput => IsOpen && !_isClosed && (_pipe.HasInput || IsReadable());

    public override bool HasOutput => _pipe.HasOutput;

    /// <summary>
    /// Continues the handshake with the bytes that have arrived. False: more have to arrive, or <see cref="HasOutput"/> bytes have to be sent. Throws
    /// <see cref="IOException"/> when the handshake fails.
    /// </summary>
    public bool TryOpen()
    {
        while (!IsOpen && !Shake())
        {
            switch (Fill())
            {
                case WouldBlock:
                    return false;
                case Failed:
                    throw new IOException(Failure);
                case 0:
                    throw new IOException("the server closed the connection during the TLS handshake");
            }
        }

        return true;
    }

    public override int Receive(Span<byte> first, Span<byte> second)
    {
        try
        {
            return ReceiveDecrypted(first, second);
        }
        catch (Exception e) when (e is IOException or AuthenticationException)
        {
            Failure = e.GetBaseException().Message;
            return Failed;
        }
    }

    /// <summary>Encrypts into the pipe's buffer, and sends only when that is full. The caller sends the rest with <see cref="Flush"/>.</summary>
    public override int Send(OutputGather output, bool more)
    {
        var sent = 0;
        foreach (var segment in output.Segments)
        {
            for (var rest = segment.Span; !rest.IsEmpty;)
            {
                var piece = rest[..Math.Min(rest.Length, PieceBytes)];
                if (!_pipe.HasRoomFor(piece.Length + OverheadBytes) && Flush() is var result and < 0)
                {
                    return result == WouldBlock && sent > 0 ? sent : result;
                }

                _stream.Write(piece);
                rest = rest[piece.Length..];
                sent += piece.Length;
            }
        }

        return sent;
    }

    public override int Send(ReadOnlySpan<byte> bytes) => throw new NotSupportedException("TLS over TLS");

    public override int SendFile(FileSlice slice, int from) => Unsupported;

    public override int Flush()
    {
        var result = _pipe.Send();
        Failure = result == Failed ? _socket.Failure : Failure;
        return result;
    }

    public override SocketException? ConnectFailure() => _socket.ConnectFailure();

    public override void Close()
    {
        if (_isClosed)
        {
            return;
        }

        _isClosed = true;
        if (IsOpen)
        {
            // Tells the client that the connection ends on purpose, and not because of an attack. Errors no longer matter.
            try
            {
                _ = _stream.ShutdownAsync();
                _ = _pipe.Send();
            }
            catch (Exception e) when (e is IOException or InvalidOperationException or AuthenticationException)
            {
            }
        }

        _socket.Close();
        _stream.Dispose();

        // Reading the exception of an aborted handshake marks it as observed.
        _ = _handshake?.Exception;
    }

    private int ReceiveDecrypted(Span<byte> first, Span<byte> second)
    {
        var total = 0;
        while (total < first.Length + second.Length)
        {
            if (IsReadable())
            {
                _readable.GetAwaiter().GetResult();
                _isProbing = false;
                var read = _stream.Read(total < first.Length ? first[total..] : second[(total - first.Length)..]);
                if (read == 0)
                {
                    break;
                }

                total += read;
            }
            else if (total > 0 && _pipe.WasDrained)
            {
                // Another call to the kernel would most likely find nothing. The poller reports what has arrived since.
                break;
            }
            else if (Fill() is var received and < 0)
            {
                return total > 0 ? total : received;
            }
        }

        return total;
    }

    /// <summary>Continues the handshake. Returns true once it is complete. Throws <see cref="TlsHandshakeException"/>.</summary>
    private bool Shake()
    {
        _handshake ??= _shake(_stream);
        if (!_handshake.IsCompleted)
        {
            return false;
        }

        // If the handshake failed, this sends the other side an alert with the reason.
        _ = _pipe.Send();
        if (_handshake.Exception?.InnerException is { } failure)
        {
            throw new TlsHandshakeException(failure.GetBaseException().Message, failure);
        }

        return IsOpen = true;
    }

    /// <summary>Receives encrypted bytes, and sends the replies that TLS itself requires.</summary>
    private int Fill()
    {
        var received = _pipe.Receive();
        Failure = received == Failed ? _socket.Failure : Failure;
        _ = _pipe.Send();
        return received;
    }

    /// <summary>
    /// Whether a read would return at once, with decrypted bytes, the end of the stream or an error. A read of zero bytes finds out, and holds no buffer while
    /// it waits.
    /// </summary>
    private bool IsReadable()
    {
        if (!_isProbing)
        {
            _isProbing = true;
            _readable = _stream.ReadAsync(Memory<byte>.Empty);
        }

        return _readable.IsCompleted;
    }
}

/// <summary>The TLS handshake failed, for example because one side does not speak TLS, or does not accept the other side's certificate.</summary>
internal sealed class TlsHandshakeException(string message, Exception? cause = null) : IOException(message, cause);

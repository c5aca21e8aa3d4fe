using System.Buffers;
using System.Threading.Tasks.Sources;

namespace Protocol.Transport.Sockets.Tls;

/// <summary>
/// The encrypted side of an <see cref="System.Net.Security.SslStream"/> on an event loop. A read waits until the loop has received more bytes, and continues
/// inside <see cref="Receive"/>. A write never waits: the loop sends the bytes with <see cref="Send"/>. So all TLS work runs on the caller's thread. Between
/// records the pipe holds no memory.
/// </summary>
internal sealed class TlsPipe(StreamSocket socket) : Stream, IValueTaskSource<int>
{
    /// <summary>Room for two TLS records of the largest size.</summary>
    private const int ReceiveBytes = 36 * 1024;

    /// <summary>The buffer for long answers. The kernel gets it with one call, and it stays in the processor's cache.</summary>
    private const int SendBytes = 256 * 1024;

    /// <summary>With more bytes than this, the buffer gets its full size at once, so that it does not grow by several copies.</summary>
    private const int ShortOutputBytes = 16 * 1024;

    private ManualResetValueTaskSourceCore<int> _read;
    private Memory<byte> _wanted;
    private bool _isWaiting;
    private bool _hasEnded;
    private byte[]? _input;
    private int _inputAt;
    private int _inputEnd;
    private byte[]? _output;
    private int _outputAt;
    private int _outputEnd;

    /// <summary>Whether some received bytes have not been read.</summary>
    public bool HasInput => _inputAt < _inputEnd;

    /// <summary>Whether some written bytes have not been sent.</summary>
    public bool HasOutput => _outputAt < _outputEnd;

    /// <summary>Whether the last <see cref="Receive"/> took all bytes that the kernel had.</summary>
    public bool WasDrained { get; private set; }

    public override bool CanRead => true;
    public override bool CanSeek => false;
    public override bool CanWrite => true;
    public override long Length => throw new NotSupportedException();
    public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

    /// <summary>Whether so many bytes should be written before the earlier ones are sent.</summary>
    public bool HasRoomFor(int bytes) => _outputEnd + bytes <= SendBytes;

    /// <summary>Receives once, and completes a waiting read. All earlier bytes must have been read. Returns the socket's result.</summary>
    public int Receive()
    {
        _input ??= ArrayPool<byte>.Shared.Rent(ReceiveBytes);
        var received = socket.Receive(_input, default);
        WasDrained = received < _input.Length;
        _inputAt = 0;
        _inputEnd = Math.Max(0, received);
        _hasEnded |= received == 0;
        if (_isWaiting && received >= 0)
        {
            _isWaiting = false;
            var wanted = _wanted;
            _wanted = default;
            _read.SetResult(Take(wanted.Span));
        }

        ReturnInput();
        return received;
    }

    /// <summary>Sends the written bytes. The next call sends what remains. Returns the socket's result, or 0 if there was nothing to send.</summary>
    public int Send()
    {
        var sent = 0;
        while (HasOutput)
        {
            var done = socket.Send(_output.AsSpan(_outputAt, _outputEnd - _outputAt));
            if (done < 0)
            {
                return done;
            }

            _outputAt += done;
            sent += done;
        }

        ReturnOutput();
        return sent;
    }

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (HasInput || _hasEnded)
        {
            return new(Take(buffer.Span));
        }

        _read.Reset();
        _wanted = buffer;
        _isWaiting = true;
        return new(this, _read.Version);
    }

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override int Read(Span<byte> buffer) => HasInput || _hasEnded ? Take(buffer) : throw new IOException("the TLS stream reads what has not been received");

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        var length = _outputEnd - _outputAt;
        if (_output is null || _output.Length - _outputEnd < buffer.Length)
        {
            var needed = length + buffer.Length;
            var larger = ArrayPool<byte>.Shared.Rent(needed > ShortOutputBytes ? Math.Max(needed, SendBytes) : needed);
            _output.AsSpan(_outputAt, length).CopyTo(larger);
            ReturnOutput();
            _output = larger;
            _outputEnd = length;
        }

        buffer.CopyTo(_output.AsSpan(_outputEnd));
        _outputEnd += buffer.Length;
    }

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        Write(buffer.Span);
        return default;
    }

    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken)
    {
        Write(buffer, offset, count);
        return Task.CompletedTask;
    }

    public override void Flush()
    {
    }

    public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    int IValueTaskSource<int>.GetResult(short token) => _read.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource<int>.GetStatus(short token) => _read.GetStatus(token);

    void IValueTaskSource<int>.OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _read.OnCompleted(continuation, state, token, flags);

    protected override void Dispose(bool disposing)
    {
        _inputAt = _inputEnd = _outputAt = _outputEnd = 0;
        _hasEnded = true;
        ReturnInput();
        ReturnOutput();
        base.Dispose(disposing);
    }

    private int Take(Span<byte> buffer)
    {
        var count = Math.Min(buffer.Length, _inputEnd - _inputAt);
        _input.AsSpan(_inputAt, count).CopyTo(buffer);
        _inputAt += count;
        if (count > 0)
        {
            ReturnInput();
        }

        return count;
    }

    private void ReturnInput()
    {
        if (!HasInput && _input is { } input)
        {
            _input = null;
            ArrayPool<byte>.Shared.Return(input);
        }
    }

    private void ReturnOutput()
    {
        if (_output is { } output)
        {
            _output = null;
            _outputAt = _outputEnd = 0;
            ArrayPool<byte>.Shared.Return(output);
        }
    }
}

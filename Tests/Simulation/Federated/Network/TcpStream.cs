using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;

namespace Tests.Simulation.Federated.Network;

/// <summary>A connection for asynchronous code.</summary>
internal sealed class TcpStream : Stream
{
    private readonly TcpEnd _end;
    private readonly Pipe _input = new(new(pauseWriterThreshold: 0, useSynchronizationContext: false));
    private readonly Stream _reader;
    private readonly CancellationTokenSource _ended = new();

    public TcpStream(TcpEnd end)
    {
        (_end, _reader, end.Changed) = (end, _input.Reader.AsStream(), TakeInput);
        TakeInput();
    }

    public IPEndPoint Remote => _end.Remote;

    public PipeReader Input => _input.Reader;

    public CancellationToken Ended => _ended.Token;

    public override bool CanRead => true;

    public override bool CanWrite => true;

    public override bool CanSeek => false;

    public override long Length => throw new NotSupportedException();

    public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

    public static async ValueTask<Stream> ConnectAsync(string host, int port, CancellationToken cancel)
    {
        var end = VirtualNetwork.Current.Connect(new(IPAddress.Parse(host), port));
        var answered = new TaskCompletionSource();
        end.Changed = () => answered.TrySetResult();
        await answered.Task.WaitAsync(cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (end.IsConnected)
        {
            return new TcpStream(end);
        }

        end.Close();
        cancel.ThrowIfCancellationRequested();
        throw new SocketException((int)SocketError.ConnectionRefused);
    }

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        _reader.ReadAsync(buffer, cancellationToken);

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        _end.Send(buffer.Span);
        return default;
    }

    public override int Read(byte[] buffer, int offset, int count) => _reader.Read(buffer, offset, count);

    public override void Write(byte[] buffer, int offset, int count) => _end.Send(buffer.AsSpan(offset, count));

    public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public override void Flush()
    {
    }

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        _end.Close();
        _input.Writer.Complete();
        _ = _ended.CancelAsync();
        base.Dispose(disposing);
    }

    private void TakeInput()
    {
        while (_end.HasInput)
        {
            _input.Writer.Advance(_end.Receive(_input.Writer.GetSpan()));
        }

        _ = _input.Writer.FlushAsync().AsTask();
        if (_end.HasEnded)
        {
            Dispose();
        }
    }
}

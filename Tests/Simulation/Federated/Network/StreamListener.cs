using System.IO.Pipelines;
using System.Net;
using System.Threading.Channels;
using Microsoft.AspNetCore.Connections;

namespace Tests.Simulation.Federated.Network;

/// <summary>A port of the virtual network for asynchronous code, such as Kestrel.</summary>
internal sealed class StreamListener : IConnectionListener
{
    private readonly Channel<TcpEnd> _waiting = Channel.CreateUnbounded<TcpEnd>();
    private readonly Action _close;

    public StreamListener(IPEndPoint bind) =>
        (EndPoint, _close) = VirtualNetwork.Current.Listen(bind, end => _waiting.Writer.TryWrite(end));

    public EndPoint EndPoint { get; }

    public ChannelReader<TcpEnd> Waiting => _waiting.Reader;

    public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default) =>
        await _waiting.Reader.WaitToReadAsync(cancellationToken) && _waiting.Reader.TryRead(out var end) ? new Connection(end) : null;

    public ValueTask UnbindAsync(CancellationToken cancellationToken = default) => DisposeAsync();

    public ValueTask DisposeAsync()
    {
        Close();
        return default;
    }

    public void Close()
    {
        if (_waiting.Writer.TryComplete())
        {
            _close();
        }
    }

    private sealed record Pipes(PipeReader Input, PipeWriter Output) : IDuplexPipe;

    private sealed class Connection : DefaultConnectionContext
    {
        private readonly TcpStream _stream;

        public Connection(TcpEnd end)
            : base(end.Remote.ToString())
        {
            _stream = new(end);
            (LocalEndPoint, RemoteEndPoint, ConnectionClosed) = (end.Local, end.Remote, _stream.Ended);
            Transport = new Pipes(_stream.Input, PipeWriter.Create(_stream));
        }

        public override void Abort(ConnectionAbortedException abortReason) => _stream.Dispose();

        public override ValueTask DisposeAsync()
        {
            _stream.Dispose();
            return base.DisposeAsync();
        }
    }
}

using System.Net;
using System.Net.Sockets;
using Protocol.Transport;
using Protocol.Transport.Sockets;

namespace Tests.Simulation.Federated.Network;

/// <summary>A socket that <see cref="LoopDriver"/> can watch.</summary>
internal interface IWatchedSocket
{
    /// <summary>What can be done without waiting.</summary>
    Interest Possible { get; }
}

/// <summary>The virtual network for the one event loop of a process.</summary>
internal sealed class VirtualSockets : SocketPlatform
{
    private readonly LoopDriver _driver = new();

    public override Poller CreatePoller() => _driver;

    public override ListenSocket Listen(IPEndPoint bind) => new Port(bind, _driver);

    public override StreamSocket BeginConnect(IPEndPoint remote) => new Connection(VirtualNetwork.Current.Connect(remote), _driver);

    internal sealed class Port : ListenSocket, IWatchedSocket
    {
        private readonly Queue<TcpEnd> _waiting = new();
        private readonly LoopDriver _driver;
        private readonly Action _close;

        public Port(IPEndPoint bind, LoopDriver driver)
            : base(bind)
        {
            _driver = driver;
            (Bound, _close) = VirtualNetwork.Current.Listen(bind, end =>
            {
                _waiting.Enqueue(end);
                driver.Wake();
            });
        }

        public IPEndPoint Bound { get; }

        public Interest Possible => _waiting.Count > 0 ? Interest.Read : Interest.None;

        public override AcceptResult TryAccept(out StreamSocket? socket, out IPEndPoint remote)
        {
            (socket, remote) = _waiting.TryDequeue(out var end) ? (new Connection(end, _driver), end.Remote) : (null, Bound);
            return socket is null ? AcceptResult.Nobody : AcceptResult.Accepted;
        }

        public override void Close() => _close();
    }

    private sealed class Connection : StreamSocket, IWatchedSocket
    {
        private readonly TcpEnd _end;

        public Connection(TcpEnd end, LoopDriver driver) => (_end, end.Changed) = (end, driver.Wake);

        public Interest Possible =>
            (_end.HasInput || _end.HasEnded ? Interest.Read : 0) | (_end.IsConnected || _end.HasEnded ? Interest.Write : 0);

        public override IPEndPoint LocalEnd => _end.Local;

        public override bool HasPeerEnded => _end.HasEnded;

        public override bool CanSendFile => false;

        public override int Receive(Span<byte> first, Span<byte> second) =>
            _end.HasInput || _end.HasEnded ? _end.Receive(first) + _end.Receive(second) : WouldBlock;

        public override int Send(OutputGather output, bool more)
        {
            foreach (var segment in output.Segments)
            {
                _end.Send(segment.Span);
            }

            return output.Bytes;
        }

        public override int Send(ReadOnlySpan<byte> bytes)
        {
            _end.Send(bytes);
            return bytes.Length;
        }

        public override int SendFile(FileSlice slice, int from) => Unsupported;

        public override SocketException? ConnectFailure() => _end.IsConnected ? null : new((int)SocketError.ConnectionRefused);

        public override void Close() => _end.Close();
    }
}

using Federation.Core.Regions;
using Grpc.Core;
using Grpc.Net.Client;
using Protocol.Channels;
using Protocol.Contracts.Peers;
using Protocol.Contracts.Quorum;

namespace Federation.Control.Peers;

/// <summary>A connection to the control node at one address. It connects when needed, and detects a silent control node within seconds. Thread-safe.</summary>
internal sealed class PeerChannel : IDisposable
{
    // Short, because the quorum cannot keep a leader while its nodes still use connections to machines that are down.
    private static readonly TimeSpan PingDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan PingTimeout = TimeSpan.FromSeconds(2);

    // With the default of 64 KiB, a longer part of the ledger needs several round trips, and between distant regions more time than the quorum allows.
    private const int StreamWindowBytes = 1024 * 1024;

    // A region's report has an entry for each partition of its mirrors.
    internal const int MaxReplyBytes = 64 * 1024 * 1024;
    private readonly GrpcChannel _channel;

    public PeerChannel(Uri address, Action<SocketsHttpHandler>? secure = null, RoundTrip roundTrip = default)
    {
        (Address, RoundTrip) = (address, roundTrip);
        _channel = ServiceChannel.Open(address, secure, Configure, MaxReplyBytes);
        Client = new ControlPeer.ControlPeerClient(_channel);
        Quorum = new ControlQuorum.ControlQuorumClient(_channel);
        Audit = new AuditPeer.AuditPeerClient(_channel);
    }

    public Uri Address { get; }

    public RoundTrip RoundTrip { get; }

    public ControlPeer.ControlPeerClient Client { get; }

    /// <summary>For the replicas of the ledger.</summary>
    public ControlQuorum.ControlQuorumClient Quorum { get; }

    public AuditPeer.AuditPeerClient Audit { get; }

    /// <inheritdoc cref="ServiceChannel.Explain"/>
    public string Explain(RpcException e) => ServiceChannel.Explain(e, "control node", Address);

    public void Dispose() => _channel.Dispose();

    private void Configure(SocketsHttpHandler handler)
    {
        (handler.KeepAlivePingDelay, handler.KeepAlivePingTimeout) = (PingDelay, RoundTrip.Scale(PingTimeout));
        (handler.ConnectTimeout, handler.InitialHttp2StreamWindowSize) = (RoundTrip.Scale(handler.ConnectTimeout), StreamWindowBytes);
    }
}

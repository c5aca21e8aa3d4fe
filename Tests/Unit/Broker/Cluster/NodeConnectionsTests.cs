using System.Net;
using System.Net.Sockets;
using Broker.Node;
using Broker.Node.Cluster;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Transport;
using Protocol.Wire.Messages;
using Tests.Unit.Transport;

namespace Tests.Unit.Cluster;

public class NodeConnectionsTests
{
    [Fact]
    public async Task After_a_request_without_a_response_the_next_one_uses_a_new_connection()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var port = ((IPEndPoint)listener.LocalEndpoint).Port;
        await using var connections = new NodeConnections("test", id => new NodeAddress(id, "127.0.0.1", port));

        // The server keeps the first connection open: only the missing response shows that it is unusable.
        using var first = await AskInVainAsync(listener, connections);
        using var second = await AskInVainAsync(listener, connections);
    }

    [Theory]
    [InlineData("other.example", false, "Broker 2: the other side's certificate is for another host: CN=other.example.")]
    [InlineData("localhost", true, "Broker 2 closed the connection without an answer: see its log.")]
    public async Task It_is_known_why_brokers_do_not_accept_each_other(string certificate, bool needsCertificates, string reason)
    {
        var folder = Directory.CreateTempSubdirectory("peers-").FullName;
        try
        {
            var files = TestCertificates.NewFiles(folder, certificate);
            await using var server = FrameServer.Start(new FrameServerOptions
            {
                Bind = new IPEndPoint(IPAddress.Loopback, 0),
                Tls = new TlsServer(new TlsServerOptions
                {
                    Certificates = [files],
                    ClientCa = needsCertificates ? files.Certificate : null,
                    RequiresClientCertificate = needsCertificates,
                    Logger = NullLogger.Instance,
                }),
                Accept = _ => new FunctionHandler(Frames.Echo),
                Logger = NullLogger.Instance,
            });
            var access = new BrokerAccess { Tls = new TlsClient(own: null, files.Certificate) };
            await using var connections = new NodeConnections("test", id => new NodeAddress(id, "localhost", server.EndPoint.Port), access);
            var peers = new QuorumPeers("cluster", new BrokerOptions { DataDirectory = folder, Listeners = [] }, connections);
            await Assert.ThrowsAnyAsync<IOException>(() => peers.ProbeAsync(2, CancellationToken.None));
            Assert.Equal(reason, peers.Refusals);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    /// <summary>Sends a request, which is cancelled once it has arrived. Returns the server's end of its connection.</summary>
    private static async Task<TcpClient> AskInVainAsync(TcpListener listener, NodeConnections connections)
    {
        using var limit = new CancellationTokenSource();
        var asked = connections.CallAsync<ClusterPeerRequest, ClusterPeerResponse>(2, ConnectionUse.Voting, new ClusterPeerRequest(), 0, limit.Token).AsTask();
        var accepted = await listener.AcceptTcpClientAsync().WaitAsync(Frames.Patience);
        await accepted.GetStream().ReadExactlyAsync(new byte[sizeof(int)]).AsTask().WaitAsync(Frames.Patience);
        await limit.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => asked);
        return accepted;
    }
}

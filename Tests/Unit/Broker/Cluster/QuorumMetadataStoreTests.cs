using System.Net;
using System.Net.Sockets;
using Broker.Core.Metadata;
using Broker.Node.Apis;
using Broker.Node.Cluster;
using Consensus;
using Hosting;
using Hosting.Ledgers;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Wire;
using Tests.Unit.Metadata;
using Tests.Unit.Transport;

namespace Tests.Unit.Cluster;

public sealed class QuorumMetadataStoreTests
{
    [Fact]
    public async Task A_client_whose_command_was_not_confirmed_gets_REQUEST_TIMED_OUT()
    {
        await using var metadata = new MetadataOnSlowDisk(commandTimeout: TimeSpan.Zero);
        metadata.Block();
        var failure = await Assert.ThrowsAnyAsync<IOException>(() => metadata.Store.ExecuteAsync(new ClusterCommand.StartBroker("cluster")).AsTask());
        Assert.Equal(ErrorCode.RequestTimedOut, MetadataCommands.ErrorOf(failure));
    }

    /// <summary>A machine without power does not close its connections. Until the controller has answered an ISR change, acks=all may wait for it.</summary>
    [Fact]
    public async Task A_command_goes_to_the_next_controller_although_the_last_one_keeps_its_connection_open()
    {
        var folder = Directory.CreateTempSubdirectory("store-").FullName;
        using var vanished = new TcpListener(IPAddress.Loopback, 0);
        using var next = new TcpListener(IPAddress.Loopback, 0);
        vanished.Start();
        next.Start();
        int PortOf(int node) => ((IPEndPoint)(node == ChangingLeader.First ? vanished : next).LocalEndpoint).Port;
        await using (var connections = new NodeConnections("test", node => new NodeAddress(node, "127.0.0.1", PortOf(node))))
        {
            var configs = Ledgers.Configs();
            var quorum = new ChangingLeader();
            var host = LedgerHost<ClusterCommand, ClusterRecord, ClusterReply, ClusterImage>.Open(
                new LedgerOptions
                {
                    Folder = folder,
                    NodeId = configs.NodeId,
                    Forms = false,
                    Raft = new RaftSettings { FetchTimeout = Frames.Patience, RequestTimeout = Frames.Patience, Contacts = [(ChangingLeader.First, "")] },
                },
                new ClusterLedger(configs),
                new ClusterLedgerCodec(configs),
                quorum,
                Clock.System,
                NullLogger.Instance);
            using var store = new QuorumMetadataStore(host, connections, "cluster", 3, configs, Clock.System, NullLogger.Instance);
            var command = store.ExecuteAsync(new ClusterCommand.AllocateProducerIds(1)).AsTask();
            using var first = await vanished.AcceptTcpClientAsync().WaitAsync(Frames.Patience);
            quorum.Change();
            using var second = await next.AcceptTcpClientAsync().WaitAsync(Frames.Patience);
            store.Dispose();
            await Assert.ThrowsAnyAsync<IOException>(() => command);
        }

        Directory.Delete(folder, recursive: true);
    }

    /// <summary>The quorum that a broker follows. Its leader changes once.</summary>
    private sealed class ChangingLeader : ILedgerPeers
    {
        public const int First = 2;
        private const int Last = 3;
        private readonly TaskCompletionSource _change = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void Change() => _change.SetResult();

        public async Task<RaftMessage?> AskAsync(int node, string endpoint, RaftMessage request, CancellationToken cancel)
        {
            // Each leader's epoch is its node id. The broker continues to follow the last one, which does not answer.
            if (request is not RaftMessage.FetchRequest { Epoch: < Last } fetch)
            {
                return null;
            }

            if (fetch.Epoch == First)
            {
                await _change.Task.WaitAsync(cancel);
            }

            var leader = _change.Task.IsCompleted ? Last : First;
            return new RaftMessage.FetchResponse(
                fetch.Number, FetchError.NotLeader, leader, new Voter(new ReplicaKey(leader, Guid.Empty)), HighWatermark: 0, Diverging: null, Snapshot: null, []);
        }
    }
}

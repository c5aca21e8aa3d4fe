using System.Collections.Concurrent;
using System.Net;
using Consensus;
using Federation.Control.Ledger;
using Federation.Control.Peers;
using Federation.Control.Quorum;
using Federation.Core.Homes;
using Federation.Core.Regions;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Grpc.Net.Client;
using Hosting;
using Hosting.Ledgers;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Contracts.Quorum;

namespace Tests.Unit.Control;

/// <summary>From where a replica gets the control ledger, and with how many calls, over real connections.</summary>
public sealed class LedgerTransferTests : IDisposable
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);
    private static readonly NullLogger Log = NullLogger.Instance;

    // No request is repeated because the machine is busy.
    private static readonly RaftSettings Patient = new()
    {
        IsDistant = true, FetchTimeout = Limit, RequestTimeout = Limit, RelayTimeout = Limit, Contacts = [(-1, "")],
    };

    private readonly string _folder = Directory.CreateTempSubdirectory("ledger-transfer-").FullName;
    private readonly ControlStore _store;

    public LedgerTransferTests()
    {
        _store = ControlStore.Open(Path.Combine(_folder, "eu"), "eu", Clock.System, Log);
        _store.Execute(new FederationCommand.JoinRegion(new("eu")));
        _store.Execute(new FederationCommand.JoinRegion(new("us")));
    }

    public void Dispose()
    {
        _store.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Theory]
    [InlineData(true, 1, 6)]
    [InlineData(false, 14, 30)]
    public async Task A_snapshot_and_the_entries_after_it_take_a_few_calls_and_more_without_a_stream(bool streams, int min, int max)
    {
        Fill();
        await using var server = await ServeAsync(_store);
        using var peers = new CountingPeers(_store.RunId, server.Url) { IsOld = !streams };
        await CatchUpAsync(peers, Patient);
        Assert.InRange(peers.Calls, min, max);
        Assert.InRange(peers.Bytes[""], 1_800_000, 2_000_000);
    }

    [Fact]
    public async Task A_new_process_gets_all_bytes_from_the_control_node_of_its_region()
    {
        Fill();
        await using var server = await ServeAsync(_store);
        await using var us = Follow(server, "us");
        await us.WaitForStateAsync(default).WaitAsync(Limit);
        await using var relay = await ServeAsync(us);
        using var peers = new CountingPeers(_store.RunId, server.Url);
        await CatchUpAsync(peers, Patient with { Relays = [(7, relay.Url.ToString())] });
        Assert.Equal(0, peers.Bytes[""]);
    }

    [Fact]
    public async Task A_process_finds_its_relay_in_the_ledger_and_reads_its_writes_with_and_without_it()
    {
        await using var server = await ServeAsync(_store);
        await using var us = Follow(server, "us");
        await using var gateway = Follow(server, "gateway");
        var asked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using (var relay = await ServeAsync(us, asked))
        {
            Announce("us", "peers", relay.Url.ToString());
            await asked.Task.WaitAsync(Limit);
            await gateway.ExecuteAsync(new FederationCommand.JoinRegion(new("ap")));
            Assert.Contains("ap", gateway.Image.Regions.Keys);
        }

        await gateway.ExecuteAsync(new FederationCommand.JoinRegion(new("sa")));
        Assert.Contains("sa", gateway.Image.Regions.Keys);
    }

    [Theory]
    [InlineData("us", "eu us ap", "")]
    [InlineData("ap/new", "eu us ap", "ap")]
    [InlineData("us/us-2", "eu us ap", "us")]
    [InlineData("us/gateway", "eu us us-2", "us us-2")]
    [InlineData("us/gateway", "eu ap sa", "us/us us/us-2")]
    [InlineData("us/us-2", "eu ap sa", "")]
    public void Relays_are_the_voters_of_the_region_or_else_its_control_nodes(string self, string voters, string relays)
    {
        Announce("us", "peers", "http://us:1");
        Announce("us-2", "peers", "http://us-2:1");
        var found = LedgerRelays.Of(_store.Image, self, voters.Split(' ').ToDictionary(name => name, name => new Uri($"http://{name}")));
        Assert.Equal(relays, string.Join(' ', found.Select(static relay => relay.Key)));
    }

    private static Task<PeerServer> ServeAsync(IControlLedger ledger, TaskCompletionSource? asked = null) => PeerServer.StartAsync(
        new IPEndPoint(IPAddress.Loopback, 0),
        new PeerOptions { Ledger = ledger, Region = () => null, Secret = new byte[FederationSecret.Bytes], Logger = Log },
        listener =>
        {
            listener.Protocols = Microsoft.AspNetCore.Server.Kestrel.Core.HttpProtocols.Http2;
            listener.Use(next => connection =>
            {
                asked?.TrySetResult();
                return next(connection);
            });
        },
        CancellationToken.None);

    private LedgerFollower Follow(PeerServer server, string node) =>
        LedgerFollower.Open(Path.Combine(_folder, node), server.Url, "us", node, Clock.System, Log);

    private void Announce(string node, string name, string value) =>
        _store.Execute(new FederationCommand.AnnounceNode("us", node, new Dictionary<string, string> { [name] = value }));

    /// <summary>Makes a snapshot of 1 MiB, and 750 KB of entries after it.</summary>
    private void Fill()
    {
        for (var i = 0; i < 60; i++)
        {
            Announce($"node-{i}", "ca", new string('x', 30_000));
        }
    }

    private async Task CatchUpAsync(CountingPeers peers, RaftSettings raft)
    {
        var options = new LedgerOptions { Folder = Path.Combine(_folder, "new"), Forms = false, QuorumId = _store.RunId, Raft = raft };
        using var replica = LedgerHost<FederationCommand, FederationRecord, FederationReply, FederationImage>.Open(
            options, new FederationLedger(), new ControlCodec(), peers, Clock.System, Log);
        await Wait.UntilAsync(() => replica.Image.Version == _store.Image.Version);
        Assert.Equal(_store.Image.Nodes.Keys, replica.Image.Nodes.Keys);
    }

    private sealed class CountingPeers(Guid quorum, Uri leader) : ILedgerPeers, IDisposable
    {
        private readonly ConcurrentDictionary<string, (GrpcChannel Channel, ControlQuorum.ControlQuorumClient Client)> _nodes = new();
        private readonly LedgerStream _stream = new();
        private int _calls;

        /// <summary>One side knows no <see cref="FetchMode"/>.</summary>
        public bool IsOld { get; init; }

        /// <summary>The calls up to the last byte of the ledger.</summary>
        public int Calls { get; private set; }

        /// <summary>The ledger's bytes by the address of the relay, which is empty for the leader.</summary>
        public ConcurrentDictionary<string, int> Bytes { get; } = new();

        public async Task<RaftMessage?> AskAsync(int node, string endpoint, RaftMessage request, CancellationToken cancel)
        {
            var relay = request.Mode.HasFlag(FetchMode.Relayed) ? endpoint : "";
            request = IsOld ? request with { Mode = FetchMode.None } : request;
            try
            {
                var response = await _stream.AskAsync(_nodes.GetOrAdd(relay, Connect).Client, quorum, request, cancel);
                var bytes = (response as RaftMessage.FetchResponse)?.Entries.Sum(static entry => entry.Payload.Length)
                    ?? ((RaftMessage.FetchSnapshotResponse)response).Bytes.Length;
                Bytes.AddOrUpdate(relay, bytes, (_, sum) => sum + bytes);
                Calls = bytes > 0 ? _calls : Calls;
                return response;
            }
            catch (RpcException)
            {
                return null;
            }
        }

        public void Dispose() => _nodes.Values.ToList().ForEach(static node => node.Channel.Dispose());

        private (GrpcChannel, ControlQuorum.ControlQuorumClient) Connect(string relay)
        {
            var channel = Protocol.Channels.ServiceChannel.Open(relay.Length > 0 ? new(relay) : leader, secure: null);
            return (channel, new(channel.Intercept(headers =>
            {
                Interlocked.Increment(ref _calls);
                return headers;
            })));
        }
    }
}

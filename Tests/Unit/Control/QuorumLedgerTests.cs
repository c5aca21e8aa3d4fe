using System.Net;
using Consensus;
using Federation.Control.Ledger;
using Federation.Control.Peers;
using Federation.Control.Quorum;
using Federation.Core.Homes;
using Federation.Standalone;
using Federation.Standalone.Regions;
using Hosting;
using Hosting.Ledgers;
using Kernel.Ids;
using Microsoft.Extensions.Logging.Abstractions;
using Tests.Unit.Transport;

namespace Tests.Unit.Control;

/// <summary>Control nodes that replicate the ledger over real connections.</summary>
public sealed class QuorumLedgerTests : IAsyncDisposable
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);
    private readonly string _folder = Directory.CreateTempSubdirectory("quorum-").FullName;
    private readonly LogLines _log = new();
    private readonly List<KeyValuePair<string, Uri>> _voters = [];
    private readonly Dictionary<string, (QuorumLedger Ledger, PeerServer Server)> _nodes = [];

    public async ValueTask DisposeAsync()
    {
        foreach (var name in _nodes.Keys.ToList())
        {
            await StopAsync(name);
        }

        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task Three_nodes_take_commands_anywhere_and_outlive_the_leader()
    {
        await FormAsync("eu", "us", "ap");
        foreach (var (name, node) in _nodes.ToList())
        {
            var reply = await node.Ledger.ExecuteAsync(new FederationCommand.JoinRegion(new RegionId(name)));
            Assert.Equal(FederationError.None, reply.Error);
            Assert.Contains(name, node.Ledger.Image.Regions.Keys);
        }

        await Wait.UntilAsync(() => _nodes.Values.All(n => n.Ledger.Status!.Voters.Count == 3 && n.Ledger.Image.Regions.Count == 3));
        var leader = "";
        await Wait.UntilAsync(() => (leader = _nodes.FirstOrDefault(n => n.Value.Ledger.Status!.Role == RaftRole.Leader).Key) is not null);
        var hotels = DemoLedger.Create("hotels", "eu", "us") with { CommandId = Guid.NewGuid() };
        Assert.Equal(FederationError.None, (await _nodes[leader].Ledger.ExecuteAsync(hotels)).Error);
        await StopAsync(leader);
        var left = _nodes.Values.First().Ledger;
        Assert.Equal(FederationError.None, (await left.ExecuteAsync(DemoLedger.Create("flights", "eu", "us"))).Error);
        await Wait.UntilAsync(() => _nodes.Values.All(n => n.Ledger.Image.Topics.ContainsKey("demo.flights")));

        // A node repeats a command if the old leader's reply was lost. The new leader knows that the command was carried out.
        var again = await left.ExecuteAsync(hotels);
        Assert.Equal((FederationError.None, "hotels"), (again.Error, again.Topic?.Name));

        // After its restart, the old leader gets the change that it missed.
        await StartAsync(leader);
        await Wait.UntilAsync(() => _nodes[leader].Ledger.Image.Topics.ContainsKey("demo.flights"));
    }

    [Fact]
    public async Task A_command_that_is_cancelled_on_its_way_to_the_leader_ends_as_cancelled()
    {
        await FormAsync("eu", "us");
        var join = new FederationCommand.JoinRegion(new RegionId("eu"));
        await Task.WhenAll(_nodes.Values.Select(n => n.Ledger.ExecuteAsync(join).AsTask()));
        var follower = _nodes.Values.First(n => n.Ledger.Status!.Role != RaftRole.Leader).Ledger;

        // A new command, because a node that has become the leader answers at once if nothing changes.
        join = new FederationCommand.JoinRegion(new RegionId("us"));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(async () => await follower.ExecuteAsync(join, new CancellationToken(canceled: true)));
    }

    [Fact]
    public async Task A_node_alone_serves_what_it_knows_and_says_why_it_takes_no_change()
    {
        await FormAsync("eu", "us", "ap");
        await _nodes["us"].Ledger.ExecuteAsync(new FederationCommand.JoinRegion(new RegionId("eu")));
        await Wait.UntilAsync(() => _nodes["ap"].Ledger.Image.Regions.Count == 1 && _nodes.Values.All(n => n.Ledger.Status!.Voters.Count == 3));
        foreach (var name in new[] { "eu", "us", "ap" })
        {
            await StopAsync(name);
        }

        await StartAsync("ap");
        var alone = _nodes["ap"].Ledger;
        Assert.Equal(["eu"], alone.Image.Regions.Keys);
        using var limit = new CancellationTokenSource(TimeSpan.FromMilliseconds(300));
        await Assert.ThrowsAnyAsync<Exception>(async () => await alone.ExecuteAsync(new FederationCommand.JoinRegion(new RegionId("us")), limit.Token));
        Assert.Contains("2 of 3 control nodes have to be connected", alone.Trouble, StringComparison.Ordinal);

        // An operator may remove the lost nodes from the configuration of the only one that is left.
        await StopAsync("ap");
        var refused = Assert.Throws<InvalidDataException>(() => ControlStore.Open(Path.Combine(_folder, "ap"), "ap", Clock.System, NullLogger.Instance));
        Assert.Contains("fewer than three control-nodes", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_slow_leader_says_that_the_change_may_still_take_effect()
    {
        _voters.Add(new("eu", new Uri($"http://127.0.0.1:{Ports.Free()}")));
        await using var ledger = new QuorumLedger(OptionsOf("eu", "eu") with { CommandLimit = TimeSpan.FromMilliseconds(100) }, Clock.System, _log);
        await ledger.StartAsync(CancellationToken.None).WaitAsync(Limit);

        // A command is confirmed after the handlers have returned.
        var failed = new TaskCompletionSource();
        ledger.Changed += () => failed.Task.Wait(Limit);
        var failure = await Record.ExceptionAsync(async () => await ledger.ExecuteAsync(new FederationCommand.JoinRegion(new RegionId("eu"))));
        failed.SetResult();

        Assert.Contains("it may still take effect", Assert.IsType<IOException>(failure).Message, StringComparison.Ordinal);
        await Wait.UntilAsync(() => ledger.Image.Regions.ContainsKey("eu"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_ledger_of_a_single_control_node_is_taken_over(bool isOlderVersion)
    {
        if (isOlderVersion)
        {
            OldLogs.Write(Path.Combine(_folder, "eu"), new FederationCommand.JoinRegion(new("eu")),
                new FederationCommand.JoinRegion(new("us")), DemoLedger.Create("flights", "eu", "us"));
        }
        else
        {
            using var old = ControlStore.Open(Path.Combine(_folder, "eu"), "eu", Clock.System, NullLogger.Instance);
            old.Execute(new FederationCommand.JoinRegion(new RegionId("eu")));
            old.Execute(new FederationCommand.JoinRegion(new RegionId("us")));
            old.Execute(DemoLedger.Create("flights", "eu", "us"));
        }

        var secret = FederationSecret.ReadOrCreate(Path.Combine(_folder, "eu"));
        await FormAsync("eu", "us", "ap");
        Assert.All(_nodes.Values, n => Assert.Equal(["demo.flights"], n.Ledger.Image.Topics.Keys));
        Assert.All(_nodes.Values, n => Assert.Equal(secret, n.Ledger.Secret));
    }

    [Fact]
    public async Task An_observer_of_a_single_control_node_becomes_a_voter_of_three()
    {
        using (var single = ControlStore.Open(Path.Combine(_folder, "eu"), "eu", Clock.System, NullLogger.Instance))
        {
            single.Execute(new FederationCommand.JoinRegion(new RegionId("eu")));
            var peers = new PeerOptions { Ledger = single, Region = () => null, Secret = FederationSecret.ReadOrCreate(Path.Combine(_folder, "eu")), Logger = NullLogger.Instance };
            await using var server = await PeerServer.StartAsync(new IPEndPoint(IPAddress.Loopback, 0), peers, secure: null, CancellationToken.None);
            await using var observer = LedgerFollower.Open(Path.Combine(_folder, "us"), server.Url, "us", "us", Clock.System, NullLogger.Instance);
            await observer.WaitForStateAsync(CancellationToken.None).WaitAsync(Limit);
        }

        await FormAsync("eu", "us", "ap");
        await Wait.UntilAsync(() => _nodes.Values.All(n => n.Ledger.Status!.Voters.Count == 3 && n.Ledger.Image.Regions.ContainsKey("eu")));
    }

    /// <summary>Otherwise there would be two ledgers that accept changes.</summary>
    [Fact]
    public async Task The_first_node_waits_for_the_one_that_keeps_the_ledger_if_it_has_only_a_copy()
    {
        _voters.AddRange([new("us", new Uri($"http://127.0.0.1:{Ports.Free()}")), new("eu", new Uri($"http://127.0.0.1:{Ports.Free()}"))]);
        Task starting;
        using (var keeper = ControlStore.Open(Path.Combine(_folder, "eu"), "eu", Clock.System, NullLogger.Instance))
        {
            keeper.Execute(new FederationCommand.JoinRegion(new RegionId("eu")));
            var secret = FederationSecret.ReadOrCreate(Path.Combine(_folder, "eu"));
            var copy = Directory.CreateDirectory(Path.Combine(_folder, "us")).FullName;
            StoredCopy.Write(copy, keeper.Image);
            FederationSecret.Write(copy, secret);
            keeper.Execute(new FederationCommand.JoinRegion(new RegionId("us")));

            // eu still runs with its earlier configuration, so it is not a member of a quorum.
            var peers = new PeerOptions { Ledger = keeper, Region = () => null, Secret = secret, Logger = NullLogger.Instance };
            await using var server = await PeerServer.StartAsync(new IPEndPoint(IPAddress.Loopback, _voters[1].Value.Port), peers, secure: null, CancellationToken.None);
            starting = StartAsync("us");
            await Wait.UntilAsync(() => starting.IsCompleted || _log.Lines.Any(static line => line.Contains("eu cannot be reached", StringComparison.Ordinal)));
        }

        await StartAsync("eu");
        await starting;
        Assert.Equal(["eu", "us"], _nodes["us"].Ledger.Image.Regions.Keys);
    }

    [Fact]
    public async Task A_node_whose_ledger_is_lost_says_so_and_does_not_begin_an_empty_one()
    {
        var folder = Path.Combine(_folder, "eu");
        ControlStore.Open(folder, "eu", Clock.System, NullLogger.Instance).Dispose();
        FederationSecret.ReadOrCreate(folder);
        ControlStoreTests.DeleteLogs(folder);

        Assert.Contains("has lost the files", (await Assert.ThrowsAsync<InvalidDataException>(() => FormAsync("eu"))).Message, StringComparison.Ordinal);
        Assert.Contains("has lost the files", Assert.Throws<InvalidDataException>(() => ControlRecovery.Read(folder, "eu", Clock.System)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_new_quorum_begins_from_one_survivor_and_refuses_the_old_nodes()
    {
        await FormAsync("eu", "us", "ap");
        await _nodes["us"].Ledger.ExecuteAsync(new FederationCommand.JoinRegion(new RegionId("eu")));
        await Wait.UntilAsync(() => _nodes.Values.All(n => n.Ledger.Status!.Voters.Count == 3 && n.Ledger.Image.Regions.Count == 1));
        var secret = _nodes["ap"].Ledger.Secret!;
        foreach (var name in new[] { "eu", "us", "ap" })
        {
            await StopAsync(name);
        }

        // Only ap survives. Its copy of the ledger is saved to a backup file and restored from it.
        var (folder, file) = (Path.Combine(_folder, "ap"), Path.Combine(_folder, "backup"));
        ControlRecovery.Save(ControlRecovery.Read(folder, "ap", Clock.System), file);
        Assert.NotNull(ControlRecovery.Begin(folder, "ap", _voters[2].Value, ControlRecovery.Load(file), Clock.System));
        await StartAsync("ap");
        Assert.Equal(FederationError.None, (await _nodes["ap"].Ledger.ExecuteAsync(new FederationCommand.JoinRegion(new RegionId("us")))).Error);
        Assert.Equal(["eu", "us"], _nodes["ap"].Ledger.Image.Regions.Keys);
        Assert.Equal(secret, _nodes["ap"].Ledger.Secret);

        // A node of the old quorum is refused, and joins after its old ledger is deleted.
        await StartAsync("eu");
        await Wait.UntilAsync(() => _nodes["eu"].Ledger.Trouble?.Contains("move the sender's control folder away", StringComparison.Ordinal) == true);
        Assert.Equal(["eu"], _nodes["eu"].Ledger.Image.Regions.Keys);
        await StopAsync("eu");
        Directory.Delete(Path.Combine(_folder, "eu"), recursive: true);
        await StartAsync("eu");
        await Wait.UntilAsync(() => _nodes["ap"].Ledger.Status!.Voters.Count == 2);
        Assert.Equal(["eu", "us"], _nodes["eu"].Ledger.Image.Regions.Keys);
    }

    [Fact]
    public async Task A_node_that_joins_a_restored_quorum_brings_the_revocations_of_its_old_folder()
    {
        await FormAsync("eu", "us", "ap");
        var ledger = _nodes["eu"].Ledger;
        await ledger.ExecuteAsync(new FederationCommand.CreateTenant("acme", [], null));
        var backup = new ControlBackup(ControlBackup.KnownFormat, "eu", 0, 0, 0, ledger.Secret!, ledger.Image);
        await ledger.ExecuteAsync(new FederationCommand.DeleteTenant("acme"));
        foreach (var name in new[] { "eu", "us", "ap" })
        {
            await StopAsync(name);
        }

        Directory.Delete(Path.Combine(_folder, "ap"), recursive: true);
        ControlRecovery.Begin(Path.Combine(_folder, "ap"), "ap", _voters[2].Value, backup, Clock.System);
        Directory.Move(Path.Combine(_folder, "eu"), Path.Combine(_folder, "eu-old"));
        await Task.WhenAll(StartAsync("ap"), StartAsync("eu"));
        await Wait.UntilAsync(() => _nodes["ap"].Ledger.Image.Tenants.Find("acme")!.WhyRefused(new("eu")) is not null);
    }

    [Fact]
    public async Task Two_regions_with_a_witness_outlive_the_loss_of_one()
    {
        var port = Ports.Free();
        _voters.AddRange([new("eu", new Uri($"http://127.0.0.1:{Ports.Free()}")), new("us", new Uri($"http://127.0.0.1:{Ports.Free()}")), new("third", new Uri($"http://127.0.0.1:{port}"))]);
        var options = new FederationOptions
        {
            DataFolder = Path.Combine(_folder, "third"),
            Regions = [new RegionOptions { Region = new RegionId("third"), Cluster = [] }],
            Node = "third",
            ControlQuorum = _voters,
            Witness = ListenerOptions.Loopback("peers", port),
        };
        var starting = FederationHost.StartAsync(options, NullLoggerFactory.Instance, CancellationToken.None);
        await Task.WhenAll(StartAsync("eu"), StartAsync("us")).WaitAsync(Limit);
        await using var witness = await starting.WaitAsync(Limit);
        await Wait.UntilAsync(() => _nodes.Values.All(n => n.Ledger.Status!.Voters.Count == 3));
        await StopAsync("eu");
        var us = _nodes["us"].Ledger;
        Assert.Equal(FederationError.None, (await us.ExecuteAsync(new FederationCommand.JoinRegion(new RegionId("us")))).Error);
        Assert.Equal(["us"], us.Image.Regions.Keys);
    }

    [Fact]
    public async Task A_node_that_replaces_another_one_in_the_configuration_gets_its_vote()
    {
        await FormAsync("eu", "us", "ap");
        await Wait.UntilAsync(() => _nodes.Values.All(n => n.Ledger.Status!.Voters.Count == 3));
        foreach (var name in new[] { "eu", "us", "ap" })
        {
            await StopAsync(name);
        }

        _voters[2] = new("sa", new Uri($"http://127.0.0.1:{Ports.Free()}"));
        string[] wanted = ["eu", "us", "sa"];
        await Task.WhenAll(wanted.Select(StartAsync)).WaitAsync(Limit);
        await Wait.UntilAsync(() => wanted.Select(QuorumOptions.IdOf).Order().SequenceEqual(_nodes["sa"].Ledger.Status!.Voters.Select(static v => v.Key.Id)));
    }

    [Fact]
    public async Task A_node_with_a_new_disk_votes_again_but_not_a_second_node_with_the_name_of_a_running_one()
    {
        await FormAsync("eu", "us", "ap");
        await Wait.UntilAsync(() => _nodes.Values.All(n => n.Ledger.Status!.Voters.Count == 3));
        var lost = VoterOf("ap");
        await StopAsync("ap");
        Directory.Delete(Path.Combine(_folder, "ap"), recursive: true);
        await Wait.UntilAsync(() => _nodes.Values.Any(n => n.Ledger.LeadingEpoch is not null));
        var name = _nodes.First(n => n.Value.Ledger.LeadingEpoch is null).Key;
        var running = VoterOf(name);
        await using var second = new QuorumLedger(OptionsOf(name, "second"), Clock.System, NullLogger.Instance);
        await second.StartAsync(CancellationToken.None).WaitAsync(Limit);

        // The leader considers nodes in the order in which they joined. So it has decided about the second node when ap votes again.
        await StartAsync("ap");
        await Wait.UntilAsync(() => VoterOf("ap") is { } returned && returned != lost);
        Assert.Equal(running, VoterOf(name));

        // Null while the node has no vote.
        ReplicaKey? VoterOf(string node) => _nodes["us"].Ledger.Status!.Voters.FirstOrDefault(v => v.Key.Id == QuorumOptions.IdOf(node))?.Key;
    }

    [Fact]
    public async Task The_leader_knows_an_observers_name_from_the_ledgers_list_of_processes()
    {
        await FormAsync("eu", "us");
        await using var gateway = new QuorumLedger(OptionsOf("eu/gateway-1", "gateway"), Clock.System, NullLogger.Instance);
        await gateway.StartAsync(CancellationToken.None).WaitAsync(Limit);
        await gateway.ExecuteAsync(new FederationCommand.JoinRegion(new RegionId("eu")));
        await gateway.ExecuteAsync(new FederationCommand.AnnounceNode("eu", "gateway-1", new Dictionary<string, string> { ["kafka"] = "gateway-1:9092" }));
        await Wait.UntilAsync(
            () => _nodes.Values.Any(static n => n.Ledger.Status!.Replicas.Any(r => !r.IsVoter && n.Ledger.NameOf(r.NodeId) == "eu/gateway-1")),
            "the leader does not know the observer's name");
    }

    [Fact]
    public async Task A_node_that_was_stopped_while_it_joined_waits_for_the_ledger_again()
    {
        await FormAsync("eu", "us");
        var eu = _nodes["eu"].Ledger;
        await eu.ExecuteAsync(new FederationCommand.JoinRegion(new RegionId("eu")));
        var options = OptionsOf("eu/gateway-1", "gateway");
        Directory.CreateDirectory(options.Folder);
        FederationSecret.Write(options.Folder, eu.Secret!);
        CreateEmptyReplica(options, eu.QuorumId);

        await using var gateway = new QuorumLedger(options, Clock.System, NullLogger.Instance);
        await gateway.StartAsync(CancellationToken.None).WaitAsync(Limit);
        Assert.Equal(["eu"], gateway.Image.Regions.Keys);
    }

    [Fact]
    public async Task A_node_that_starts_from_its_copy_has_caught_up_only_when_it_has_the_leaders_changes()
    {
        await FormAsync("eu");
        var options = OptionsOf("eu/gateway-1", "gateway");
        await using (var first = new QuorumLedger(options, Clock.System, NullLogger.Instance))
        {
            await first.StartAsync(CancellationToken.None).WaitAsync(Limit);
        }

        await _nodes["eu"].Ledger.ExecuteAsync(new FederationCommand.JoinRegion(new RegionId("eu")));
        await StopAsync("eu");
        await using var gateway = new QuorumLedger(options, Clock.System, NullLogger.Instance);
        await gateway.StartAsync(CancellationToken.None).WaitAsync(Limit);
        IControlLedger ledger = gateway;
        Assert.False(ledger.HasCaughtUp);

        await StartAsync("eu");
        await Wait.UntilAsync(() => ledger.HasCaughtUp);
        Assert.Equal(["eu"], gateway.Image.Regions.Keys);
    }

    [Fact]
    public async Task A_request_of_a_replica_that_is_being_opened_is_not_taken_for_that_of_another_quorum()
    {
        await FormAsync("eu");
        using var peers = new QuorumPeers(OptionsOf("eu/gateway-1", "gateway"), NullLogger.Instance);
        var fetch = new RaftMessage.FetchRequest(new(QuorumOptions.IdOf("eu/gateway-1"), Guid.NewGuid()), 1, 0, 0, 0, 0, new ControlCodec().Level);
        var asking = peers.AskAsync(QuorumOptions.IdOf("eu"), "", fetch, CancellationToken.None);
        peers.SetQuorum(_nodes["eu"].Ledger.QuorumId!.Value);
        var response = await asking.WaitAsync(Limit);
        Assert.Null(peers.LastRefusal);
        Assert.NotNull(response);
    }

    /// <summary>If the first node loses its disk now, no node has the ledger any more.</summary>
    [Fact]
    public async Task The_first_node_creates_the_ledger_if_the_others_only_began_to_join_a_lost_one()
    {
        _voters.AddRange([new("eu", new Uri($"http://127.0.0.1:{Ports.Free()}")), new("us", new Uri($"http://127.0.0.1:{Ports.Free()}"))]);
        var options = OptionsOf("us", "us");
        FederationSecret.ReadOrCreate(Directory.CreateDirectory(options.Folder).FullName);
        CreateEmptyReplica(options, Guid.NewGuid());

        await using var joining = new QuorumLedger(options, Clock.System, NullLogger.Instance);
        var peers = new PeerOptions { Ledger = joining, Region = () => null, Secret = default, Logger = NullLogger.Instance };
        await using var server = await PeerServer.StartAsync(new IPEndPoint(IPAddress.Loopback, _voters[1].Value.Port), peers, secure: null, CancellationToken.None);
        using var stop = new CancellationTokenSource();
        var waiting = joining.StartAsync(stop.Token);
        await StartAsync("eu");

        // The other node says what to do.
        await Wait.UntilAsync(() => joining.Trouble?.Contains("move the sender's control folder away", StringComparison.Ordinal) == true);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);
    }

    /// <summary>Creates what a node has that was stopped while it joined.</summary>
    private static void CreateEmptyReplica(QuorumOptions options, Guid? quorum)
    {
        var replica = new LedgerOptions { Folder = options.Folder, NodeId = QuorumOptions.IdOf(options.Node), Forms = false, QuorumId = quorum };
        var (vote, log, _) = LedgerFolder.Open(replica, level: 1, static () => [], RandomAccess.Write);
        log.Dispose();
        vote.Dispose();
    }

    private async Task FormAsync(params string[] names)
    {
        foreach (var name in names)
        {
            _voters.Add(new(name, new Uri($"http://127.0.0.1:{Ports.Free()}")));
        }

        await Task.WhenAll(names.Select(StartAsync)).WaitAsync(Limit);
    }

    private QuorumOptions OptionsOf(string name, string folder) => new()
    {
        Folder = Path.Combine(_folder, folder),
        Node = name,
        Voters = _voters,
        FormerVoterLimit = TimeSpan.Zero,

        // No node may give up its leader because the machine is busy. But a command waits only 10 s for a new leader.
        Raft = new RaftSettings { FetchTimeout = TimeSpan.FromSeconds(3), MaxFetchWait = TimeSpan.FromMilliseconds(200) },
    };

    private async Task StartAsync(string name)
    {
        var ledger = new QuorumLedger(OptionsOf(name, name), Clock.System, _log);
        var peers = new PeerOptions { Ledger = ledger, Region = () => null, Secret = default, Logger = NullLogger.Instance };
        var server = await PeerServer.StartAsync(new IPEndPoint(IPAddress.Loopback, _voters.First(v => v.Key == name).Value.Port), peers, secure: null, CancellationToken.None);
        lock (_nodes)
        {
            _nodes[name] = (ledger, server);
        }

        await ledger.StartAsync(CancellationToken.None).WaitAsync(Limit);
    }

    private async Task StopAsync(string name)
    {
        _nodes.Remove(name, out var node);
        await node.Ledger.DisposeAsync();
        await node.Server.DisposeAsync();
    }
}

using System.Collections.Concurrent;
using System.Net;
using Federation.Control.Ledger;
using Federation.Control.Peers;
using Federation.Control.Quorum;
using Federation.Core.Homes;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Contracts.Peers;

namespace Tests.Unit.Control;

/// <summary>A node that follows the ledger of another one, over the real connection.</summary>
public sealed class LedgerFollowerTests : IDisposable
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);
    private readonly string _folder = Directory.CreateTempSubdirectory("ledger-follower-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task A_follower_has_what_was_written_before_and_after_it_connected_and_writes_through_the_control_node()
    {
        using var store = OpenStore("eu");
        await using var server = await ServeAsync(store, "eu");
        await using var follower = Follow(server.Url, "us");
        await follower.WaitForStateAsync(CancellationToken.None).WaitAsync(Limit);
        Assert.Equal(["eu"], follower.Image.Regions.Keys);
        var reply = await follower.ExecuteAsync(new FederationCommand.JoinRegion(new("us")));
        Assert.Equal((FederationError.None, 1), (reply.Error, reply.Slot));
        Assert.Equal(["eu", "us"], follower.Image.Regions.Keys);
        Assert.Equal(["eu", "us"], store.Image.Regions.Keys);
        Assert.Equal(FederationSecret.Read(PathOf("eu")), follower.Secret);
        var refused = await follower.ExecuteAsync(new FederationCommand.DeleteTopic("demo", "none"));
        Assert.Equal((FederationError.NotFound, "tenant demo has no federated topic none"), (refused.Error, refused.Message));
    }

    [Fact]
    public async Task A_follower_starts_from_its_copy_while_the_control_node_is_away_and_catches_up_later()
    {
        Uri url;
        using (var store = OpenStore("eu"))
        {
            await using var server = await ServeAsync(store, "eu", Ports.Free());
            url = server.Url;
            await using var follower = Follow(url, "us");
            await follower.WaitForStateAsync(CancellationToken.None).WaitAsync(Limit);
            await follower.ExecuteAsync(new FederationCommand.JoinRegion(new("us")));
        }

        await using var again = Follow(url, "us");
        Assert.True(again.WaitForStateAsync(CancellationToken.None).IsCompletedSuccessfully);
        Assert.Equal(["eu", "us"], again.Image.Regions.Keys);
        var failure = await Assert.ThrowsAsync<IOException>(async () => await again.ExecuteAsync(new FederationCommand.JoinRegion(new("ap"))));
        Assert.Contains("the federation's ledger cannot be changed now", failure.Message, StringComparison.Ordinal);
        await Wait.UntilAsync(() => again.SilentNode == url.Authority);
        using var back = OpenStore("eu");
        back.Execute(new FederationCommand.JoinRegion(new RegionId("ap")));
        await using var reopened = await ServeAsync(back, "eu", url.Port);
        await again.UntilAsync(image => image.Regions.ContainsKey("ap"), CancellationToken.None).WaitAsync(Limit);
        await Wait.UntilAsync(() => again.SilentNode is null);
    }

    /// <summary>A gateway would otherwise serve clients that a failover has sent to their standby.</summary>
    [Fact]
    public async Task A_stored_copy_counts_as_outdated_until_the_control_node_has_answered()
    {
        using var store = OpenStore("eu");
        await using var server = await ServeAsync(store, "eu");
        await using (var follower = Follow(server.Url, "us"))
        {
            await follower.WaitForStateAsync(CancellationToken.None).WaitAsync(Limit);
            await Wait.UntilAsync(() => ((IFederationView)follower).Trouble is null);
            Assert.True(((IControlLedger)follower).HasCaughtUp);
        }

        using var silent = new System.Net.Sockets.TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        await using var again = Follow(new Uri($"http://{silent.LocalEndpoint}"), "us");
        Assert.Equal(["eu"], again.Image.Regions.Keys);
        Assert.NotNull(((IFederationView)again).Trouble);
        Assert.False(((IControlLedger)again).HasCaughtUp);
    }

    [Fact]
    public async Task If_the_control_node_is_lost_a_followers_copy_becomes_the_ledger_and_the_lost_node_follows_it_later()
    {
        using (var store = OpenStore("eu"))
        {
            await using var server = await ServeAsync(store, "eu");
            await using var follower = Follow(server.Url, "us");
            await follower.WaitForStateAsync(CancellationToken.None).WaitAsync(Limit);
            await follower.ExecuteAsync(new FederationCommand.JoinRegion(new("us")));
        }

        // Only the lost node has this change.
        using (var lost = OpenStore("eu"))
        {
            lost.Execute(new FederationCommand.JoinRegion(new RegionId("moon")));
        }

        using var ledger = OpenStore("us");
        Assert.Equal(["eu", "us"], ledger.Image.Regions.Keys);
        ledger.Execute(new FederationCommand.JoinRegion(new RegionId("ap")));
        await using var next = await ServeAsync(ledger, "us");
        await using var returned = Follow(next.Url, "eu");
        await returned.UntilAsync(image => image.Regions.ContainsKey("ap"), CancellationToken.None).WaitAsync(Limit);
        Assert.Equal(["ap", "eu", "us"], returned.Image.Regions.Keys);
    }

    [Fact]
    public async Task An_unexpected_error_does_not_end_the_stream_for_good()
    {
        using var store = OpenStore("eu");
        await using var server = await ServeAsync(store, "eu");
        await using var follower = Follow(server.Url, "us");
        await follower.WaitForStateAsync(CancellationToken.None).WaitAsync(Limit);
        var changes = 0;
        follower.Changed += () =>
        {
            if (Interlocked.Increment(ref changes) == 1)
            {
                throw new InvalidOperationException("a handler failed");
            }
        };
        store.Execute(new FederationCommand.JoinRegion(new RegionId("us")));
        await Wait.UntilAsync(() => follower.Image.Regions.ContainsKey("us"));
        store.Execute(new FederationCommand.JoinRegion(new RegionId("ap")));
        await Wait.UntilAsync(() => follower.Image.Regions.ContainsKey("ap"));
    }

    /// <summary>The control node's log has other records at the same offsets, and in the same epoch.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public async Task A_running_follower_takes_the_ledger_of_a_control_node_that_returns_with_an_old_disk(int laterChanges)
    {
        OpenStore("eu").Dispose();
        Directory.CreateDirectory(PathOf("old"));
        foreach (var file in Directory.GetFiles(PathOf("eu")))
        {
            File.Copy(file, Path.Combine(PathOf("old"), Path.GetFileName(file)));
        }

        var port = Ports.Free();
        await using var follower = Follow(new Uri($"http://127.0.0.1:{port}"), "us");
        using (var store = OpenStore("eu"))
        {
            store.Execute(new FederationCommand.JoinRegion(new("lost")));
            await using var server = await ServeAsync(store, "eu", port);
            await Wait.UntilAsync(() => follower.Image.Regions.ContainsKey("lost"));
        }

        using var old = ControlStore.Open(PathOf("old"), Clock.System);
        for (var i = 0; i < laterChanges; i++)
        {
            old.Execute(new FederationCommand.JoinRegion(new($"later{i}")));
        }

        await using var returned = await ServeAsync(old, "old", port);
        await Wait.UntilAsync(() => follower.Image.Regions.Keys.SequenceEqual(old.Image.Regions.Keys));
        Assert.Equal(old.Image.Regions.Keys, ControlRecovery.Read(PathOf("us"), "us", Clock.System).Image.Regions.Keys);
        Assert.Single(Directory.GetDirectories(PathOf("us")));
    }

    [Fact]
    public async Task A_follower_that_starts_again_continues_with_its_replica_and_refuses_to_start_without_it()
    {
        using var store = OpenStore("eu");
        await using var server = await ServeAsync(store, "eu");
        var replicas = new HashSet<string>();
        foreach (var region in new[] { "us", "ap" })
        {
            store.Execute(new FederationCommand.JoinRegion(new(region)));
            await using var follower = Follow(server.Url, "us");
            await Wait.UntilAsync(() => follower.Image.Regions.ContainsKey(region));
            replicas.UnionWith(Directory.GetDirectories(PathOf("us")));
        }

        Directory.Delete(Assert.Single(replicas), recursive: true);
        Assert.Contains("has lost its copy", Assert.Throws<InvalidDataException>(() => OpenStore("us")).Message, StringComparison.Ordinal);
    }

    /// <summary>The follower gets the whole state in parts, because it is longer than a message.</summary>
    [Fact]
    public async Task A_follower_gets_a_state_that_is_longer_than_a_message_and_starts_from_its_copy_of_it()
    {
        Uri url;
        using (var store = OpenStore("eu"))
        {
            var settings = new Dictionary<string, string> { ["a"] = new('x', 30_000) };
            for (var i = 0; i < 100; i++)
            {
                store.Execute(new FederationCommand.CreateTopic("demo", $"t{i}", 1, "eu", [], settings));
            }

            await using var server = await ServeAsync(store, "eu");
            url = server.Url;
            await using var follower = Follow(url, "us");
            await follower.WaitForStateAsync(CancellationToken.None).WaitAsync(Limit);
            Assert.Equal(100, follower.Image.Topics.Count);
            await follower.ExecuteAsync(new FederationCommand.JoinRegion(new("us")));
        }

        await using var again = Follow(url, "us");
        Assert.Equal((100, 2), (again.Image.Topics.Count, again.Image.Regions.Count));
    }

    [Fact]
    public async Task A_follower_that_cannot_be_an_observer_is_refused_with_the_upgrade_step()
    {
        using var store = OpenStore("eu");
        await using var server = await ServeAsync(store, "eu");
        using var channel = new PeerChannel(server.Url);
        using var call = channel.Client.Follow(new FollowRequest { Version = 2 });
        var refusal = await Assert.ThrowsAsync<Grpc.Core.RpcException>(() => call.ResponseStream.MoveNext(default).WaitAsync(Limit));
        Assert.Contains("stop all processes", refusal.Status.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_copy_that_is_not_the_beginning_of_the_ledger_is_replaced()
    {
        using var store = OpenStore("eu");
        FederationSecret.Write(Directory.CreateDirectory(PathOf("us")).FullName, FederationSecret.Read(PathOf("eu"))!);
        using (var other = ControlStore.Open(PathOf("us"), Clock.System))
        {
            other.Execute(new FederationCommand.JoinRegion(new RegionId("mars")));
            other.Execute(new FederationCommand.JoinRegion(new RegionId("moon")));
        }

        await using var server = await ServeAsync(store, "eu");
        await using var follower = Follow(server.Url, "us");
        await follower.UntilAsync(image => image.Regions.ContainsKey("eu"), CancellationToken.None).WaitAsync(Limit);
        Assert.Equal(["eu"], follower.Image.Regions.Keys);
    }

    [Fact]
    public async Task A_node_of_another_federation_is_refused_and_keeps_its_data()
    {
        using var store = OpenStore("eu");
        using (var other = OpenStore("us"))
        {
            other.Execute(new FederationCommand.JoinRegion(new RegionId("moon")));
        }

        await using var server = await ServeAsync(store, "eu");
        await using var follower = Follow(server.Url, "us");
        await Wait.UntilAsync(() => follower.Trouble is not null);
        Assert.Contains("belong to another federation", follower.Trouble, StringComparison.Ordinal);
        Assert.Equal(["moon", "us"], follower.Image.Regions.Keys);
    }

    private string PathOf(string region) => Path.Combine(_folder, region);

    private ControlStore OpenStore(string region)
    {
        var store = ControlStore.Open(PathOf(region), Clock.System);
        store.Execute(new FederationCommand.JoinRegion(new RegionId(region)));
        FederationSecret.ReadOrCreate(PathOf(region));
        return store;
    }

    private Task<PeerServer> ServeAsync(ControlStore store, string region, int port = 0) => PeerServer.StartAsync(
        new IPEndPoint(IPAddress.Loopback, port),
        new PeerOptions { Ledger = store, Region = () => null, Secret = FederationSecret.Read(PathOf(region))!, Logger = NullLogger.Instance },
        secure: null,
        CancellationToken.None);

    private LedgerFollower Follow(Uri url, string region) =>
        LedgerFollower.Open(PathOf(region), url, region, region, Clock.System, NullLogger.Instance);
}

using System.Net;
using System.Net.Sockets;
using Broker.Core.Metadata;
using Broker.Node.Cluster;
using Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Unit.Metadata;

namespace Tests.Unit.Cluster;

public sealed class ControllerTests
{
    private static readonly TimeSpan SessionTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(100);

    [Fact]
    public async Task Heartbeats_continue_sessions_while_the_disk_blocks_all_commands()
    {
        await using var metadata = new MetadataOnSlowDisk(commandTimeout: TimeSpan.FromMinutes(1));
        var store = metadata.Store;
        var epoch = await StartBrokerAsync(store, 1);
        await StartBrokerAsync(store, 2);
        var time = new FakeTimeProvider();
        using var controller = new Controller(metadata.Host, store, [new NodeAddress(0, "127.0.0.1", 1)], SessionTimeout, new Clock(time), NullLogger.Instance);

        metadata.Block();
        var command = store.ExecuteAsync(new ClusterCommand.CreateTopics([Ledgers.Topic("t")], false, 7)).AsTask();
        for (var passed = TimeSpan.Zero; passed < 2 * SessionTimeout; passed += CheckInterval)
        {
            time.Advance(CheckInterval);
            var answer = controller.Hear(new BrokerHeartbeatRequest { BrokerId = 1, BrokerEpoch = epoch }, CancellationToken.None);
            Assert.Equal(ErrorCode.None, (ErrorCode)answer.ErrorCode);
        }

        Assert.False(command.IsCompleted);
        metadata.Unblock();
        await command;

        // Broker 2 has sent no heartbeat.
        await Wait.UntilAsync(() => store.Image.Brokers[2].IsFenced, "the silent broker is not fenced");
        Assert.False(store.Image.Brokers[1].IsFenced);
    }

    [Fact]
    public async Task A_broker_may_stop_although_the_metadata_changes_more_often_than_the_others_send_heartbeats()
    {
        await using var metadata = new MetadataOnSlowDisk(commandTimeout: TimeSpan.FromMinutes(1));
        var store = metadata.Store;
        var stopping = new BrokerHeartbeatRequest { BrokerId = 1, BrokerEpoch = await StartBrokerAsync(store, 1), WantShutDown = true };
        var other = new BrokerHeartbeatRequest { BrokerId = 2, BrokerEpoch = await StartBrokerAsync(store, 2) };
        var time = new FakeTimeProvider();
        using var controller = new Controller(metadata.Host, store, [new NodeAddress(0, "127.0.0.1", 1)], SessionTimeout, new Clock(time), NullLogger.Instance);
        time.Advance(CheckInterval);
        controller.Hear(stopping, CancellationToken.None);
        await Wait.UntilAsync(() => store.Image.Brokers[1].IsShuttingDown, "the broker does not hand its partitions over");
        Assert.False(controller.Hear(stopping, CancellationToken.None).ShouldShutDown);

        other.CurrentMetadataOffset = store.Image.Version;
        await store.ExecuteAsync(new ClusterCommand.AllocateProducerIds(1));
        controller.Hear(other, CancellationToken.None);
        Assert.True(controller.Hear(stopping, CancellationToken.None).ShouldShutDown);
    }

    [Fact]
    public async Task Of_two_brokers_whose_connections_close_only_the_one_without_a_process_is_fenced_early()
    {
        // The slow broker listens but does not call accept. The kernel still completes the TCP handshake.
        using var slow = new TcpListener(IPAddress.Loopback, 0);
        using var dead = new Socket(SocketType.Stream, ProtocolType.Tcp);
        slow.Start();
        dead.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        await using var metadata = new MetadataOnSlowDisk(commandTimeout: TimeSpan.FromMinutes(1));
        var (store, time) = (metadata.Store, new FakeTimeProvider());
        long[] epochs = [await StartBrokerAsync(store, 1, slow.LocalEndpoint), await StartBrokerAsync(store, 2, dead.LocalEndPoint)];
        using var controller = new Controller(
            metadata.Host, store, [new NodeAddress(0, "127.0.0.1", 1)], TimeSpan.FromDays(1), new Clock(time), NullLogger.Instance);
        time.Advance(CheckInterval);
        using var connection = new CancellationTokenSource();
        controller.Hear(new BrokerHeartbeatRequest { BrokerId = 1, BrokerEpoch = epochs[0] }, connection.Token);
        controller.Hear(new BrokerHeartbeatRequest { BrokerId = 2, BrokerEpoch = epochs[1] }, connection.Token);
        await connection.CancelAsync();

        // The clock stands still until the controller has closed its probe, so that the probe's time limit cannot end.
        time.Advance(3 * CheckInterval);
        using var probe = await slow.AcceptSocketAsync().WaitAsync(TimeSpan.FromMinutes(1));
        Assert.Equal(0, await probe.ReceiveAsync(new byte[1]).WaitAsync(TimeSpan.FromMinutes(1)));
        await Wait.UntilAsync(
            () =>
            {
                time.Advance(CheckInterval);
                return store.Image.Brokers[2].IsFenced;
            },
            "the dead broker is not fenced");
        Assert.False(store.Image.Brokers[1].IsFenced);
    }

    /// <summary>A failure in the controller's timer would end the process.</summary>
    [Theory]
    [InlineData("9223372036854775807")]
    [InlineData("-9223372036854775808")]
    public async Task The_interval_for_the_preferred_leaders_may_be_any_number(string seconds)
    {
        await using var metadata = new MetadataOnSlowDisk(TimeSpan.FromMinutes(1), ("leader.imbalance.check.interval.seconds", seconds));
        var epoch = await StartBrokerAsync(metadata.Store, 1);
        var time = new FakeTimeProvider();
        using var controller = new Controller(metadata.Host, metadata.Store, [new NodeAddress(0, "127.0.0.1", 1)], SessionTimeout, new Clock(time), NullLogger.Instance);
        time.Advance(CheckInterval);
        Assert.Equal(ErrorCode.None, (ErrorCode)controller.Hear(new BrokerHeartbeatRequest { BrokerId = 1, BrokerEpoch = epoch }, CancellationToken.None).ErrorCode);
    }

    /// <summary>Registers a broker and unfences it. Returns its epoch.</summary>
    private static async Task<long> StartBrokerAsync(QuorumMetadataStore store, int nodeId, EndPoint? address = null)
    {
        var broker = Clusters.Registration(nodeId);
        broker = address is IPEndPoint { Port: var port } ? broker with { EndPoints = [new("PLAINTEXT", "127.0.0.1", port)] } : broker;
        var registered = (ClusterReply.Registered)await store.ExecuteAsync(
            new ClusterCommand.RegisterBroker(broker, KeptRecords: true, IsOtherAlive: false));
        await store.ExecuteAsync(new ClusterCommand.ChangeBroker(nodeId, registered.BrokerEpoch, BrokerChange.Unfence));
        return registered.BrokerEpoch;
    }
}

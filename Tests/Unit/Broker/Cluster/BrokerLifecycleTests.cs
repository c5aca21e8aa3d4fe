using System.Threading.Channels;
using Broker.Core.Configs;
using Broker.Core.Metadata;
using Broker.Node;
using Broker.Node.Cluster;
using Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Tests.Unit.Metadata;
using Tests.Unit.Transport;

namespace Tests.Unit.Cluster;

public sealed class BrokerLifecycleTests
{
    private static readonly TimeSpan SessionTimeout = TimeSpan.FromMinutes(20);

    /// <summary>A new controller soon fences the one before it if that sends no heartbeat. So brokers must not wait until the next heartbeat is due.</summary>
    [Fact]
    public async Task A_new_controller_gets_a_heartbeat_at_once()
    {
        await using var metadata = new MetadataOnSlowDisk(commandTimeout: TimeSpan.FromMinutes(1));
        var asked = Channel.CreateUnbounded<int>();
        await using var connections = new NodeConnections("test", id =>
        {
            asked.Writer.TryWrite(id);
            return null;
        });
        var time = new FakeTimeProvider();
        using var controller = new Controller(metadata.Host, metadata.Store, [new NodeAddress(0, "127.0.0.1", 1)], SessionTimeout, new Clock(time), NullLogger.Instance);
        time.Advance(TimeSpan.FromMilliseconds(100));

        var settings = new BrokerConfigView(Ledgers.Configs(("broker.heartbeat.interval.ms", "600000"), ("broker.session.timeout.ms", "1200000")), ClusterImage.Empty);
        using var lifecycle = new BrokerLifecycle(
            metadata.Store, connections, controller, Clusters.Registration(0), keptRecords: true, settings, Clock.System, NullLogger.Instance);
        metadata.Store.ControllerChanged += lifecycle.SendHeartbeatNow;
        await lifecycle.RegisterAsync(Frames.Patience, waitsForController: false, CancellationToken.None);
        await lifecycle.ServeAsync(CancellationToken.None).WaitAsync(Frames.Patience);

        metadata.Store.NoteController(7);
        Assert.Equal(7, await asked.Reader.ReadAsync().AsTask().WaitAsync(Frames.Patience));
    }

    /// <summary>An operator who stops a broker that has not started yet gets no error.</summary>
    [Fact]
    public async Task A_stop_ends_the_wait_for_a_controller_without_an_error()
    {
        await using var metadata = new MetadataOnSlowDisk(commandTimeout: TimeSpan.Zero);
        await using var connections = new NodeConnections("test", static _ => null);
        using var controller = new Controller(
            metadata.Host, metadata.Store, [new NodeAddress(0, "127.0.0.1", 1)], SessionTimeout, Clock.System, NullLogger.Instance);
        using var lifecycle = new BrokerLifecycle(
            metadata.Store, connections, controller, Clusters.Registration(0), keptRecords: true, new BrokerConfigView(Ledgers.Configs(), ClusterImage.Empty), Clock.System,
            NullLogger.Instance);
        metadata.Block();
        using var stop = new CancellationTokenSource(TimeSpan.FromMilliseconds(50));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => lifecycle.RegisterAsync(Frames.Patience, waitsForController: false, stop.Token));
    }
}

using Broker.Core.Metadata;
using Broker.Node.Fetching;
using Broker.Node.Waiting;
using Hosting;
using Kernel;
using Microsoft.Extensions.Time.Testing;
using Tests.Unit.Cleaning;
using Tests.Unit.Cluster;
using Tests.Unit.Partitions;

namespace Tests.Unit.Sizing;

/// <summary>The parts of a broker with the sizes of a large machine.</summary>
public sealed class LargeBrokerTests
{
    [Fact]
    public async Task Several_fetchers_get_sessions_although_consumers_get_none_and_several_cleaners_compact_all_logs()
    {
        await using var cluster = new BrokerCluster(brokers: 2, replicas: 2);
        cluster.Properties["max.incremental.fetch.session.cache.slots"] = "0";
        cluster.Properties["num.replica.fetchers"] = "2";
        cluster.Properties["log.cleaner.enable"] = "false";
        cluster.Properties["log.cleanup.policy"] = "compact";
        cluster.Properties["log.cleaner.max.compaction.lag.ms"] = "1";
        var size = ProcessSize.Of(new(64, 256L << 30, 4096));
        var nodes = await Task.WhenAll(
            Enumerable.Range(1, 2).Select(id => BrokerCluster.StartNodeAsync(cluster.OptionsOf(id) with { Size = size })));
        (cluster.Nodes[1], cluster.Nodes[2]) = (nodes[0], nodes[1]);
        var node = nodes[0];
        Assert.Equal((2, 8), (node.Settings.Int("num.replica.fetchers"), node.Settings.Int("log.cleaner.threads")));

        await node.Metadata.ExecuteAsync(new ClusterCommand.CreateTopics([new NewTopic("t", 48, 2, [], [])], ValidateOnly: false, 1));
        await Wait.UntilAsync(() => node.FetchSessions.Count >= 2 && node.Partitions.FindTopic("t") is not null);
        var led = node.Partitions.FindTopic("t")!.Partitions.Where(static partition => partition.IsLeader).ToList();
        await Task.WhenAll(led.Select(static partition => PartitionWorld.AppendAsync(partition, CompactedLog.Batch("a=1 a=2"))));
        Assert.All(led, partition => Assert.Equal(2, nodes[1].Partitions.Find("t", partition.Index)!.LogEndOffset));

        node.Cleaner.RunRound();
        Assert.Equal(Enumerable.Repeat("a=2", 24), led.Select(log => CompactedLog.TextOf(PartitionWorld.Bytes(log.Read(0, 1000, true)))));
    }

    [Fact]
    public void Shards_have_exactly_the_slots_for_consumers_and_release_the_abandoned_sessions_of_followers()
    {
        var time = new FakeTimeProvider();
        var sessions = new FetchSessions(new Clock(time), maxSessions: 10, shards: 4);
        List<WatchedSession> Open(int count, bool follows) =>
            [.. Enumerable.Range(0, count).Select(_ => new WatchedSession(false) { IsReplication = follows }).Where(sessions.TryOpen)];

        var (consumers, followers) = (Open(20, follows: false), Open(20, follows: true));
        Assert.Equal((10, 20), (consumers.Count, followers.Count));
        Assert.All(consumers.Concat(followers), session => Assert.Same(session, sessions.Find(session.Id)));
        Assert.All([0, -1, int.MinValue], id => Assert.Null(sessions.Find(id)));

        time.Advance(TimeSpan.FromMinutes(2));
        Assert.True(sessions.Use(followers[0]));
        Open(4, follows: true);
        Assert.Equal(10 + 1 + 4, sessions.Count);
    }

    [Fact]
    public void Timers_in_all_shards_fire_once_unless_they_are_cancelled()
    {
        var (time, fired) = (new FakeTimeProvider(), new List<int>());
        using var wheel = new TimingWheel(new Clock(time), shards: 8);
        var timers = Enumerable.Range(0, 100).Select(i => wheel.Schedule(TimeSpan.FromMilliseconds(i), () => fired.Add(i))).ToList();
        Assert.All(timers[50..], timer => Assert.True(wheel.Cancel(timer)));
        Assert.Equal(50, wheel.Count);

        time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(Enumerable.Range(0, 50), fired.Order());
    }
}

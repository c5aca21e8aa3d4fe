using System.Collections.Immutable;
using Broker.Core.Configs;
using Broker.Core.Metadata;
using Broker.Node.Replication;
using Hosting;
using Microsoft.Extensions.Time.Testing;
using Protocol.Wire.Messages;
using Tests.Unit.Apis;

namespace Tests.Unit.Partitions;

/// <summary>Limits for replicas that catch up (KIP-73). <see cref="ReplicaFetcherTests"/> has the follower's side.</summary>
public class ReplicationThrottleTests
{
    private const int Leader = DataNode.NodeId;
    private const int InSync = 4;
    private const int Late = 5;

    [Fact]
    public async Task A_leader_delays_replicas_that_catch_up_and_no_others()
    {
        var time = new FakeTimeProvider();
        var image = WithRate(Leader, "leader.replication.throttled.rate", "100");
        await using var node = new DataNode(throttle: ReplicationThrottle.OfLeader(ConfigsOf(Leader), () => image, new Clock(time)));
        var partition = new PartitionImage { Replicas = [Leader, InSync, Late], InSync = [Leader, InSync], Leader = Leader };
        var topic = node.Partitions.Put(
            new TopicImage(Guid.NewGuid(), "t", [partition], ImmutableSortedDictionary<string, string>.Empty),
            new LogSettings { RetentionAge = null, ThrottledLeaders = ThrottledReplicas.Parse($"0:{Leader}") },
            leaderEpoch: 0);
        await node.AskAsync(DataNode.Produce(topic, 1, (0, DataNode.Batch(valueBytes: 1000))));

        async Task<bool> GetsRecordsAsync(int follower)
        {
            var request = DataNode.Fetch(topic, (0, 0));
            request.ReplicaState = new() { ReplicaId = follower, ReplicaEpoch = 1 };
            return (await node.AskAsync(request)).Responses[0].Partitions[0].Records.LengthBytes > 1000;
        }

        // The first batch may exceed the limit. The time until the next one makes up for it.
        Assert.Equal((true, false, true), (await GetsRecordsAsync(Late), await GetsRecordsAsync(Late), await GetsRecordsAsync(InSync)));
        time.Advance(TimeSpan.FromSeconds(5));
        Assert.False(await GetsRecordsAsync(Late));
        time.Advance(TimeSpan.FromSeconds(10));
        Assert.Equal((true, false), (await GetsRecordsAsync(Late), await GetsRecordsAsync(Late)));

        image = ClusterImage.Empty;
        Assert.True(await GetsRecordsAsync(Late));

        // Metadata of older releases may have an invalid rate, which must not limit anything.
        image = WithRate(Leader, "leader.replication.throttled.rate", "10 MB/s");
        Assert.True(await GetsRecordsAsync(Late));
    }

    [Theory]
    [InlineData("", false, false)]
    [InlineData("*", true, true)]
    [InlineData("0:1,12:3", true, false)]
    public void Topics_list_their_throttled_replicas(string setting, bool has12On3, bool has1On3)
    {
        var replicas = ThrottledReplicas.Parse(setting);
        Assert.Equal((has12On3, has1On3), (replicas.Contains(12, 3), replicas.Contains(1, 3)));
    }

    /// <summary>Metadata in which a broker has a limit.</summary>
    internal static ClusterImage WithRate(int nodeId, string setting, string bytesPerSecond) => new()
    {
        Configs = ImmutableSortedDictionary<ConfigResource, ImmutableSortedDictionary<string, string>>.Empty
            .Add(BrokerConfigView.ResourceOf(nodeId), ImmutableSortedDictionary<string, string>.Empty.Add(setting, bytesPerSecond)),
    };

    internal static StaticBrokerConfigs ConfigsOf(int nodeId)
    {
        Assert.True(StaticBrokerConfigs.TryCreate(nodeId, [], [], out var configs, out var problem), problem);
        return configs;
    }
}

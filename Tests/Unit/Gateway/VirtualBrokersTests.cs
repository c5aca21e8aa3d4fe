using Federation.Core.Routing;
using Protocol.Wire.Messages;

namespace Tests.Unit.Gateway;

public class VirtualBrokersTests
{
    [Fact]
    public void An_answer_without_brokers_does_not_name_the_real_controller()
    {
        var answer = new MetadataResponse { ControllerId = 7 };
        Of("acme", 1).Spread(answer);
        Assert.Equal(-1, answer.ControllerId);
    }

    [Fact]
    public void A_gateway_that_leaves_moves_only_its_own_partitions_and_groups()
    {
        var (all, rest) = (Of("acme", 1, 2, 1001), Of("acme", 1, 2));
        var counts = new Dictionary<int, int>();
        for (var i = 0; i < 3000; i++)
        {
            foreach (var (before, after) in new[] { (all.LeaderOf("orders", i), rest.LeaderOf("orders", i)), (all.CoordinatorOf($"g{i}"), rest.CoordinatorOf($"g{i}")) })
            {
                counts[before.NodeId] = counts.GetValueOrDefault(before.NodeId) + 1;
                Assert.True(before.NodeId == 1001 || before == after);
            }
        }

        Assert.Equal([1, 2, 1001], counts.Keys.Order());
        Assert.All(counts.Values, count => Assert.InRange(count, 1700, 2300));
    }

    [Fact]
    public void All_gateways_of_a_region_choose_the_same_leaders_and_spread_equal_topic_names_of_several_tenants()
    {
        var (first, second) = (Of("acme", 1, 2), Of("acme", 2, 1));
        for (var i = 0; i < 100; i++)
        {
            Assert.Equal(first.LeaderOf("orders", i), second.LeaderOf("orders", i));
            Assert.NotEqual(first.Lists("orders", i), second.Lists("orders", i));
            Assert.NotEqual(first.Lists($"g{i}"), second.Lists($"g{i}"));
        }

        Assert.Equal(2, Enumerable.Range(0, 50).Select(i => Of($"tenant{i}", 1, 2).LeaderOf("orders", 0).NodeId).Distinct().Count());
    }

    [Fact]
    public void A_gateway_that_is_leaving_is_shown_only_if_there_is_no_other()
    {
        var own = new VirtualBroker(1, "a", 9092);
        var other = new VirtualBroker(2, "b", 9092);
        Assert.False(new VirtualBrokers("acme", own, [other], isLeaving: true).Has(1));
        Assert.True(new VirtualBrokers("acme", own, [], isLeaving: true).Has(1));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(4)]
    public void Partitions_keep_their_numbers_of_replicas_with_different_listed_brokers_and_the_leader_first(int gateways)
    {
        var answer = new MetadataResponse
        {
            Brokers = [new()],
            Topics = [new() { Name = "t", Partitions = [.. Enumerable.Range(0, 20).Select(static p => new MetadataResponse.MetadataResponseTopic.MetadataResponsePartition
            {
                PartitionIndex = p, LeaderId = 1, ReplicaNodes = [1, 1, 1], IsrNodes = [1, 1], OfflineReplicas = [1],
            })] }],
        };
        var brokers = Of("acme", 1, [.. Enumerable.Range(2, gateways - 1)]);
        brokers.Spread(answer, brokers: 3);
        var listed = answer.Brokers.Select(static broker => broker.NodeId).ToHashSet();
        Assert.Equal(Math.Max(3, gateways), listed.Count);
        Assert.All(answer.Brokers, broker => Assert.Contains(broker.Host, Enumerable.Range(1, gateways).Select(static id => $"gateway-{id}")));
        Assert.All(answer.Topics[0].Partitions, p =>
        {
            Assert.Equal((brokers.LeaderOf("t", p.PartitionIndex).NodeId, p.LeaderId), (p.LeaderId, p.ReplicaNodes[0]));
            Assert.Equal(3, p.ReplicaNodes.Intersect(listed).Count());
            Assert.Equal(p.ReplicaNodes, [.. p.IsrNodes, .. p.OfflineReplicas]);
        });
    }

    private static VirtualBrokers Of(string tenant, int own, params int[] others)
    {
        static VirtualBroker Broker(int id) => new(id, $"gateway-{id}", 9092);
        return new(tenant, Broker(own), others.Select(Broker));
    }
}

using Broker.Core.Metadata;
using CsCheck;
using Protocol.Wire;

namespace Tests.Unit.Metadata;

public class ReplicaPlacementTests
{
    private static ClusterImage Cluster(IEnumerable<(string? Rack, bool IsFenced)> brokers)
    {
        var image = ClusterImage.Empty;
        foreach (var (rack, isFenced) in brokers)
        {
            var id = image.Brokers.Count + 1;
            image = image with { Brokers = image.Brokers.Add(id, new BrokerImage(id, Guid.NewGuid(), Guid.NewGuid(), id, [], rack, isFenced)) };
        }

        return image;
    }

    [Fact]
    public void Replicas_are_spread_over_racks_and_brokers() => Gen.Select(
        Gen.Select(Gen.OneOf<string?>(null, "a", "b", "c"), Gen.Int[0, 4]).Array[1, 8], Gen.Int[1, 40], Gen.Int[1, 4], Gen.ULong)
        .Sample((brokers, partitions, wantedFactor, entropy) =>
        {
            var image = Cluster(brokers.Select(b => (b.Item1, b.Item2 == 0)));
            var placement = new ReplicaPlacement(image, entropy);
            Assert.Equal(image.Brokers.Values.Any(b => !b.IsFenced), placement.HasLeader);
            if (!placement.HasLeader)
            {
                return;
            }

            var factor = Math.Min(wantedFactor, image.Brokers.Count);
            var placed = placement.Place(partitions, factor, []);
            var live = image.Brokers.Values.Where(b => !b.IsFenced).ToList();
            Assert.Equal(partitions, placed.Length);
            foreach (var replicas in placed)
            {
                Assert.Equal(factor, replicas.Distinct().Count());
                Assert.False(image.Brokers[replicas[0]].IsFenced);

                // Fenced brokers are used only when there are not enough others.
                Assert.Equal(Math.Max(0, factor - live.Count), replicas.Count(id => image.Brokers[id].IsFenced));
                if (live.Count >= factor && live.All(b => b.Rack is not null))
                {
                    var racks = live.Select(b => b.Rack).Distinct().Count();
                    Assert.Equal(Math.Min(racks, factor), replicas.Select(id => image.Brokers[id].Rack).Distinct().Count());
                }
            }

            var leaders = live.Select(b => placed.Count(p => p[0] == b.NodeId)).ToList();
            Assert.True(leaders.Max() - leaders.Min() <= 1, $"leaders {string.Join(',', leaders)}");
        }, iter: 2000);

    [Fact]
    public void All_partitions_of_a_topic_get_the_same_number_of_replicas()
    {
        var ledger = Clusters.Of(2);
        NewTopic Of(params int[] second) => new("t", -1, -1, [new PartitionAssignment(0, [1, 2]), new PartitionAssignment(1, second)], []);
        ErrorCode Add(params int[] third) =>
            Assert.Single(((ClusterReply.Topics)ledger.Run(new ClusterCommand.CreatePartitions([new MorePartitions("t", 3, [third])], false))).Results).Error;

        Assert.Equal(ErrorCode.InvalidReplicaAssignment, ledger.Create(Of(2)).Error);
        Assert.Equal(ErrorCode.None, ledger.Create(Of(2, 1)).Error);
        Assert.Equal(ErrorCode.InvalidReplicaAssignment, Add(1));
        Assert.Equal(ErrorCode.None, Add(1, 2));
    }

    [Fact]
    public void More_partitions_and_topics_even_out_what_is_there()
    {
        var ledger = Clusters.Of(3);
        var topics = Enumerable.Range(0, 9).Select(i => ledger.Create(Ledgers.Topic($"t{i}") with { ReplicationFactor = 2 }).Topic!).ToList();
        Assert.Equal([3, 3, 3], Enumerable.Range(1, 3).Select(id => topics.Count(t => t.Partitions[0].Leader == id)));
        Assert.Equal([6, 6, 6], Enumerable.Range(1, 3).Select(id => topics.Count(t => t.Partitions[0].Replicas.Contains(id))));

        ledger.Run(new ClusterCommand.CreatePartitions([new MorePartitions("t0", 3, null)], false));
        Assert.Equal([1, 2, 3], ledger.Image.Find("t0")!.Partitions.Select(p => p.Leader).Order());
    }
}

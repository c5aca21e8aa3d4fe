using Federation.Core.Clusters;
using Kernel.Machines;

namespace Tests.Unit.Control;

public class ByteBalanceTests
{
    private const long GB = 1_000_000_000;

    [Fact]
    public void A_broker_with_a_large_partition_gets_fewer_others()
    {
        List<PartitionReplicas> before = [Of("large", 0, 100, 0), .. Enumerable.Range(0, 10).Select(i => Of("t", i, 10, i % 2))];
        var after = Balance(Hosts(2), before);
        Assert.Equal([100 * GB, 100 * GB], Loads(2, after));
        Assert.Equal(50 * GB, Copied(before, after));
    }

    [Fact]
    public void Replicas_are_exchanged_if_no_single_move_helps() => Assert.Equal(
        [16 * GB, 16 * GB], Loads(2, Balance(Hosts(2), [Of("t", 0, 10, 0), Of("t", 1, 10, 0), Of("t", 2, 6, 1), Of("t", 3, 6, 1)])));

    [Fact]
    public void Nothing_is_copied_for_a_small_gain()
    {
        Assert.Empty(ReplicaPlan.Make(Hosts(2), [Of("t", 0, 100, 0), Of("t", 1, 3, 0), Of("t", 2, 3, 0), Of("t", 3, 100, 1)]));
        Assert.Empty(ReplicaPlan.Make(Hosts(2), [Of("t", 0, 100, 0), Of("t", 1, 100, 0), Of("t", 2, 95, 1)]));
    }

    [Fact]
    public void A_new_broker_gets_its_share_of_each_topic_and_of_the_leaders()
    {
        var before = ((int[])[0, 1, 5, 30])
            .SelectMany(size => Enumerable.Range(0, 12).Select(i => Of($"t{size}", i, size, i % 3, (i + 1) % 3, (i + 2) % 3))).ToList();
        var after = Balance(Hosts(4), before);
        Assert.Equal(Loads(4, after)[3], Copied(before, after));
        foreach (var topic in after.GroupBy(p => p.Topic))
        {
            Assert.Equal([9, 9, 9, 9], topic.SelectMany(p => p.Brokers).CountBy(id => id).Select(pair => pair.Value));
            Assert.Equal([3, 3, 3, 3], topic.CountBy(p => p.Brokers[0]).Select(pair => pair.Value));
        }
    }

    [Theory]
    [InlineData(6, 9, 300, 30)]
    [InlineData(9, 6, 300, 30)]
    [InlineData(6, 6, 100, 30)]
    [InlineData(96, 99, 20_000, 1)]
    public void Bytes_become_even_with_little_copying_and_stay_while_sizes_drift(int from, int to, int partitions, int seeds)
    {
        for (var seed = 1; seed <= seeds; seed++)
        {
            var chance = new Prng((ulong)seed);
            int[] Replicas() => [.. Enumerable.Range(0, 3).Select(rack => rack + (3 * chance.Next(from / 3)))];
            var before = Enumerable.Range(0, partitions).Select(i => Of($"t{i / 20}", i % 20, 1 << chance.Next(7), Replicas())).ToList();
            var after = Balance(Hosts(to, racks: 3), before);
            var (loads, leads) = (Loads(to, after), after.CountBy(p => p.Brokers[0]).Select(pair => pair.Value).ToList());
            Assert.InRange(loads.Max() - loads.Min(), 0, loads.Average() / 10);
            Assert.InRange(Copied(before, after), 0, 1.2 * Loads(to, before).Sum(load => Math.Max(0, loads.Average() - load)));
            Assert.Equal(to, leads.Count);
            Assert.InRange(leads.Max() - leads.Min(), 0, 2);
            if (from != to)
            {
                var later = after.Select(p => p with { Bytes = p.Bytes / 100 * (98 + chance.Next(5)) });
                Assert.Empty(ReplicaPlan.Make(Hosts(to, racks: 3), later));
            }
        }
    }

    [Fact]
    public void Any_cluster_keeps_its_racks_and_needs_no_second_plan()
    {
        for (ulong seed = 1; seed <= 500; seed++)
        {
            var chance = new Prng(seed);
            var (brokers, racks) = (3 + chance.Next(5), 1 + chance.Next(3));
            int[] Replicas() => [.. Enumerable.Range(0, 6).OrderBy(_ => chance.NextBits()).Take(1 + chance.Next(3))];
            var before = Enumerable.Range(0, chance.Next(50))
                .Select(i => Of($"t{chance.Next(5)}", i, chance.Next(1 << chance.Next(10)), Replicas())).ToList();
            var after = Balance(Hosts(brokers, racks), before);
            Assert.Equal(before.Select(p => p.Brokers.Count), after.Select(p => p.Brokers.Distinct().Count(id => id < brokers)));
            Assert.All(after, p => Assert.Equal(Math.Min(racks, p.Brokers.Count), p.Brokers.DistinctBy(id => id % racks).Count()));
            Assert.Empty(ReplicaPlan.Make(Hosts(brokers, racks), Enumerable.Reverse(after)));
        }
    }

    private static PartitionReplicas Of(string topic, int index, long gigabytes, params int[] brokers) =>
        new(topic, index, brokers) { Bytes = gigabytes * GB };

    private static IEnumerable<ReplicaHost> Hosts(int count, int racks = 1) =>
        Enumerable.Range(0, count).Select(id => new ReplicaHost(id, $"{id % racks}"));

    private static List<PartitionReplicas> Balance(IEnumerable<ReplicaHost> hosts, List<PartitionReplicas> before)
    {
        var changed = ReplicaPlan.Make(hosts, before).ToDictionary(p => (p.Topic, p.Partition));
        return before.ConvertAll(p => changed.GetValueOrDefault((p.Topic, p.Partition), p));
    }

    private static long[] Loads(int brokers, List<PartitionReplicas> partitions) =>
        [.. Enumerable.Range(0, brokers).Select(id => partitions.Where(p => p.Brokers.Contains(id)).Sum(p => p.Bytes))];

    private static long Copied(List<PartitionReplicas> before, List<PartitionReplicas> after) =>
        after.Zip(before, (now, then) => now.Bytes * now.Brokers.Except(then.Brokers).Count()).Sum();
}

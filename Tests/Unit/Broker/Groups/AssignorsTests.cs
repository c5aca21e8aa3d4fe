using Broker.Core.Groups.Modern;
using CsCheck;

namespace Tests.Unit.Groups;

public class AssignorsTests
{
    private static readonly Guid[] Ids = [.. Enumerable.Range(1, 4).Select(static n => new Guid(n, 0, 0, new byte[8]))];

    private static readonly Gen<Guid> AnyId = Gen.Int[0, Ids.Length - 1].Select(static i => Ids[i]);

    private static readonly Gen<Dictionary<Guid, int>> Counts = Gen.Int[1, 40].Array[Ids.Length].Select(static counts => Ids.Zip(counts).ToDictionary());

    /// <summary>Members with any topics, whose earlier targets overlap and have partitions that are gone.</summary>
    private static readonly Gen<Assignee[]> AnyMembers = Gen.Select(
        AnyId.Array[0, 6], Gen.Select(AnyId, Gen.Int[0, 50], static (id, index) => new PartitionId(id, index)).Array[0, 30],
        static (topics, previous) => new Assignee([.. topics.Distinct()], previous.ToHashSet())).Array[1, 60];

    [Theory]
    [InlineData("uniform")]
    [InlineData("range")]
    [InlineData(Assignors.Simple)]
    public void Each_partition_goes_to_a_subscriber_and_in_a_consumer_group_to_only_one(string assignor) => Gen.Select(AnyMembers, Counts).Sample((members, counts) =>
    {
        var targets = Assignors.Assign(assignor, members, counts);
        var all = targets.SelectMany(static target => target).ToList();
        Assert.All(members.Zip(targets), static pair => Assert.All(pair.Second, partition => Assert.Contains(partition.TopicId, pair.First.Topics)));
        Assert.Equal(members.SelectMany(static member => member.Topics).SelectMany(id => Enumerable.Range(0, counts[id]).Select(index => new PartitionId(id, index))).ToHashSet(), [.. all]);
        Assert.True(assignor == Assignors.Simple ? members.Zip(targets).All(static pair => pair.Second.Count > 0 || pair.First.Topics.Count == 0) : all.Distinct().Count() == all.Count);
    });

    [Fact]
    public void Uniform_is_even_and_moves_only_what_a_new_member_gets() => Gen.Select(Gen.Int[1, 30], Counts).Sample((size, counts) =>
    {
        var newcomer = new Assignee(Ids, new HashSet<PartitionId>());
        var before = Assignors.Assign("uniform", [.. Enumerable.Repeat(newcomer, size)], counts);
        var after = Assignors.Assign("uniform", [.. before.Select(static target => new Assignee(Ids, target.ToHashSet())), newcomer], counts);
        Assert.InRange(after.Max(static target => target.Count) - after.Min(static target => target.Count), 0, 1);
        Assert.All(before.Zip(after), static pair => Assert.Empty(pair.Second.Except(pair.First)));
    });

    [Fact]
    public void Range_gives_a_member_the_same_numbers_of_topics_with_equal_sizes() => Gen.Select(Gen.Int[1, 30], Gen.Int[1, 40]).Sample((size, count) =>
    {
        var targets = Assignors.Assign("range", [.. Enumerable.Repeat(new Assignee(Ids, new HashSet<PartitionId>()), size)], Ids.ToDictionary(static id => id, _ => count));
        Assert.All(targets.SelectMany(static target => target.CountBy(static partition => partition.Index)), static number => Assert.Equal(Ids.Length, number.Value));
    });
}

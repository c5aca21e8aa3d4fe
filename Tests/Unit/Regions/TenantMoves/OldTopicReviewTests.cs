using System.Collections.Immutable;
using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Federation.Core.TenantMoves;
using Kernel.Ids;
using Tests.Unit.Homes;
using Tests.Unit.KafkaReplicas;

namespace Tests.Unit.TenantMoves;

/// <summary>The old topic on eu-2 has the records 1, 2 and 3. A record's key is its value modulo 7, and 0 means a gap.</summary>
public sealed class OldTopicReviewTests
{
    private const string Topic = "demo.local";

    private readonly MachineDriver _driver = new(OrdersLedger.Eu);
    private readonly KafkaModel _source = new();
    private readonly KafkaModel _old = new();

    [Theory]
    [InlineData("delete", null, 1, 2, 3, 4)]
    [InlineData("delete", "has records from offset 2 on", 1, 2)]
    [InlineData("delete", "differs from the tenant's log at offset 1", 1, 5, 3, 4)]
    [InlineData("compact", null, 0, 0, 3, 8, 9)]
    [InlineData("compact", "keys that the tenant has deleted, the first at offset 1", 0, 0, 3, 8, 0, 4)]
    public void Only_a_prefix_of_the_tenants_log_is_continued(string policy, string? why, params int[] inSource)
    {
        var review = Review(Entry(Fill(_old, policy, 1, 2, 3), Fill(_source, policy, inSource)));
        Assert.Contains(why ?? "continued", review.Outdated.GetValueOrDefault(Topic, "continued"), StringComparison.Ordinal);
        Assert.Equal(why is null, review.WhyRefused(replacesOutdated: false) is null);
        Assert.Null(review.WhyRefused(replacesOutdated: true));
    }

    [Fact]
    public void A_key_that_is_written_again_and_compacted_during_the_check_is_not_deleted()
    {
        Fill(_old, "compact", 1, 2, 3);
        Fill(_source, "compact", 0, 2, 3, 8, 4);
        Assert.True(IsPrefix(hasFailedOver: false, meanwhile: () =>
        {
            _source.Topics[Topic].Logs[0].Produce(ModelLog.BatchOf([(15, 1)], new()));
            _source.Topics[Topic].Logs[0].Entries.RemoveAll(static entry => entry.Value == 8);
        }));
    }

    [Fact]
    public void A_topic_that_was_deleted_or_created_again_or_has_lost_its_start_is_outdated()
    {
        var entry = Entry(Fill(_old, "delete", 1, 2, 3), Fill(_source, "delete", 1, 2, 3));
        _old.Topics[Topic].Logs[0].DeleteBefore(2);
        Assert.Contains("has lost the records before offset 2", Review(entry).Outdated[Topic], StringComparison.Ordinal);
        Fill(_source, "delete", 1, 2, 3);
        Assert.Contains("another topic with its name", Review(entry).Outdated[Topic], StringComparison.Ordinal);
        _source.Topics.Clear();
        Assert.Contains("no longer has it", Review(entry).Outdated[Topic], StringComparison.Ordinal);
    }

    [Fact]
    public void A_topic_with_a_direct_write_is_neither_continued_nor_replaced()
    {
        var review = Review(Entry(Fill(_old, "delete", 1, 2, 3, 4), Fill(_source, "delete", 1, 2, 3, 4, 5)));
        Assert.StartsWith("a client has written 1 record(s)", review.WhyRefused(replacesOutdated: true), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true, 8, 9, 10)]
    [InlineData(false, 4, 9, 10)]
    [InlineData(false, 8, 4, 10)]
    [InlineData(false, 8, 9, 4)]
    public void Keys_that_do_not_fit_into_memory_are_compared_in_several_passes(bool isPrefix, params int[] later)
    {
        Fill(_old, "compact", 1, 2, 3);
        Fill(_source, "compact", [0, 0, 0, .. later]);
        Assert.Equal(isPrefix, IsPrefix(hasFailedOver: false));
    }

    [Fact]
    public void After_a_failover_a_difference_long_before_the_end_is_found()
    {
        Fill(_old, "delete", [1, .. Enumerable.Repeat(3, 1_100)]);
        Fill(_source, "delete", [2, .. Enumerable.Repeat(3, 1_100)]);
        Assert.False(IsPrefix(hasFailedOver: true));
    }

    private static MovedTopic Entry(Guid old, Guid present) => new(Topic, old, present, FencingEpoch: 1, IsMirror: false) { EndSum = 3 };

    private static Guid Fill(KafkaModel cluster, string policy, params int[] values)
    {
        var topic = cluster.Create(Topic, partitions: 1);
        topic.Configs = topic.Configs.Add("cleanup.policy", policy);
        Array.ForEach(values, value => topic.Logs[0].Produce(ModelLog.BatchOf([(value, 1)], new())));
        topic.Logs[0].Entries.RemoveAll(static entry => entry.Value == 0);
        return topic.Id;
    }

    private bool IsPrefix(bool hasFailedOver, Action? meanwhile = null)
    {
        var check = new PrefixCheck(_driver.Machine, ("eu", Read("eu").Topics[Topic]), ("eu-2", Read("eu-2").Topics[Topic]))
        {
            MaxOpenKeys = 1,
            HasFailedOver = hasFailedOver,
        };
        meanwhile?.Invoke();
        Run(RegionCall.All.One(check.Run()));
        return check.WhyNot is null;
    }

    private OldTopicReview Review(MovedTopic entry)
    {
        var topics = ImmutableSortedDictionary<string, MovedTopic>.Empty.Add(Topic, entry);
        var old = new OldCopy(1, "eu-2", ClusterKind.ApacheKafka, topics, ImmutableSortedDictionary<string, long>.Empty);
        var review = new OldTopicReview(_driver.Machine, new("demo"), "eu", old, static () => true);
        Run(review.Run(Read("eu"), Read("eu-2").Topics.Values));
        return review;
    }

    private ClusterTopics Read(string cluster)
    {
        var topics = new ClusterTopics(new TenantId("demo"), cluster, ClusterKind.ApacheKafka);
        Run(topics.Read(withSettings: true));
        return topics;
    }

    private void Run(RegionCall procedure)
    {
        _driver.Machine.Start([procedure]);
        _driver.Run(new(), seconds: 0, call => ((KafkaCall)call).SendWith(call.Cluster == "eu-2" ? _old : _source));
        Assert.Null(_driver.Machine.Failure);
    }
}

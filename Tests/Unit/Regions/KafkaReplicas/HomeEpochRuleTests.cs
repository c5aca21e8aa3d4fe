using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Tests.Unit.Homes;

namespace Tests.Unit.KafkaReplicas;

/// <summary>The topic has failed over to Apache Kafka in eu at offset 10, with fencing epoch 2.</summary>
public sealed class HomeEpochRuleTests
{
    private const int First = 2 << 16;

    private readonly FederatedTopic _topic = new OrdersLedger().Orders with
    {
        HomeStart = [10], LastMove = new(new("us"), new("eu"), true, 0, null) { FencingEpoch = 2 },
    };

    [Theory]
    [InlineData(9, 1, 1)]
    [InlineData(10, 1, First)]
    [InlineData(20, First + 3, First + 3)]
    public void The_homes_own_records_begin_a_new_epoch_also_after_the_tenant_has_left_Kafka(long offset, int epoch, int expected) =>
        Assert.Equal(expected, HomeEpochRule.Of(_topic, 0).InMirror(offset, epoch));

    [Fact]
    public void The_epochs_of_Kafka_count_from_the_start_of_the_homes_range()
    {
        var onKafka = _topic.WithKafkaReplica(new("eu"), new(new("eu"), Guid.NewGuid(), IsFilling: false));
        Assert.Equal(First + 1, HomeEpochRule.Of(onKafka, 0).InMirror(offset: 9, epoch: 1));
    }

    /// <summary>The mirror had a client's records from Apache Kafka, or those of a home that a restored ledger has forgotten.</summary>
    [Theory]
    [InlineData(true, 0, 20 << 16)]
    [InlineData(false, 0, 20 << 16)]
    [InlineData(true, 1, First + 1)]
    [InlineData(false, 1, 1)]
    public void Records_that_replace_removed_ones_get_a_higher_epoch_also_without_a_new_home(bool isOnKafka, int cutPartition, int expected)
    {
        var topic = _topic.WithKafkaReplica(new("eu"), isOnKafka ? new(new("eu"), Guid.NewGuid(), IsFilling: false) : null) with
        {
            FencingEpoch = 21,
            Forks = [new(new("us"), 20, "fork", [new(cutPartition, 5, 9)]), new(new("ap"), 21, "empty", [])],
        };
        Assert.Equal(expected, HomeEpochRule.Of(topic, 0).InMirror(offset: 5, epoch: 1));
    }
}

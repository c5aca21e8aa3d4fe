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

    [Theory]
    [InlineData(2, First + 1)]
    [InlineData(20, (19 << 16) + 1)]
    public void After_a_restore_of_the_ledger_a_new_fencing_epoch_lifts_the_epochs_above_those_of_forgotten_homes(long now, int expected)
    {
        var onKafka = _topic.WithKafkaReplica(new("eu"), new(new("eu"), Guid.NewGuid(), IsFilling: false));
        var restored = onKafka with { ReservedEpoch = 19, FencingEpoch = now };
        Assert.Equal(expected, HomeEpochRule.Of(restored, 0).InMirror(offset: 10, epoch: 1));
    }
}

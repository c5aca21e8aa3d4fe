using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Federation.Core.Routing;
using Kernel;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Unit.Partitions;

namespace Tests.Unit.Gateway;

/// <summary>Producer 7 had written up to sequence 19 in partition 0 when its topic moved to Apache Kafka.</summary>
public sealed class FormerSequencesTests
{
    private static readonly Guid KafkaId = new("11111111-2222-3333-4444-555555555555");
    private static readonly TopicSequences Orders = new("demo.orders", KafkaId, 0, [new(0, 7, 2, 19), new(1, 8, 0, 3)]);

    [Theory]
    [InlineData(0, 7, 2, 15, true)]
    [InlineData(0, 7, 2, 0, true)]
    [InlineData(0, 7, 2, int.MaxValue - 1, true)]
    [InlineData(0, 7, 2, 20, false)]
    [InlineData(0, 7, 2, 1 << 30, false)]
    [InlineData(0, 7, 3, 0, false)]
    [InlineData(0, 6, 2, 0, false)]
    [InlineData(1, 7, 2, 0, false)]
    [InlineData(0, -1, 0, 0, false)]
    public void Only_its_last_batches_count_as_stored(int partition, long producerId, short epoch, int sequence, bool isStored) =>
        Assert.Equal(isStored, Orders.Has(partition, PartitionWorld.Batch(5, producerId: producerId, epoch: epoch, sequence: sequence)));

    [Fact]
    public void Aliases_count_and_an_idempotency_key_needs_the_same_records()
    {
        var (keyed, alias) = (KeyedProducerIds.Of(5), new ProducerAlias((7, 0), Number: 2, FirstSequence: 0).Id);
        var topic = Orders with { Producers = [new(0, 7, 0, 9), new(0, keyed, 0, 500), new(0, alias, 0, 30)] };
        bool Has(long id, int sequence) => topic.Has(0, PartitionWorld.Batch(producerId: id, sequence: sequence));
        Assert.Equal((true, false, true, false), (Has(7, 30), Has(7, 31), Has(keyed, 500), Has(keyed, 499)));
    }

    [Fact]
    public void The_ledger_keeps_a_limited_number_for_a_limited_time()
    {
        var image = FederationImage.Empty;
        FederationError Note(long nowMs, params TopicSequences[] topics)
        {
            var decision = SequenceRules.Decide(image, new(topics), new(default, nowMs));
            image = decision.Records.Cast<FederationRecord.SequencesNoted>().Aggregate(image, SequenceRules.Apply);
            return decision.Reply.Error;
        }

        var endMs = (long)FormerSequences.Duration.TotalMilliseconds;
        Assert.Equal((FederationError.None, FederationError.None), (Note(0, Orders), Note(0, Orders)));
        var many = Enumerable.Repeat(Orders.Producers[0], Limits.MaxMovedSequences - 1);
        var large = Orders with { Topic = "demo.large", Producers = [.. many] };
        Assert.Equal((FederationError.Conflict, 2), (Note(1, large), image.FormerSequences.Count));
        Note(endMs - 1);
        Assert.NotNull(image.FormerSequences.Of("demo.orders", endMs - 1));
        Assert.Null(image.FormerSequences.Of("demo.orders", endMs));
        Note(endMs);
        Assert.Same(FormerSequences.None, image.FormerSequences);
    }

    [Fact]
    public void They_hold_only_while_that_cluster_is_the_home_and_no_failover_has_followed()
    {
        var topic = new Homes.OrdersLedger().Orders with { KafkaReplicas = [new(new("us"), KafkaId, IsFilling: false)] };
        var moved = topic with { Home = new("us") };
        var failedOver = moved with { LastFailover = 3 };
        Assert.Equal((false, true, false), (Orders.HoldsFor(topic), Orders.HoldsFor(moved), Orders.HoldsFor(failedOver)));
    }

    /// <summary>The topic is a local one, whose tenant has moved.</summary>
    [Theory]
    [InlineData(true, 15, false)]
    [InlineData(true, 20, true)]
    [InlineData(false, 15, true)]
    public async Task A_gateway_acknowledges_a_stored_batch_unless_the_topic_was_created_again(
        bool isSameTopic, int sequence, bool isForwarded)
    {
        var ledger = Tenancy.Accounts.Ledger();
        ledger.Apply(new FederationRecord.SequencesNoted([Orders with { UntilMs = long.MaxValue }], ReplacesAll: false));
        var id = isSameTopic ? KafkaId : Guid.NewGuid();
        await using var broker = new FakeBroker { Topics = [new() { Name = "demo.orders", TopicId = id }] };
        broker.Answer = request => new(request.Key == ApiKey.Metadata
            ? (Protocol.Wire.Codec.IWireMessage)broker.DefaultMetadata()
            : new ProduceResponse { Responses = [new() { Name = "demo.orders", PartitionResponses = [new()] }] });
        await using var door = await Door.OpenAsync(broker, directory: new LedgerView(ledger));
        await using var client = await door.ConnectAsync();
        var produce = PassingTests.Produce(0, PartitionWorld.Batch(5, producerId: 7, epoch: 2, sequence: sequence), topic: "orders");
        var answer = await Door.CallAsync<ProduceResponse>(client, 9, produce);
        Assert.Equal((short)ErrorCode.None, Assert.Single(Assert.Single(answer.Responses).PartitionResponses).ErrorCode);
        Assert.Equal(isForwarded, broker.RequestsOf(ApiKey.Produce).Any());
    }
}

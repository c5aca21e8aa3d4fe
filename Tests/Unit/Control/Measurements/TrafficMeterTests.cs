using Federation.Core.Measurements;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using Tests.Unit.Gateway;

namespace Tests.Unit.Measurements;

/// <summary>What a gateway counts.</summary>
public sealed class TrafficMeterTests
{
    [Fact]
    public void Bytes_between_zones_are_reported_once()
    {
        var meter = new Federation.Gateway.TrafficMeter();
        meter.CountBetweenZones("acme", 3);
        meter.CountBetweenZones("acme", 4);
        Assert.Equal(KeyValuePair.Create("acme", 7L), Assert.Single(meter.Take().BetweenZones));
        Assert.Empty(meter.Take().BetweenZones);
    }

    [Fact]
    public async Task Only_batches_that_the_broker_has_accepted_are_counted_and_each_once()
    {
        var builder = new RecordBatchBuilder();
        builder.Append(0, default, new byte[10]);
        builder.Append(0, default, new byte[10]);
        var batch = builder.Build();
        await using var broker = new FakeBroker
        {
            Answer = static _ => new(new ProduceResponse
            {
                Responses = [new() { Name = "demo.t", PartitionResponses = [new() { Index = 0, ErrorCode = (short)ErrorCode.NotEnoughReplicas }, new() { Index = 1 }] }],
            }),
        };
        await using var door = await Door.OpenAsync(broker, brokers: 1);
        await using var client = await door.ConnectAsync("billing");
        await Door.CallAsync<ProduceResponse>(client, 9, new ProduceRequest
        {
            Acks = 1, TopicData = [new() { Name = "t", PartitionData = [new() { Index = 0, Records = new(batch) }, new() { Index = 1, Records = new(batch) }] }],
        });

        var (report, topic) = (door.Node.TakeTraffic(), new RequestedTopic("demo", "demo.t", default));
        Assert.Equal(new(topic, 1, new(batch.Length, 2, 0)), Assert.Single(report.Partitions));
        Assert.Equal((topic, "billing", 1, 2), Assert.Single(report.Producers.Select(static producer => (producer.Topic, producer.ClientId, (int)producer.Acks, producer.Records))));
        Assert.Empty(door.Node.TakeTraffic().Partitions);
    }
}

// A consumer that exits at one record of 1,000, however often it is started again. docs/applications/dead-letters.md shows how to find and
// park the record.
//
//   ./fed up
//   ./fed topic create sample-orders --partitions 1 --home eu --mirror us
//   ./fed topic create dlq.sample-orders --partitions 1 --home eu --mirror us
//   dotnet run Samples/poison-pill.cs -- produce
//   until dotnet run Samples/poison-pill.cs -- consume; do :; done
//
// `consume-fixed` is the corrected release, which can process the record. Another address: dotnet run Samples/poison-pill.cs -- consume KAFKA
#:package Confluent.Kafka
#:property PublishAot=false

using System.Globalization;
using Confluent.Kafka;

const string Topic = "sample-orders";
if (args is not [var command and ("produce" or "consume" or "consume-fixed"), .. { Length: <= 1 } rest])
{
    Console.Error.WriteLine("usage: dotnet run Samples/poison-pill.cs -- produce|consume|consume-fixed [KAFKA]");
    return 2;
}

var kafka = rest is [var address] ? address : "127.0.0.1:9092";
if (command == "produce")
{
    using var producer = new ProducerBuilder<string, string>(new ProducerConfig { BootstrapServers = kafka, EnableIdempotence = true }).Build();
    await Task.WhenAll(Enumerable.Range(0, 1000).Select(n => producer.ProduceAsync(Topic, new() { Key = $"order-{n}", Value = n == 617 ? "12 EUR" : $"{n}" })));
    Console.WriteLine("written: 1000 orders");
    return 0;
}

// A member that has crashed keeps its partitions until its session ends. The shortest session that brokers allow makes the sample quick.
var config = new ConsumerConfig
{
    BootstrapServers = kafka, GroupId = "sample-billing", AutoOffsetReset = AutoOffsetReset.Earliest, EnableAutoCommit = false, EnablePartitionEof = true,
    SessionTimeoutMs = 6000, HeartbeatIntervalMs = 1000,
};
using var consumer = new ConsumerBuilder<string, string>(config).Build();
consumer.Subscribe(Topic);
var processed = 0;
while (consumer.Consume() is { IsPartitionEOF: false } order)
{
    var amount = command == "consume-fixed" ? order.Message.Value.Split(' ')[0] : order.Message.Value;
    if (!int.TryParse(amount, CultureInfo.InvariantCulture, out _))
    {
        // As in a crash, the consumer does not leave its group. Its log names the record, which only the application can know.
        Console.WriteLine($"processed: {processed}; cannot process {order.Topic}:{order.Partition.Value}:{order.Offset.Value}");
        Environment.Exit(1);
    }

    consumer.Commit(order);
    processed++;
    if (order.Message.Headers.Any(header => header.Key == "__dlq.replayed.from"))
    {
        Console.WriteLine($"replayed: {order.Message.Key}");
    }
}

consumer.Close();
Console.WriteLine($"processed: {processed}");
return 0;

using Confluent.Kafka;

namespace Tests.World.Harness;

/// <summary>Reads a topic from its start as a read_committed consumer does, and keeps what it has read. For one thread.</summary>
internal sealed class CommittedRecords : IDisposable
{
    private readonly IConsumer<string?, string> _consumer;
    private readonly List<ConsumeResult<string?, string>> _records = [];

    public CommittedRecords(ClientConfig client, string topic, int partitions)
    {
        _consumer = new ConsumerBuilder<string?, string>(new ConsumerConfig(client)
        {
            GroupId = "reader",
            EnableAutoCommit = false,
            IsolationLevel = IsolationLevel.ReadCommitted,
            FetchWaitMaxMs = 100,
        }).SetLogHandler(static (_, _) => { }).Build();
        _consumer.Assign(Enumerable.Range(0, partitions).Select(partition => new TopicPartitionOffset(topic, partition, Offset.Beginning)));
    }

    /// <summary>All records that have arrived so far. Those of one partition are in their order.</summary>
    public IReadOnlyList<ConsumeResult<string?, string>> Read()
    {
        while (_consumer.Consume(TimeSpan.Zero) is { } record)
        {
            _records.Add(record);
        }

        return _records;
    }

    public void Dispose() => _consumer.Dispose();
}

using System.Collections.Immutable;
using Broker.Core.Coordinators;
using Kernel.Ids;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Broker.Core.Transactions;

/// <summary>
/// The records of __transaction_state as bytes, in Kafka's own formats: any Kafka tool decodes them. A key begins with the record's type, a value with its version, both
/// int16. Stateless.
/// </summary>
public sealed class TransactionRecordCodec : ICoordinatorCodec<TransactionRecord>
{
    private const short KeyType = 0;
    private const short KeyVersion = 0;
    private const short ValueVersion = 1;

    /// <summary>The only instance that is needed.</summary>
    public static TransactionRecordCodec Instance { get; } = new();

    public void WriteKey(TransactionRecord record, FrameWriter to)
    {
        to.WriteInt16(KeyType);
        new TransactionLogKey { TransactionalId = record.TransactionalId }.Write(to, KeyVersion);
    }

    public bool TryWriteValue(TransactionRecord record, FrameWriter to)
    {
        if (record.Metadata is not { } metadata)
        {
            return false;
        }

        List<TransactionLogValue.PartitionsSchema> topics = [];
        foreach (var partition in metadata.Partitions)
        {
            if (topics.Count == 0 || topics[^1].Topic != partition.Topic)
            {
                var lastFailover = metadata.LastFailovers.TryGetValue(partition.Topic, out var epoch) ? epoch : -1;
                topics.Add(new() { Topic = partition.Topic, LastFailover = lastFailover });
            }

            topics[^1].PartitionIds.Add(partition.Partition);
        }

        if (topics.Count == 0)
        {
            foreach (var (topic, lastFailover) in metadata.LastFailovers.OrderBy(static entry => entry.Key, StringComparer.Ordinal))
            {
                topics.Add(new() { Topic = topic, LastFailover = lastFailover });
            }
        }

        to.WriteInt16(ValueVersion);
        new TransactionLogValue
        {
            ProducerId = metadata.Producer.Id,
            ProducerEpoch = metadata.Producer.Epoch,
            PreviousProducerId = metadata.PreviousProducerId,
            TransactionTimeoutMs = metadata.TimeoutMs,
            TransactionStatus = (sbyte)metadata.State,
            TransactionPartitions = metadata.State == TransactionState.Empty ? null : topics,
            TransactionLastUpdateTimestampMs = metadata.UpdatedMs,
            TransactionStartTimestampMs = metadata.StartedMs,
            ClientTransactionVersion = metadata.TransactionVersion,
            HomeSince = metadata.HomeSince,
        }.Write(to, ValueVersion);
        return true;
    }

    public TransactionRecord? Read(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? value)
    {
        var reader = new WireReader(key);
        if (reader.ReadInt16() != KeyType)
        {
            return null;
        }

        var id = new TransactionLogKey();
        id.Read(ref reader, KeyVersion);
        if (value is not { } bytes)
        {
            return new TransactionRecord(id.TransactionalId, null);
        }

        reader = new WireReader(bytes);
        var version = reader.ReadInt16();
        if (!TransactionLogValue.Versions.Contains(version))
        {
            return null;
        }

        var message = new TransactionLogValue();
        message.Read(ref reader, version);
        var state = (TransactionState)message.TransactionStatus;
        if (!Enum.IsDefined(state))
        {
            throw new WireFormatException($"a transaction in state {message.TransactionStatus}, which is never stored");
        }

        var producer = new ProducerSession(message.ProducerId, message.ProducerEpoch);
        return new TransactionRecord(id.TransactionalId, new(producer, message.TransactionTimeoutMs, state, message.TransactionLastUpdateTimestampMs)
        {
            Partitions = TransactionMetadata.NoPartitions.Union(
                (message.TransactionPartitions ?? []).SelectMany(static topic => topic.PartitionIds.Select(index => new TopicPartition(topic.Topic, index)))),
            LastFailovers = ImmutableDictionary<string, long>.Empty.SetItems((message.TransactionPartitions ?? [])
                .Where(static topic => topic.LastFailover >= 0)
                .Select(static topic => KeyValuePair.Create(topic.Topic, topic.LastFailover))),
            IsLoaded = message.TransactionPartitions?.Exists(static topic => topic.LastFailover >= 0) == true,
            StartedMs = message.TransactionStartTimestampMs,
            PreviousProducerId = message.PreviousProducerId,
            TransactionVersion = message.ClientTransactionVersion,
            HomeSince = message.HomeSince,
        });
    }
}

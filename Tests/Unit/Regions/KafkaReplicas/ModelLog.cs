using System.Buffers.Binary;
using Protocol.Wire;
using Protocol.Wire.Records;
using ProducerState = Protocol.Wire.Messages.DescribeProducersResponse.TopicResponse.PartitionResponse.ProducerState;

namespace Tests.Unit.KafkaReplicas;

/// <summary>A record or a marker of a <see cref="ModelLog"/>.</summary>
/// <param name="Value">Identifies the record; 0 for a marker or an empty record.</param>
/// <param name="Batch">The offset with which its batch was appended.</param>
internal sealed record ModelEntry(long Offset, long Value, long Timestamp, long ProducerId, long Batch)
{
    public bool IsMarker { get; init; }
}

/// <summary>A partition of Apache Kafka: it chooses the offsets, and checks producers' epochs and sequences as Kafka does.</summary>
internal sealed class ModelLog
{
    private const int RememberedBatches = 5;
    private const int Keys = 7;
    private readonly Dictionary<long, Producer> _producers = [];

    public List<ModelEntry> Entries { get; } = [];

    public long Start { get; private set; }

    public long End { get; private set; }

    public List<ProducerState> Producers =>
    [
        .. _producers.Select(static producer => new ProducerState
        {
            ProducerId = producer.Key,
            ProducerEpoch = producer.Value.Epoch,
            CoordinatorEpoch = producer.Value.CoordinatorEpoch,
            LastSequence = producer.Value.Batches is [.., var last] ? last.Last : -1,
        }),
    ];

    public static byte[] BatchOf(IEnumerable<(long Value, long Timestamp)> records, RecordBatchBuilder builder)
    {
        foreach (var (value, timestamp) in records)
        {
            var bytes = new byte[sizeof(long)];
            BinaryPrimitives.WriteInt64BigEndian(bytes, value);
            builder.Append(timestamp, new[] { (byte)(value % Keys) }, bytes);
        }

        return builder.Build();
    }

    public (ErrorCode Error, long Offset) Produce(ReadOnlySpan<byte> batch)
    {
        var header = new RecordBatchHeader(batch);
        if (header.BatchLengthBytes != batch.Length || header.BaseOffset != 0 || header.RecordCount != header.LastOffsetDelta + 1
            || header.IsControl || header.IsTransactional || !RecordBatch.HasValidCrc(batch))
        {
            return (ErrorCode.InvalidRecord, -1);
        }

        var (first, last) = (header.BaseSequence, header.LastSequence);
        if (_producers.TryGetValue(header.ProducerId, out var producer))
        {
            if (header.ProducerEpoch == producer.Epoch
                && producer.Batches.FindIndex(known => (known.First, known.Last) == (first, last)) is >= 0 and var same)
            {
                return (ErrorCode.None, producer.Batches[same].Offset);
            }

            var next = header.ProducerEpoch == producer.Epoch && producer.Batches is [.., var before] ? before.Last + 1 : 0;
            if (header.ProducerEpoch < producer.Epoch || first != next)
            {
                return (header.ProducerEpoch < producer.Epoch ? ErrorCode.InvalidProducerEpoch : ErrorCode.OutOfOrderSequenceNumber, -1);
            }
        }

        var offset = End;
        using var record = new RecordReader(batch);
        while (record.MoveNext())
        {
            Assert.Equal(record.Index, record.OffsetDelta);
            var value = record.Value.IsNull ? 0 : BinaryPrimitives.ReadInt64BigEndian(record.Value.Span);
            Entries.Add(new(End++, value, record.Timestamp, header.ProducerId, offset));
        }

        if (header.HasProducerId)
        {
            var batches = Update(header.ProducerId, header.ProducerEpoch).Batches;
            batches.Add((first, last, offset));
            batches.RemoveRange(0, Math.Max(0, batches.Count - RememberedBatches));
        }

        return (ErrorCode.None, offset);
    }

    public ErrorCode WriteMarker(long producerId, short epoch, int coordinatorEpoch)
    {
        if (_producers.TryGetValue(producerId, out var producer)
            && (epoch < producer.Epoch || coordinatorEpoch < producer.CoordinatorEpoch))
        {
            return epoch < producer.Epoch ? ErrorCode.InvalidProducerEpoch : ErrorCode.TransactionCoordinatorFenced;
        }

        Update(producerId, epoch).CoordinatorEpoch = coordinatorEpoch;
        Entries.Add(new(End, 0, 0, producerId, End++) { IsMarker = true });
        return ErrorCode.None;
    }

    public void DeleteBefore(long offset)
    {
        Start = Math.Max(Start, offset);
        Entries.RemoveAll(entry => entry.Offset < Start);
    }

    /// <summary>Whole batches from the one with an offset on.</summary>
    public byte[] Read(long offset, int maxBatches) =>
    [
        .. Entries.GroupBy(static entry => entry.Batch, static (_, batch) => batch.ToList()).Where(batch => batch[^1].Offset >= offset)
            .Take(maxBatches).SelectMany(Encode),
    ];

    private static byte[] Encode(List<ModelEntry> entries)
    {
        var first = entries[0];
        var batch = first.IsMarker
            ? new TransactionMarker(IsCommit: false, 0).ToBatch(first.ProducerId, 0, 0)
            : BatchOf(entries.Select(static entry => (entry.Value, entry.Timestamp)), new() { ProducerId = first.ProducerId });
        RecordBatch.PatchOffsets(batch, first.Offset, 0);
        return batch;
    }

    private Producer Update(long id, short epoch)
    {
        _producers.TryAdd(id, new() { Epoch = epoch });
        var producer = _producers[id];
        if (producer.Epoch != epoch)
        {
            producer.Epoch = epoch;
            producer.Batches.Clear();
        }

        return producer;
    }

    private sealed class Producer
    {
        public short Epoch { get; set; }

        public int CoordinatorEpoch { get; set; } = -1;

        public List<(int First, int Last, long Offset)> Batches { get; } = [];
    }
}

using System.Buffers.Binary;
using Protocol.Wire;
using Protocol.Wire.Records;
using ProducerState = Protocol.Wire.Messages.DescribeProducersResponse.TopicResponse.PartitionResponse.ProducerState;

namespace Tests.Simulation.Kafka;

/// <summary>A record or a marker of a <see cref="ModelLog"/>.</summary>
/// <param name="Value">Identifies the record; 0 for a marker or an empty record.</param>
/// <param name="Batch">The offset with which its batch was appended.</param>
internal sealed record ModelEntry(long Offset, long Value, long Timestamp, long ProducerId, long Batch)
{
    public bool IsMarker { get; init; }

    /// <summary>The transaction of a record or a marker; null for none.</summary>
    public ModelTransaction? Transaction { get; init; }

    /// <summary>Whether a consumer with read_committed gets it, once it is below the last stable offset.</summary>
    public bool IsVisible => !IsMarker && Transaction?.IsCommitted != false;
}

/// <summary>A transaction, as its coordinator knows it.</summary>
internal sealed class ModelTransaction(long producerId)
{
    public long ProducerId => producerId;

    /// <summary>The partitions that get a marker, with their topic's name.</summary>
    public List<(string Topic, int Partition)> Partitions { get; } = [];

    /// <summary>Null while it is open.</summary>
    public bool? IsCommitted { get; set; }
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

    /// <summary>The last stable offset.</summary>
    public long Stable => Entries.Find(static entry => entry.Transaction is { IsCommitted: null })?.Offset ?? End;

    public IEnumerable<ModelEntry> Visible => Stable is var stable ? Entries.Where(entry => entry.IsVisible && entry.Offset < stable) : [];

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

    /// <summary>Lets an empty log begin at an offset, as after years of retention.</summary>
    public void BeginAt(long offset) => Start = End = offset;

    /// <summary>Appends records without a producer id, or those of a transaction.</summary>
    public long Add(IEnumerable<long> values, long timestamp, ModelTransaction? transaction = null)
    {
        var first = End;
        Entries.AddRange(values.Select((value, i) => new ModelEntry(first + i, value, timestamp, transaction?.ProducerId ?? -1, first) { Transaction = transaction }));
        End = Entries[^1].Offset + 1;
        return first;
    }

    public void AddMarker(long producerId, ModelTransaction? transaction) => Entries.Add(new(End, 0, 0, producerId, End++) { IsMarker = true, Transaction = transaction });

    /// <param name="appendTime">The time that the records get; null: they keep their own.</param>
    public (ErrorCode Error, long Offset) Produce(ReadOnlySpan<byte> batch, long? appendTime)
    {
        var header = new RecordBatchHeader(batch);
        if (header.BatchLengthBytes != batch.Length || header.BaseOffset != 0 || header.RecordCount != header.LastOffsetDelta + 1 || header.IsControl || header.IsTransactional
            || !RecordBatch.HasValidCrc(batch))
        {
            return (ErrorCode.InvalidRecord, -1);
        }

        var (first, last) = (header.BaseSequence, header.LastSequence);
        if (_producers.TryGetValue(header.ProducerId, out var producer))
        {
            if (header.ProducerEpoch == producer.Epoch && producer.Batches.FindIndex(known => (known.First, known.Last) == (first, last)) is >= 0 and var same)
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
            Invariant.Require("N3", record.OffsetDelta == record.Index, "a batch for Produce has a gap");
            Entries.Add(new(End++, record.Value.IsNull ? 0 : BinaryPrimitives.ReadInt64BigEndian(record.Value.Span), appendTime ?? record.Timestamp, header.ProducerId, offset));
        }

        if (header.HasProducerId)
        {
            var batches = Update(header.ProducerId, header.ProducerEpoch).Batches;
            batches.Add((first, last, offset));
            batches.RemoveRange(0, Math.Max(0, batches.Count - RememberedBatches));
        }

        return (ErrorCode.None, offset);
    }

    /// <summary>Appends a batch at its own offsets, as Federation's brokers do for a mirror. Records that the log has are left out.</summary>
    public void AddMirrored(ReadOnlySpan<byte> batch)
    {
        var header = new RecordBatchHeader(batch);
        var (producerId, first) = (header.ProducerId, header.BaseOffset);
        var open = Entries.FindLast(entry => entry.ProducerId == producerId && entry.Transaction is { IsCommitted: null })?.Transaction;
        var transaction = open ?? (header is { IsTransactional: true, IsControl: false } ? new(producerId) : null);
        using var record = new RecordReader(batch);
        while (record.MoveNext())
        {
            if (record.Offset >= End)
            {
                var value = header.IsControl ? 0 : BinaryPrimitives.ReadInt64BigEndian(record.Value.Span);
                Entries.Add(new(record.Offset, value, record.Timestamp, producerId, first) { IsMarker = header.IsControl, Transaction = transaction });
                End = record.Offset + 1;

                // The last byte of a marker's key is 1 for a commit.
                open?.IsCommitted = header.IsControl ? record.Key.Span[^1] == 1 : null;
            }
        }
    }

    public ErrorCode WriteMarker(long producerId, short epoch, int coordinatorEpoch)
    {
        if (_producers.TryGetValue(producerId, out var producer) && (epoch < producer.Epoch || coordinatorEpoch < producer.CoordinatorEpoch))
        {
            return epoch < producer.Epoch ? ErrorCode.InvalidProducerEpoch : ErrorCode.TransactionCoordinatorFenced;
        }

        Update(producerId, epoch).CoordinatorEpoch = coordinatorEpoch;
        AddMarker(producerId, null);
        return ErrorCode.None;
    }

    public void DeleteBefore(long offset)
    {
        Start = Math.Max(Start, offset);
        Entries.RemoveAll(entry => entry.Offset < Start);
    }

    /// <summary>Keeps the last record of each key before an offset. As in Kafka, the last batch stays.</summary>
    public void Compact(long before)
    {
        var last = Visible.Where(entry => entry.Offset < before).GroupBy(static entry => entry.Value % Keys).Select(static key => key.Last()).ToHashSet();
        var end = Math.Min(Math.Min(before, Stable), End - 1);
        Entries.RemoveAll(entry => entry.Offset < end && !entry.IsMarker && !last.Contains(entry));
    }

    /// <summary>Whole batches from the one with an offset on, and the offset after them.</summary>
    /// <param name="isCommitted">As the source of a link reads them: up to the last stable offset, and without aborted records.</param>
    public (byte[] Batches, long Next) Read(long offset, int maxBatches, bool isCommitted = false)
    {
        var (bytes, next, end) = (new List<byte>(), offset, isCommitted ? Stable : End);
        var at = Entries.FindIndex(entry => entry.Offset >= offset);
        bool Continues(int i) => i > 0 && i < Entries.Count && Entries[i].Batch == Entries[i - 1].Batch && Entries[i].Offset == Entries[i - 1].Offset + 1;
        for (; Continues(at); at--)
        {
        }

        for (var batches = 0; at >= 0 && at < Entries.Count && Entries[at].Offset < end && batches < maxBatches; batches++)
        {
            var (first, from) = (Entries[at], at);
            while (Continues(++at))
            {
            }

            next = Entries[at - 1].Offset + 1;
            if (first.IsMarker || first.IsVisible || !isCommitted)
            {
                var batch = first.IsMarker ? new TransactionMarker(first.Transaction?.IsCommitted == true, 0).ToBatch(first.ProducerId, 0, 0) : BatchOf(
                    Entries.GetRange(from, at - from).Select(static entry => (entry.Value, entry.Timestamp)),
                    new() { ProducerId = first.ProducerId, IsTransactional = first.Transaction is not null });
                RecordBatch.PatchOffsets(batch, first.Offset, 0);
                bytes.AddRange(batch);
            }
        }

        return ([.. bytes], next);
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

using Protocol.Wire.Records;

namespace Federation.Bridge.Writing;

/// <summary>Consecutive records of one request for one partition.</summary>
/// <param name="Indexes">Their positions in the request. The segment's offset says how many of the request's records for this partition come before them.</param>
internal readonly record struct BatchPart(Write Write, ArraySegment<int> Indexes, long SizeBytes);

/// <summary>A producer's id and epoch.</summary>
internal readonly record struct ProducerId(long Id, short Epoch);

/// <summary>The records that are sent to a partition together. Its bytes do not change between attempts, so that the partition recognizes a repeated one.</summary>
internal sealed class Batch(Lane lane, List<BatchPart> parts)
{
    public Lane Lane => lane;

    public List<BatchPart> Parts => parts;

    public int Count { get; } = parts.Sum(static part => part.Indexes.Count);

    public long SizeBytes { get; } = parts.Sum(static part => part.SizeBytes);

    /// <summary>The encoded batch; empty before <see cref="Encode"/>, and if it needs another producer id.</summary>
    public ReadOnlyMemory<byte> Bytes { get; set; }

    /// <summary>Whether an attempt has ended without a clear answer.</summary>
    public bool MayBeWritten { get; set; }

    /// <summary>How many of <see cref="WriteQueue.KeyedSequences"/> the partition has refused.</summary>
    public int RefusedSequences { get; set; }

    /// <param name="builder">An empty one. The bytes stay in its memory.</param>
    public void Encode(RecordBatchBuilder builder, ProducerId producer, int sequence)
    {
        (builder.ProducerId, builder.ProducerEpoch, builder.BaseSequence) = (producer.Id, producer.Epoch, sequence);
        foreach (var (write, indexes, _) in parts)
        {
            foreach (var index in indexes)
            {
                var record = write.Records[index];
                builder.Append(record.TimestampMs ?? write.TimestampMs, Nullable(record.Key), Nullable(record.Value), record.Headers);
            }
        }

        Bytes = builder.BuildInPlace();
    }

    /// <summary>The first and the second half: of its requests if it has several, otherwise of its records.</summary>
    public (Batch First, Batch Second) Halve()
    {
        if (parts.Count > 1)
        {
            return (new(lane, parts[..(parts.Count / 2)]), new(lane, parts[(parts.Count / 2)..]));
        }

        var (write, indexes, _) = parts[0];
        return (Of(indexes[..(indexes.Count / 2)]), Of(indexes[(indexes.Count / 2)..]));

        Batch Of(ArraySegment<int> half) => new(lane, [new(write, half, half.Sum(index => write.Records[index].SizeBytes))]);
    }

    private static NullableBytes Nullable(ReadOnlyMemory<byte>? bytes) => bytes is { } present ? new(present.Span) : NullableBytes.Null;
}

/// <summary>The records that wait for one partition. It has one batch in flight, so no record overtakes another; those that arrive meanwhile form the next batch.</summary>
internal sealed class Lane(int partition)
{
    public int Partition => partition;

    public Queue<BatchPart> Waiting { get; } = new();

    /// <summary>The halves of refused batches. They come before <see cref="Waiting"/>.</summary>
    public Stack<Batch> Halves { get; } = new();

    /// <summary>Whether a batch is in flight, or the lane is in line for its next one.</summary>
    public bool IsBusy { get; set; }

    /// <summary>The producer whose sequence the lane continues; null if it needs one.</summary>
    public ProducerId? Producer { get; set; }

    /// <summary>The last producer whose sequence the lane cannot continue.</summary>
    public ProducerId? Abandoned { get; private set; }

    public int Sequence { get; set; }

    /// <summary>The partition may have the last batch or not, so neither the same sequence number nor the next one is safe.</summary>
    public void AbandonProducer() => (Abandoned, Producer, Sequence) = (Producer ?? Abandoned, null, 0);
}

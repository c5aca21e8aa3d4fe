using Federation.Bridge.Sessions;
using Federation.Core.Routing;
using Kernel.Machines;
using Protocol.Wire;
using Protocol.Wire.Records;
using PartitionAnswer = Protocol.Wire.Messages.ProduceResponse.TopicProduceResponse.PartitionProduceResponse;

namespace Federation.Bridge.Writing;

/// <summary>
/// Decides which records of a topic are sent together, and what follows from the answers. Requests share batches, but a request is never refused because of another one's
/// records. It does no I/O and reads no clock. Not thread-safe.
/// </summary>
/// <param name="keyed">Set if the queue has only one request, which has an idempotency key. Its batches then depend on nothing but that request.</param>
internal sealed class WriteQueue(string topic, KeyedProducer? keyed = null)
{
    /// <summary>Below the default of max.message.bytes. It decides where the batches of a request with a key begin, so it must be the same in all releases.</summary>
    public const int MaxBatchBytes = 1_000_000;

    private const int MaxRequestBytes = 4 * MaxBatchBytes;

    private readonly Dictionary<int, Lane> _lanes = [];
    private readonly Queue<Lane> _ready = new();

    /// <summary>The problem of a valid record whose batch has an invalid one.</summary>
    public static Problem RefusedWithOthers { get; } = ProblemKind.Refused.Because("another record of the request for the same partition is refused");

    public KeyedProducer? Keyed => keyed;

    /// <summary>
    /// With a key: the sequence numbers that its batches try, in this order. An earlier attempt has the second one if it was made before an
    /// upgrade, or on another kind of cluster.
    /// </summary>
    public int[] KeyedSequences { get; init; } = keyed is null ? [] : [keyed.Sequence];

    /// <param name="partitions">The partition of each record.</param>
    public void Add(Write write, int[] partitions)
    {
        if (!partitions.AsSpan().ContainsAnyExcept(partitions[0]))
        {
            Add(write, partitions[0], [.. Enumerable.Range(0, partitions.Length)]);
            return;
        }

        foreach (var indexes in Enumerable.Range(0, partitions.Length).GroupBy(index => partitions[index]))
        {
            Add(write, indexes.Key, [.. indexes]);
        }
    }

    /// <summary>The batches for the next Produce request; null if there are none. Settle each until that returns true.</summary>
    public List<Batch>? Take(Instant now)
    {
        List<Batch>? batches = null;
        for (long bytes = 0; bytes < MaxRequestBytes && _ready.TryDequeue(out var lane);)
        {
            if (Next(lane, now) is { } batch)
            {
                (batches ??= []).Add(batch);
                bytes += batch.SizeBytes;
            }
            else
            {
                lane.IsBusy = false;
            }
        }

        return batches;
    }

    /// <summary>Takes the answer for a batch. Returns false if the batch has to be sent again.</summary>
    /// <param name="throttle">The pause that the gateway has asked for in its answer.</param>
    public bool Settle(Batch batch, PartitionAnswer answer, TimeSpan throttle, Instant now)
    {
        var error = (ErrorCode)answer.ErrorCode;
        if (error == ErrorCode.None)
        {
            return Complete(batch, answer);
        }

        var problem = KafkaErrors.ProblemOf(answer.ErrorCode, TopicCalls.Describe(topic), answer.ErrorMessage);
        switch (error)
        {
            case ErrorCode.OutOfOrderSequenceNumber when batch.RefusedSequences + 1 < KeyedSequences.Length:
                batch.RefusedSequences++;
                batch.Bytes = default;
                return false;

            case ErrorCode.OutOfOrderSequenceNumber when keyed is not null:
                return Fail(batch, ProblemKind.KeyReused.Because("this idempotency key was used for other records"));

            // The partition has lost the producer's earlier batches. It has not stored this one.
            case ErrorCode.OutOfOrderSequenceNumber or ErrorCode.UnknownProducerId or ErrorCode.InvalidProducerEpoch or ErrorCode.InvalidProducerIdMapping when keyed is null:
                batch.Lane.AbandonProducer();
                batch.Bytes = default;
                return Settle(batch, problem with { Kind = ProblemKind.Unavailable, Code = ProblemKind.Unavailable.Code }, now);

            // The gateway refuses a write above a quota with this error, because all Kafka clients retry it.
            case ErrorCode.NotEnoughReplicas when throttle > TimeSpan.Zero:
                return Fail(batch, ProblemKind.Throttled.Because(answer.ErrorMessage ?? problem.Message) with { RetryAfter = throttle });

            // The leader may not know a new topic yet. The writer finds out whether it was deleted.
            case ErrorCode.UnknownTopicOrPartition:
                return Settle(batch, KafkaErrors.ProblemOf((short)ErrorCode.LeaderNotAvailable, TopicCalls.Describe(topic)), now);
        }

        if (problem.IsRetriable || problem.Kind == ProblemKind.Failed)
        {
            return Settle(batch, problem with { MayBeWritten = error is not (ErrorCode.NotEnoughReplicas or ErrorCode.ThrottlingQuotaExceeded) }, now);
        }

        // The first attempt of a batch that may be written must stay its only form.
        var mayBeOthersFault = problem.Kind == ProblemKind.TooLarge ? batch.Count > 1 : problem.Kind == ProblemKind.Refused && batch.Parts.Count > 1;
        if (mayBeOthersFault && !batch.MayBeWritten)
        {
            var (first, second) = batch.Halve();
            batch.Lane.Halves.Push(second);
            batch.Lane.Halves.Push(first);
            _ready.Enqueue(batch.Lane);
            return true;
        }

        return mayBeOthersFault ? Fail(batch, ProblemKind.Unavailable.Because($"the batch was refused when it was sent again: {problem.Message}")) : Fail(batch, problem, answer);
    }

    /// <summary>Takes the reason why a batch has no answer. Returns false if the batch has to be sent again.</summary>
    public bool Settle(Batch batch, Problem problem, Instant now)
    {
        batch.MayBeWritten |= problem.MayBeWritten;
        return (problem.Kind != ProblemKind.Unavailable || now > batch.Parts[0].Write.Deadline) && Fail(batch, problem);
    }

    private void Add(Write write, int partition, int[] indexes)
    {
        if (!_lanes.TryGetValue(partition, out var lane))
        {
            _lanes[partition] = lane = new(partition);
        }

        var (first, bytes) = (0, 0L);
        for (var i = 0; i < indexes.Length; i++)
        {
            var size = write.Records[indexes[i]].SizeBytes;
            if (i > first && bytes + size > MaxBatchBytes)
            {
                lane.Waiting.Enqueue(new(write, new(indexes, first, i - first), bytes));
                (first, bytes) = (i, 0);
            }

            bytes += size;
        }

        lane.Waiting.Enqueue(new(write, new(indexes, first, indexes.Length - first), bytes));
        if (!lane.IsBusy)
        {
            lane.IsBusy = true;
            _ready.Enqueue(lane);
        }
    }

    private Batch? Next(Lane lane, Instant now)
    {
        while (lane.Halves.TryPop(out var half))
        {
            if (now <= half.Parts[^1].Write.Deadline)
            {
                return half;
            }

            half.Parts.ForEach(Expire);
        }

        while (lane.Waiting.TryPeek(out var late) && now > late.Write.Deadline)
        {
            Expire(lane.Waiting.Dequeue());
        }

        var (parts, bytes) = (new List<BatchPart>(), 0L);
        while (lane.Waiting.TryPeek(out var part) && (parts.Count == 0 || (keyed is null && bytes + part.SizeBytes <= MaxBatchBytes)))
        {
            parts.Add(lane.Waiting.Dequeue());
            bytes += part.SizeBytes;
        }

        return parts.Count > 0 ? new(lane, parts) : null;

        void Expire(BatchPart part)
        {
            var problem = ProblemKind.Unavailable.Because($"partition {lane.Partition} of {TopicCalls.Describe(topic)} has not accepted the records before this one in time");
            foreach (var index in part.Indexes)
            {
                part.Write.Report(index, new(lane.Partition, -1, -1, problem));
            }
        }
    }

    private bool Complete(Batch batch, PartitionAnswer answer)
    {
        var (lane, offset) = (batch.Lane, answer.BaseOffset);
        lane.Sequence = Sequences.Add(lane.Sequence, batch.Count);
        foreach (var (write, indexes, _) in batch.Parts)
        {
            foreach (var index in indexes)
            {
                // For a repeated batch, brokers return the latest time of its first attempt.
                var timestampMs = write.Records[index].TimestampMs ?? (answer.LogAppendTimeMs >= 0 ? answer.LogAppendTimeMs : write.TimestampMs);
                write.Report(index, new(lane.Partition, offset < 0 ? -1 : offset++, timestampMs, null));
            }
        }

        _ready.Enqueue(lane);
        return true;
    }

    /// <param name="answer">The answer that may name invalid records; null if there is none.</param>
    private bool Fail(Batch batch, Problem problem, PartitionAnswer? answer = null)
    {
        // The gateway holds later batches of a producer back until it has repeated one that was refused for the moment.
        if (batch.MayBeWritten || answer is null)
        {
            batch.Lane.AbandonProducer();
        }

        problem = problem with { MayBeWritten = batch.MayBeWritten };
        var named = batch.MayBeWritten ? [] : answer?.RecordErrors.DistinctBy(static error => error.BatchIndex).ToDictionary(static error => error.BatchIndex) ?? [];
        var position = 0;
        foreach (var (write, indexes, _) in batch.Parts)
        {
            foreach (var index in indexes)
            {
                var own = named.Count == 0 ? problem : named.TryGetValue(position, out var error) ? problem with { Message = error.BatchIndexErrorMessage ?? problem.Message } : RefusedWithOthers;
                write.Report(index, new(batch.Lane.Partition, -1, -1, own));
                position++;
            }
        }

        _ready.Enqueue(batch.Lane);
        return true;
    }
}

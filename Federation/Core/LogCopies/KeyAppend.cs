using Federation.Core.ClusterCalls;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.RegionControl;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.LogCopies;

/// <summary>
/// The procedure that appends <see cref="LackingKeys"/> to a partition of a compacted topic. Producers continue meanwhile, so the broker
/// adds a batch only at the offset up to which the topic was read. Appended keys count as written, so a repetition adds nothing. Pure.
/// </summary>
/// <param name="from">The offset from which the topic may have later records than the fork.</param>
internal sealed class KeyAppend(TopicLogs log, FederatedTopic topic, int partition, LackingKeys keys, long from)
{
    private const int MaxAttempts = 200;
    private static readonly TimeSpan TransactionPause = TimeSpan.FromMilliseconds(100);

    private long _readTo = from;

    // The topic's committed end in the broker's last answer; -1 before the first one.
    private long _end = -1;

    /// <summary>How many records were appended.</summary>
    public long Appended { get; private set; }

    /// <summary>Appends the lacking records of the fork's next committed batches.</summary>
    public IEnumerable<RegionCall> Run(List<ReadOnlyMemory<byte>> batches)
    {
        var (count, attempts, (records, size)) = (-1, 0, (Array.Empty<byte>(), 0));
        yield return All.One(_end < 0 ? Send([], expectedEnd: -1, static _ => { }) : []);
        while (++attempts <= MaxAttempts)
        {
            yield return All.One(ReadTopic());
            if (count != keys.Count)
            {
                using var run = ConsecutiveRecords.Next(keys.Choose(batches), from: 0);
                (count, records, size) = (keys.Count, run?.BatchOf(-1, -1, -1).ToArray() ?? [], run?.Count ?? 0);
            }

            if (size == 0)
            {
                yield break;
            }

            if (keys.IsUndecided)
            {
                yield return new Pause(TransactionPause);
                yield return All.One(Send([], expectedEnd: -1, static _ => { }));
                continue;
            }

            var isAdded = false;
            yield return All.One(Send(records, _readTo, answer => isAdded = answer));
            (Appended, attempts) = isAdded ? (Appended + size, 0) : (Appended, attempts);
        }

        yield return new Fail(keys.IsUndecided
            ? $"an open transaction in partition {partition} has written keys of the fork"
            : $"producers write to partition {partition} without a pause. If this lasts, stop them for a moment");
    }

    private IEnumerable<RegionCall> ReadTopic()
    {
        var reader = log.Reader(partition, _readTo, _end);
        yield return All.One(reader.Run(batches =>
        {
            RebuiltBatches.Split([batches]).ForEach(batch => keys.AddOfTopic(batch.Span));
            return [];
        }));
        _readTo = reader.Next;
    }

    /// <summary>An empty append only returns the topic's end.</summary>
    private IEnumerable<RegionCall> Send(byte[] records, long expectedEnd, Action<bool> isAdded)
    {
        var request = new MirrorAppendRequest
        {
            TopicId = topic.HomeId!.Value,
            FencingEpoch = topic.FencingEpoch,
            IsFromFork = true,
            Partitions = [new() { Index = partition, Records = new(records), ExpectedEnd = expectedEnd }],
        };
        MirrorAppendResponse.PartitionResult answer = null!;
        yield return All.One(log.Append(request, result => answer = result));
        if (answer.ErrorCode != (short)ErrorCode.OffsetOutOfRange
            && ReplicaChanges.RefusalOf(answer.ErrorCode, answer.ErrorMessage) is { } why)
        {
            yield return new Fail($"the home refuses the records of partition {partition}: {why}");
        }

        _end = answer.LogEndOffset;
        isAdded(answer.ErrorCode == 0);
    }
}

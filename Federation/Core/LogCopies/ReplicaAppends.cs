using System.Buffers;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.RegionControl;
using Protocol.Wire;
using Protocol.Wire.Records;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.LogCopies;

/// <summary>
/// A partition of a new home as the target of a <see cref="LogCopy"/>. It answers CORRUPT_MESSAGE from where the other replica does not
/// continue its log, also in the cases that brokers cannot see. Create one for each copy. Pure.
/// </summary>
/// <param name="usableEnd">From this offset on, the other replica's records do not belong to the topic.</param>
internal sealed class ReplicaAppends(FederatedTopic topic, int partition, long usableEnd)
{
    private int _epoch;
    private bool _isFirst = true;

    /// <summary>Chooses the batches for a home on Apache Kafka; null to pass all on.</summary>
    public CommittedRange? Committed { get; init; }

    /// <summary>An <see cref="OffsetAppend"/>. The first batches were read from the home's last offset on.</summary>
    public IEnumerable<RegionCall> Append(ReadOnlyMemory<byte> batches, long logStart, long end, Action<AppendAnswer> result)
    {
        var records = batches[..UsableBytes(batches.Span)];
        var (isWhole, continues) = (records.Length == batches.Length, batches.IsEmpty || !records.IsEmpty);
        if (!records.IsEmpty)
        {
            var firstOffset = new RecordBatchHeader(records.Span).BaseOffset;
            var isRefitted = topic.IsRebuilt && !topic.IsOnKafka(topic.Home);
            var readsLast = _isFirst && end > 0 && logStart == 0 && (isRefitted || (!topic.IsRebuilt && firstOffset >= end));
            var own = new ReadRecords(topic.Home, topic, partition, end - 1);
            yield return All.Calls(readsLast ? [own] : []);
            var last = readsLast ? RebuiltBatches.Split([own.Result.Records]).FirstOrDefault() : default;

            // If compaction has removed the batch to compare, the replicas have diverged if the leader epoch would go back.
            continues = isRefitted ? TryFit(ref records, last, end) : last.IsEmpty || EpochOf(last) <= EpochOf(records);
            _isFirst = false;
        }

        if (!continues)
        {
            result(new(ErrorCode.CorruptMessage, null, end));
            yield break;
        }

        var append = new AppendRecords(topic, partition, Committed?.Filter(records, end) ?? records, logStart, end)
        {
            IsCommitted = Committed is not null,
        };
        yield return append;
        result(isWhole || append.Result.Error != ErrorCode.None ? append.Result : append.Result with { Error = ErrorCode.CorruptMessage });
    }

    private static int EpochOf(ReadOnlyMemory<byte> batch) => new RecordBatchHeader(batch.Span).PartitionLeaderEpoch;

    private int UsableBytes(ReadOnlySpan<byte> batches)
    {
        var length = 0;
        var walk = new RecordBatchReader(batches);
        while (walk.MoveNext() && walk.Header.NextOffset <= usableEnd)
        {
            length = walk.NextPositionBytes;
        }

        return length;
    }

    private bool TryFit(ref ReadOnlyMemory<byte> records, ReadOnlyMemory<byte> last, long end)
    {
        var fitted = new ArrayBufferWriter<byte>(records.Length);
        var fits = RebuiltBatches.TryFit(
            RebuiltBatches.Split([records]), last.Span, end, topic.IsCompacted(), firstEpoch: 0, ref _epoch, fitted);
        records = fitted.WrittenMemory;
        return fits;
    }
}

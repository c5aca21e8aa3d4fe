using Federation.Core.LogCopies;
using Federation.Core.Mirroring;
using Federation.Core.RegionControl;
using Kernel;
using Protocol.Wire.Records;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.ApacheKafka;

/// <summary>
/// The procedure that finds out whether a compacted log has a gap that cannot be filled on Apache Kafka. It reads one batch for each half
/// of <see cref="Limits.MaxKafkaGap"/>, because a longer gap has such a read in its first half. Create one for each log. Pure.
/// </summary>
internal sealed class GapSearch(SingleRead read, long start, long end)
{
    private const int Step = Limits.MaxKafkaGap / 2;

    /// <summary>The offset of the record after the first such gap; null if there is none.</summary>
    public long? GapEnd { get; private set; }

    public IEnumerable<RegionCall> Run()
    {
        for (var offset = start; GapEnd is null && end - start > Limits.MaxKafkaGap && offset < end;)
        {
            var next = offset;
            yield return All.One(FindRecord(offset, found => next = found));
            if (next - offset > Step && next - Limits.MaxKafkaGap - 1 is var earlier && earlier >= start)
            {
                yield return All.One(FindRecord(earlier, found => GapEnd = found == next ? next : null));
            }

            offset = next + Step;
        }
    }

    /// <summary>Finds the first batch with records from an offset on. Deleted records are no gap.</summary>
    private IEnumerable<RegionCall> FindRecord(long offset, Action<long> result)
    {
        while (offset < end)
        {
            (byte[] Records, long From) found = ([], offset);
            yield return All.One(read(offset, answer => found = answer));
            var batches = RebuiltBatches.Split([found.Records]);

            // Compaction leaves markers and empty batches, and Kafka gets neither.
            var first = batches.Find(static batch => new RecordBatchHeader(batch.Span) is { IsControl: false, RecordCount: > 0 });
            if (found.From > offset || !first.IsEmpty)
            {
                result(first.IsEmpty ? offset : Math.Max(offset, new RecordBatchHeader(first.Span).BaseOffset));
                yield break;
            }

            offset = batches is [.., var last] ? Math.Max(offset + 1, new RecordBatchHeader(last.Span).NextOffset) : end;
        }

        result(end);
    }
}

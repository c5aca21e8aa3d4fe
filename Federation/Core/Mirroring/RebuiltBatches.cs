using System.Buffers;
using Federation.Core.Homes;
using Kernel.Ids;
using Protocol.Wire.Records;

namespace Federation.Core.Mirroring;

/// <summary>
/// Fits batches to a log on Federation's brokers that has the earlier records in other batches (<see cref="FederatedTopic.IsRebuilt"/>). The brokers compare bytes, accept no
/// batch that begins before their end, and need rising leader epochs. Pure.
/// </summary>
public static class RebuiltBatches
{
    private const int EpochsPerHome = 1 << 16;

    /// <summary>The whole batches in some runs of them.</summary>
    public static List<ReadOnlyMemory<byte>> Split(IEnumerable<ReadOnlyMemory<byte>> runs)
    {
        var batches = new List<ReadOnlyMemory<byte>>();
        foreach (var run in runs)
        {
            var walk = new RecordBatchReader(run.Span);
            while (walk.MoveNext())
            {
                batches.Add(run[walk.PositionBytes..walk.NextPositionBytes]);
            }
        }

        return batches;
    }

    /// <summary>What to add to the leader epochs of a topic's home. Kafka counts them from 0 in each cluster.</summary>
    public static int FirstEpochOf(FederatedTopic topic) => topic.IsOnKafka(topic.Home) ? HomeEpochs.FirstLeaderEpochOf(topic.HomeSince) : 0;

    /// <summary>Writes the batches without the records that the log has. False if its last record differs. Throws <see cref="InvalidDataException"/> for a damaged batch.</summary>
    /// <param name="last">The log's last batch; empty if it has none, or the batches begin after it.</param>
    /// <param name="end">The log's end offset.</param>
    /// <param name="firstEpoch">See <see cref="FirstEpochOf"/>.</param>
    /// <param name="epoch">The leader epoch of the log's last batch, before and after.</param>
    public static bool TryFit(List<ReadOnlyMemory<byte>> batches, ReadOnlySpan<byte> last, long end, bool isCompacted, int firstEpoch, ref int epoch, IBufferWriter<byte> to)
    {
        if (!last.IsEmpty)
        {
            var theirs = batches.Find(batch => new RecordBatchHeader(batch.Span).NextOffset >= end);
            if (!theirs.IsEmpty && new RecordBatchHeader(theirs.Span).BaseOffset < end && RecordComparison.At(end - 1, last, theirs.Span, isCompacted) == false)
            {
                return false;
            }

            epoch = new RecordBatchHeader(last).PartitionLeaderEpoch;
        }

        foreach (var batch in batches)
        {
            var header = new RecordBatchHeader(batch.Span);
            if (header.NextOffset > end)
            {
                var rest = header.BaseOffset < end ? ConsecutiveRecords.Rest(batch.Span, end) : batch.Span;
                var target = to.GetSpan(rest.Length);
                rest.CopyTo(target);
                epoch = Math.Max(epoch, firstEpoch == 0 ? header.PartitionLeaderEpoch : firstEpoch + Math.Clamp(header.PartitionLeaderEpoch, 0, EpochsPerHome - 1));
                RecordBatch.PatchOffsets(target, Math.Max(header.BaseOffset, end), epoch);
                to.Advance(rest.Length);
            }
        }

        return true;
    }
}

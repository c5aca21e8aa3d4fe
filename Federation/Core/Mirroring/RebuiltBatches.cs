using System.Buffers;
using Federation.Core.ApacheKafka;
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
    internal const int EpochsPerHome = 1 << 16;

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
    public static int FirstEpochOf(FederatedTopic topic) =>
        topic.IsOnKafka(topic.Home) ? HomeEpochs.FirstLeaderEpochOf(topic.HomeSince) : 0;

    /// <summary>
    /// A mirror's transaction never ends if it is open before this offset; 0 if that is not known yet. A home on Apache Kafka has no
    /// markers for the transactions that it has copied. A mirror that became the home would abort them, although they may be committed.
    /// </summary>
    /// <param name="batches">What the mirror gets after its end.</param>
    internal static long EndOfMarkers(FederatedTopic topic, int partition, long end, List<ReadOnlyMemory<byte>> batches)
    {
        var isKnown = topic.IsOnKafka(topic.Home) && (topic.Move is null || (!topic.Move.IsFailover && topic.Move.From == topic.Home));
        var start = isKnown ? topic.HomeStart.ElementAtOrDefault(partition) : 0;
        var reachesStart = batches.Count > 0 && new RecordBatchHeader(batches[^1].Span).NextOffset >= start;
        return end >= start || (reachesStart && !batches.Exists(MayEndTransaction)) ? Math.Min(end, start) : 0;

        bool MayEndTransaction(ReadOnlyMemory<byte> batch) => new RecordBatchHeader(batch.Span) is { IsControl: true } marker
            && marker.BaseOffset < start && !GapMarkers.IsOfLink(marker.ProducerId);
    }

    /// <summary>Writes the batches without the records that the log has. False if its last record differs. Throws <see cref="InvalidDataException"/> for a damaged batch.</summary>
    /// <param name="last">The log's last batch; empty if it has none, or the batches begin after it.</param>
    /// <param name="end">The log's end offset.</param>
    /// <param name="firstEpoch">See <see cref="FirstEpochOf"/>.</param>
    /// <param name="epoch">The leader epoch of the log's last batch, before and after.</param>
    public static bool TryFit(
        List<ReadOnlyMemory<byte>> batches, ReadOnlySpan<byte> last, long end, bool isCompacted, int firstEpoch, ref int epoch,
        IBufferWriter<byte> to) =>
        TryFit(batches, last, end, isCompacted, new HomeEpochRule(firstEpoch), ref epoch, to);

    internal static bool TryFit(
        List<ReadOnlyMemory<byte>> batches, ReadOnlySpan<byte> last, long end, bool isCompacted, HomeEpochRule epochs, ref int epoch,
        IBufferWriter<byte> to)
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
                epoch = Math.Max(epoch, epochs.InMirror(header.BaseOffset, header.PartitionLeaderEpoch));
                RecordBatch.PatchOffsets(target, Math.Max(header.BaseOffset, end), epoch);
                to.Advance(rest.Length);
            }
        }

        return true;
    }
}

using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using static Federation.Core.RegionControl.RegionCall;
using OpenTransaction = Protocol.Wire.Messages.DescribeRangesResponse.OpenTransaction;

namespace Federation.Core.RegionControl;

/// <summary>
/// Procedures with which a new home commits transactions whose markers it lacks, while it is fenced. Its brokers abort all others when it
/// begins to accept writes. Pure.
/// </summary>
internal static class MissingMarkers
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(3);

    /// <summary>
    /// A mirror on Apache Kafka gets the records of a transaction only after its commit, and has no marker to give back. So a record there
    /// shows the commit, also if its tenant has left Kafka since. A mirror that does not answer is not asked again.
    /// </summary>
    public static IEnumerable<RegionCall> CommitThoseOnKafka(FederatedTopic topic)
    {
        var mirrors = topic.Replicas().Where(region => !topic.HasEqualBytes(region) && region != topic.Move?.From).ToList();
        if (mirrors.Count == 0 || topic.IsOnKafka(topic.Home))
        {
            yield break;
        }

        var describe = new BundleCall.DescribeRanges([topic]);
        yield return describe;
        var committed = new List<OpenTransaction>();
        foreach (var open in describe.Result.Open)
        {
            var own = new BundleCall.ReadRecords(topic, open.Index, open.First);
            var copies = mirrors.ConvertAll(one => new ReadRecords(one, topic, open.Index, open.First) { Limit = Limit, MayFail = true });
            yield return All.Calls([own, .. copies]);
            mirrors = [.. copies.Where(static copy => copy.Failure is null).Select(static copy => copy.Region)];
            if (copies.Exists(copy => copy.Failure is null && IsCopy(open.First, own.Result.Records, copy.Result.Records)))
            {
                committed.Add(open);
            }
        }

        foreach (var partition in committed.GroupBy(static open => open.Index))
        {
            yield return All.One(Commit(topic, [.. partition], describe.Result));
        }
    }

    /// <summary>The markers come after the start offset in the ledger, and have the new home's leader epoch like all its records.</summary>
    /// <param name="open">Of one partition.</param>
    public static IEnumerable<RegionCall> Commit(FederatedTopic topic, List<OpenTransaction> open, DescribeRangesResponse described)
    {
        var index = open[0].Index;
        var end = described.Ranges.First(range => range.TopicId == topic.HomeId && range.Index == index).End;
        var markers = new List<byte>();
        foreach (var (i, transaction) in open.Index())
        {
            var epoch = (short)Math.Min(transaction.ProducerEpoch + 1, short.MaxValue);
            var marker = new TransactionMarker(IsCommit: true, Math.Max(0, transaction.CoordinatorEpoch));
            var batch = marker.ToBatch(transaction.ProducerId, epoch, described.ClockMs);
            RecordBatch.PatchOffsets(batch, end + i, HomeEpochs.FirstLeaderEpochOf(topic.FencingEpoch));
            markers.AddRange(batch);
        }

        var append = new AppendRecords(topic, index, markers.ToArray(), LogStart: 0, CompleteFrom: end);
        yield return append;
        if (append.Result.Error != ErrorCode.None || append.Result.LogEnd < end + open.Count)
        {
            var why = append.Result.Message ?? $"it has not stored the commit markers ({append.Result.Error})";
            yield return new Fail($"the cluster of {topic.Home} refuses topic {topic.Name}: {why}");
        }
    }

    /// <summary>A transaction that was written on Kafka itself may still be open there.</summary>
    private static bool IsCopy(long offset, byte[] own, byte[] other) => other.Length >= RecordBatchHeader.SizeBytes
        && !new RecordBatchHeader(other).IsTransactional && RecordComparison.At(offset, own, other, isCompacted: false) == true;
}

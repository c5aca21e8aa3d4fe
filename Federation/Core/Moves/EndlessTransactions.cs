using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Protocol.Wire.Records;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.Moves;

/// <summary>
/// A home that has got a transaction's records through Apache Kafka has them as plain ones, without a marker. In a replica that has the
/// original batches but not their marker, the transaction would block consumers, or end with its producer's next one. Pure.
/// </summary>
internal static class EndlessTransactions
{
    /// <summary>
    /// Truncates a replica before such transactions, so that the link copies the home's batches. This keeps no fork, so the caller must
    /// have seen that the home has all its records.
    /// </summary>
    public static IEnumerable<RegionCall> Remove(MemberState replica)
    {
        // A truncation can remove the marker of an earlier transaction.
        while (true)
        {
            var ranges = new List<OffsetRange>();
            yield return All.One(Find(replica, ranges));
            if (ranges.Count == 0)
            {
                yield break;
            }

            yield return All.One(replica.Alter(removed: ranges));
            foreach (var range in ranges)
            {
                var what = $"{replica.Topic.ClusterName}-{range.Partition}: the home has no marker for the transaction at {range.From}";
                yield return replica.Ends[range.Partition] > range.From
                    ? new Fail($"{what}, and it is not removed yet")
                    : new Log($"{what}, so the records from there on are copied again");
            }
        }
    }

    private static IEnumerable<RegionCall> Find(MemberState replica, List<OffsetRange> ranges)
    {
        var topic = replica.Topic;
        var describe = new BundleCall.DescribeRanges([topic]);
        yield return describe;
        foreach (var open in describe.Result.Open.OrderBy(static open => open.First))
        {
            var end = replica.Ends.ElementAtOrDefault(open.Index);
            if (open.First >= end || ranges.Exists(range => range.Partition == open.Index))
            {
                continue;
            }

            var read = new ReadRecords(topic.Home, topic, open.Index, open.First);
            yield return read;
            if (read.Result.From > open.First)
            {
                continue;
            }

            if (read.Result.Records.Length < RecordBatchHeader.SizeBytes)
            {
                yield return new Fail($"{topic.Home} cannot read offset {open.First} of partition {open.Index} now");
            }
            else if (!IsInTransaction(new(read.Result.Records), open.ProducerId))
            {
                ranges.Add(new(open.Index, open.First, end));
            }
        }
    }

    private static bool IsInTransaction(RecordBatchHeader batch, long producerId) =>
        batch.IsTransactional && batch.ProducerId == producerId;
}

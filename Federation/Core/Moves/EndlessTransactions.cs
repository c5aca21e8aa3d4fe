using Federation.Core.Homes;
using Federation.Core.LogCopies;
using Federation.Core.RegionControl;
using Protocol.Wire.Records;
using static Federation.Core.RegionControl.RegionCall;
using OpenTransaction = Protocol.Wire.Messages.DescribeRangesResponse.OpenTransaction;

namespace Federation.Core.Moves;

/// <summary>
/// A home that has got a transaction's records through Apache Kafka has them as plain ones, without a marker. In a replica that has the
/// original batches but not their marker, the transaction would block consumers, or end with its producer's next one. The same
/// happens if the replica has got the marker's offset through Apache Kafka. Pure.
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
                var what = $"{replica.Topic.ClusterName}-{range.Partition}: no marker will come for the transaction at {range.From}";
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
            if (open.First < end && !ranges.Exists(range => range.Partition == open.Index))
            {
                yield return All.One(AddIfEndless(topic, open, end, ranges));
            }
        }
    }

    /// <summary>The link brings a marker only if the transaction is open in the home's log too, at the replica's end.</summary>
    private static IEnumerable<RegionCall> AddIfEndless(FederatedTopic topic, OpenTransaction open, long end, List<OffsetRange> ranges)
    {
        var reader = new LogReader(new(topic.Home, topic.ClusterName, open.Index, open.First, end), Read) { IsRemote = true };
        bool? isOpen = null;
        yield return All.One(reader.Run(batches =>
        {
            isOpen = (isOpen ?? IsOf(open, new(batches.Span))) && !HasMarker(batches.Span, open);
            if (isOpen == false)
            {
                reader.Stop();
            }

            return [];
        }));

        // Records that the home has deleted could not be copied again.
        if (reader.DeletedTo > 0)
        {
            yield break;
        }

        if (isOpen != false && !reader.IsComplete)
        {
            yield return new Fail($"{topic.Home} cannot read offset {reader.Next} of partition {open.Index} now");
        }
        else if (isOpen != true)
        {
            ranges.Add(new(open.Index, open.First, end));
        }

        IEnumerable<RegionCall> Read(long offset, Action<(byte[] Records, long From)> result)
        {
            var read = new ReadRecords(topic.Home, topic, open.Index, offset);
            yield return read;
            result(read.Result);
        }
    }

    private static bool HasMarker(ReadOnlySpan<byte> batches, OpenTransaction open)
    {
        var walk = new RecordBatchReader(batches);
        while (walk.MoveNext())
        {
            if (walk.Header.IsControl && IsOf(open, walk.Header))
            {
                return true;
            }
        }

        return false;
    }

    private static bool IsOf(OpenTransaction open, RecordBatchHeader batch) => batch.IsTransactional && batch.ProducerId == open.ProducerId;
}

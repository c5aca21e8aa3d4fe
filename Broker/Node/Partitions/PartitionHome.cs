using Broker.Core.Append;
using Broker.Core.Metadata;
using Broker.Node.Storage;
using Microsoft.Extensions.Logging;
using Protocol.Wire;

namespace Broker.Node.Partitions;

/// <summary>
/// What becomes of open transactions when a topic gets another home. Their coordinators stay in the old home's cluster. So before a planned move, the old home waits until
/// these have ended them. After a failover, the new home ends them itself.
/// </summary>
internal sealed class PartitionHome(Partition partition) : PartitionPart(partition)
{
    /// <summary>
    /// The leader epoch in which this home has continued after the records in its bucket; 0 if it has not. The ends of the transactions
    /// that are open there were lost with the disk.
    /// </summary>
    public int ContinuedInEpoch { get; set; }

    /// <summary>Whether that has happened since the topic's last failover.</summary>
    public bool HasContinued => ContinuedInEpoch >= Math.Max(1, FailoverEpoch(Topic.Image));

    /// <summary>Whether the broker has yet to learn since its start that no mirror has further records.</summary>
    public bool MayLackRecords =>
        IsUnchecked || (Topic.Settings.Rpo?.Max == TimeSpan.Zero && Services.Options.IsUncompared?.Invoke(Topic.Id) == true);

    /// <summary>Whether the broker has just started, maybe with an old disk and outdated settings. Retention and compaction wait.</summary>
    public bool IsUnchecked => Services.Options.HoldsWrites?.Invoke(Topic.Id) == true;

    /// <summary>
    /// Whether a marker from this cluster is appended. A home that hands the topic over takes only those that end a transaction, so its log grows no more once none is open.
    /// Other mirrors take none, because their home has ended the transaction. The caller holds the lock.
    /// </summary>
    public bool NeedsMarker(long producerId) =>
        Topic.Image is var image && (image.Mirror is null || (image.IsHandingOver && Log.Producers?.HasOpenTransaction(producerId) == true));

    /// <summary>
    /// A coordinator from an old disk does not know the transactions that are open in the bucket. Its producers would continue them, and a
    /// planned move would wait for ever. So this ends them first. False while a mirror may still have their ends, or after an error.
    /// </summary>
    public bool TryEndForgotten() => ContinuedInEpoch == 0 || (!MayLackRecords && EndInherited() == ErrorCode.None);

    /// <summary>The producers with an open transaction.</summary>
    public List<ActiveProducer> OpenTransactions() => FindOpen(static _ => true);

    /// <summary>
    /// If this broker leads at the home: ends the transactions that were open at the last failover, and fences their producers. The caller must wait for the commit of the
    /// markers if it depends on them. Fast if there are no such transactions.
    /// </summary>
    /// <returns>The error if some are left.</returns>
    public ErrorCode EndInherited()
    {
        var image = Topic.Image;
        var failoverEpoch = Math.Max(FailoverEpoch(image), ContinuedInEpoch);

        // While the log continues after its bucket, it can look writable before it has its producers. Only the lock waits for them.
        var hasNoProducers = Log.Producers is null && ContinuedInEpoch == 0;
        if (hasNoProducers || image.HasAnotherHome || !Partition.IsLeader || Log.Current is not { } log || failoverEpoch == 0)
        {
            return ErrorCode.None;
        }

        if (HasContinued && MayLackRecords)
        {
            // A marker would take the offset of a mirror's record, and all from there on would become a fork. The first write ends them.
            return ErrorCode.None;
        }

        var inherited = FindOpen(offset => log.Epochs.At(Math.Max(offset, Log.StartOffset)) is >= 0 and var epoch && epoch < failoverEpoch);
        foreach (var producer in inherited)
        {
            // The topic's metadata arrives before the partition's leader epoch. A marker must not have the epoch of the old home, whose log differs here.
            var leaderEpoch = Replication.AssignedEpoch;
            var fenced = (short)Math.Min(producer.Epoch + 1, short.MaxValue);
            var commits = !image.AbortsAfterFailover && failoverEpoch != ContinuedInEpoch;
            var marker = new MarkerWrite(producer.ProducerId, fenced, commits, producer.CoordinatorEpoch, TransactionVersion: 1);
            var error = leaderEpoch < failoverEpoch ? ErrorCode.NotLeaderOrFollower : Partition.Appender.StoreMarker(marker, waiter: null, tag: 0, leaderEpoch).Error;
            if (error != ErrorCode.None)
            {
                return error;
            }

            Services.Options.Logger.LogWarning(
                "{Partition}: the transaction of producer {ProducerId} from offset {Offset} on was open at a failover or a restore, "
                    + "and is {Outcome}",
                Name,
                producer.ProducerId,
                producer.OpenTransactionOffset,
                marker.IsCommit ? "committed" : "aborted");
        }

        return ErrorCode.None;
    }

    /// <summary>The transactions that <see cref="EndInherited"/> has aborted, on any broker. Throws <see cref="IOException"/>.</summary>
    public List<AbortedTransaction> AbortedAtFailover()
    {
        var failoverEpoch = FailoverEpoch(Topic.Image);
        var start = failoverEpoch == 0 || Topic.Mirror is not null ? 0 : StartOf(Log.Current, failoverEpoch);
        return start == 0 ? [] : Partition.FindAborted(start - 1, start).FindAll(aborted => aborted.FirstOffset < start && aborted.MarkerOffset >= start);
    }

    private static int FailoverEpoch(TopicImage image) => image.LastFailover is > 0 and var fencingEpoch ? ClusterLedger.FirstLeaderEpochOf(fencingEpoch) : 0;

    /// <summary>The first offset with this leader epoch or a higher one; 0 if there is none.</summary>
    private static long StartOf(SegmentedLog? log, int epoch) =>
        log?.Epochs.Entries.Where(entry => entry.Epoch >= epoch).Select(static entry => entry.StartOffset).FirstOrDefault() ?? 0;

    /// <param name="isWanted">Gets a transaction's first offset. If true for an offset, it must be true for all lower ones.</param>
    private List<ActiveProducer> FindOpen(Func<long, bool> isWanted)
    {
        lock (Log.Gate)
        {
            return Log.Producers is { FirstUnstableOffset: < long.MaxValue and var first } producers && isWanted(first)
                ? producers.Describe().FindAll(producer => producer.OpenTransactionOffset >= 0 && isWanted(producer.OpenTransactionOffset))
                : [];
        }
    }
}

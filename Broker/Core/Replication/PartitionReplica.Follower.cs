using Kernel;

namespace Broker.Core.Replication;

/// <summary>The follower's part: takes over the leader's high watermark, and decides where to truncate a log that has diverged from the leader's.</summary>
public sealed partial class PartitionReplica
{
    private long _leaderHighWatermark;
    private bool _mayLoseCommitted;

    /// <summary>Whether this replica may append records that the leader of this epoch sent: it still follows that leader.</summary>
    public bool Follows(int leaderEpoch) => Role == ReplicaRole.Follower && leaderEpoch == LeaderEpoch;

    /// <summary>The leader of this epoch sent its high watermark, and found no divergence between the logs. Replies of earlier leaders are ignored.</summary>
    public void Heard(int leaderEpoch, long leaderHighWatermark)
    {
        if (Follows(leaderEpoch))
        {
            _leaderHighWatermark = Math.Max(_leaderHighWatermark, leaderHighWatermark);
            Advance();
        }
    }

    /// <summary>
    /// Decides where to truncate this log after it diverged from the leader's (KIP-101, KIP-279). <paramref name="epoch"/> is the leader's largest epoch at or
    /// below this log's last epoch, and ends at <paramref name="endOffset"/> in the leader's log. The next fetch shows whether the truncation was enough.
    /// </summary>
    /// <param name="own">The epochs of this log.</param>
    /// <returns>
    /// The new end of the log, below the current one. -1 if the truncation would delete committed records: then the replica must not follow that leader, unless
    /// the metadata says that the leader was elected uncleanly.
    /// </returns>
    public long CutFor(int epoch, long endOffset, LeaderEpochs own)
    {
        Ensure.That(Role == ReplicaRole.Follower, "only a follower's log is cut");
        var (_, ownEnd) = own.EndOf(epoch, current: -1, _logEnd);
        var cut = Math.Max(0, Math.Min(_logEnd, ownEnd < 0 ? endOffset : Math.Min(ownEnd, endOffset)));
        return Bug switch
        {
            PlantedBug.TruncationToHighWatermark => HighWatermark,
            PlantedBug.TruncationLeftOut => _logEnd,
            _ => cut >= HighWatermark || _mayLoseCommitted ? cut : -1,
        };
    }

    /// <summary>
    /// The log was truncated, durably. The high watermark falls only after an unclean election, and if a mirror removes records that its home does not have.
    /// </summary>
    public void Truncated(long logEnd)
    {
        Ensure.That(logEnd >= HighWatermark || _mayLoseCommitted, "committed records are removed only while the partition recovers");
        _leadsFrom = Math.Min(_leadsFrom, logEnd);
        (_logEnd, DurableEnd) = (Math.Min(_logEnd, logEnd), Math.Min(DurableEnd, logEnd));
        _leaderHighWatermark = Math.Min(_leaderHighWatermark, logEnd);
        HighWatermark = Math.Min(HighWatermark, logEnd);
    }

    /// <summary>The leader has deleted the records that this log needs next. This log was emptied, and now begins at the leader's log start.</summary>
    public void Restarted(long logStart)
    {
        (_logEnd, DurableEnd, HighWatermark) = (logStart, logStart, logStart);
    }
}

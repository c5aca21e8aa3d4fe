namespace Kernel.Ids;

/// <summary>
/// The place of a commit among those of a group and partition in all regions (rule N9). A coordinator puts each commit after the one that
/// it replaces. A commit that the other region had not received before a move or a failover has a lower fencing epoch. So clocks decide
/// only between two commits of one epoch whose regions knew nothing of each other's commit.
/// </summary>
/// <param name="FencingEpoch">The topic's at the commit; 0 if it is unknown, as on Apache Kafka.</param>
/// <param name="TimeMs">Below -1 if the cluster hides it: then it is the negated time at which a link first saw the commit.</param>
/// <param name="Offset">A region with a shorter replica stores the same commit with a lower offset.</param>
public readonly record struct CommitOrder(long FencingEpoch, long TimeMs, long Offset)
{
    /// <summary>The time with which the commit is stored.</summary>
    public long LatestMs => IsUndated ? -TimeMs : TimeMs;

    private bool IsUndated => TimeMs is < -1 and > long.MinValue;

    /// <summary>Whether this commit replaces another one.</summary>
    public bool IsAfter(CommitOrder other)
    {
        // Where the times leave the order open, the group has most likely advanced.
        if (IsUndated)
        {
            return Offset > other.Offset && LatestMs >= other.TimeMs;
        }

        if (other.IsUndated)
        {
            return Offset > other.Offset || TimeMs > other.LatestMs;
        }

        var doEpochsDecide = FencingEpoch > 0 && other.FencingEpoch > 0 && FencingEpoch != other.FencingEpoch;
        return doEpochsDecide ? FencingEpoch > other.FencingEpoch : (TimeMs, Offset).CompareTo((other.TimeMs, other.Offset)) > 0;
    }
}

using Protocol.Wire;

namespace Broker.Core.Fetching;

/// <summary>
/// The partitions of one fetch session (KIP-227). Decides which of them a fetch checks, in which order, and which ones the response lists.
/// A fetch without a session creates one of these for itself. Each partition is either due, so that the next fetch checks it, or at rest.
/// The caller watches the partitions at rest, and calls <see cref="MarkDue"/> when one may have changed. Not thread-safe.
/// </summary>
public abstract class FetchSession<TPartition>
    where TPartition : FetchSessionPartition
{
    // Up to this number of partitions, searching the lists is faster than a dictionary. Most consumers have fewer.
    private const int MaxUnindexed = 8;

    private readonly FetchPartitionList<TPartition> _due = new();
    private readonly FetchPartitionList<TPartition> _resting = new();
    private Dictionary<FetchKey, TPartition>? _index;

    internal FetchSession<TPartition>? NewerSession;
    internal FetchSession<TPartition>? OlderSession;
    internal long LastUsedTicks;
    internal int CountedPartitions;

    /// <summary>The session's id, above 0; 0 while it is in no table.</summary>
    public int Id { get; internal set; }

    /// <summary>The epoch that the next request must carry: 1 after the full fetch, then rising, and 1 again after int.MaxValue.</summary>
    public int NextEpoch { get; private set; } = 1;

    /// <summary>Whether the session identifies topics by id. Then its requests must not use names; otherwise they must not use ids.</summary>
    public bool UsesTopicIds { get; set; }

    public int Count => _due.Count + _resting.Count;

    /// <summary>How many partitions the next fetch must check.</summary>
    public int DueCount => _due.Count;

    /// <summary>The first partition that the next fetch must check, or null.</summary>
    public TPartition? FirstDue => _due.First;

    /// <summary>
    /// The last partition that is due now, or null. A loop that calls <see cref="Settle"/> must stop after it, because <see cref="Settle"/>
    /// moves partitions behind it.
    /// </summary>
    public TPartition? LastDue => _due.Last;

    /// <summary>The next partition that is due. Call this before <see cref="Settle"/>, which may move the current one.</summary>
    public static TPartition? DueAfter(TPartition partition) => FetchPartitionList<TPartition>.After(partition);

    /// <summary>The partition of that name, or null.</summary>
    public TPartition? Find(in FetchKey key)
    {
        if (_index is not null)
        {
            return _index.GetValueOrDefault(key);
        }

        return FindIn(_due, key) ?? FindIn(_resting, key);
    }

    /// <summary>Returns the partition with this key, and marks it as due. If there is none, adds it as the last one.</summary>
    public TPartition Put(in FetchKey key)
    {
        if (Find(key) is { } known)
        {
            MarkDue(known);
            return known;
        }

        var partition = Create();
        partition.Key = key;
        partition.ForgetSent();
        partition.IsDue = true;
        _due.Append(partition);
        if (_index is not null)
        {
            _index.Add(key, partition);
        }
        else if (Count > MaxUnindexed)
        {
            BuildIndex();
        }

        return partition;
    }

    /// <summary>Removes a partition. Returns false if there is none.</summary>
    public bool Forget(in FetchKey key)
    {
        if (Find(key) is not { } partition)
        {
            return false;
        }

        Drop(partition);
        return true;
    }

    /// <summary>Removes all partitions.</summary>
    public void Clear()
    {
        _index = null;
        while ((_due.First ?? _resting.First) is { } partition)
        {
            Drop(partition);
        }
    }

    /// <summary>The partition may have changed: the next fetch checks it, after the partitions that are due already.</summary>
    public void MarkDue(TPartition partition)
    {
        if (!partition.IsDue)
        {
            _resting.Remove(partition);
            partition.IsDue = true;
            _due.Append(partition);
        }
    }

    /// <summary>
    /// Returns the partition at rest that was returned longest ago, or null. Each fetch checks a few of these for changes that are not reported to the session,
    /// such as a new log start offset.
    /// </summary>
    public TPartition? NextResting()
    {
        if (_resting.First is not { } partition)
        {
            return null;
        }

        _resting.Remove(partition);
        _resting.Append(partition);
        return partition;
    }

    /// <summary>
    /// Decides whether the response lists a partition that was checked, and when the next fetch checks it again. The response to a full
    /// fetch lists every partition. The response to an incremental one lists those with records, an error, or a changed high watermark or
    /// log start. A partition whose records are returned moves behind the others, so that each of them gets its turn. One without more
    /// records comes to rest. One with an error, or with records that did not fit, keeps its place.
    /// </summary>
    /// <returns>Whether the answer lists the partition.</returns>
    public bool Settle(TPartition partition, in FetchFinding finding, bool isFull)
    {
        var moved = finding.HighWatermark != partition.SentHighWatermark || finding.LogStartOffset != partition.SentLogStartOffset;
        var answered = isFull || moved || finding.RecordBytes > 0 || finding.MustTell || finding.Error != ErrorCode.None;
        if (answered)
        {
            // After an error, the next response without one must list the partition even if its offsets are the same as before.
            partition.SentHighWatermark = finding.Error == ErrorCode.None ? finding.HighWatermark : -1;
            partition.SentLogStartOffset = finding.Error == ErrorCode.None ? finding.LogStartOffset : -1;
        }

        // A follower still has to learn that its last records are committed, because consumers may read them there.
        var hasAll = partition.FetchOffset >= finding.ReadableEnd && finding.HighWatermark >= finding.ReadableEnd;
        if (finding.RecordBytes > 0)
        {
            _due.Remove(partition);
            _due.Append(partition);
        }
        else if (finding.Error == ErrorCode.None && !finding.MustTell && hasAll)
        {
            _due.Remove(partition);
            partition.IsDue = false;
            _resting.Append(partition);
        }

        return answered;
    }

    /// <summary>Checks a request's epoch. If it is the expected one, raises the expected epoch and returns true; otherwise changes nothing.</summary>
    public bool Advance(int epoch)
    {
        if (epoch != NextEpoch)
        {
            return false;
        }

        NextEpoch = NextEpoch == int.MaxValue ? 1 : NextEpoch + 1;
        return true;
    }

    /// <summary>Returns a new partition object, or one that can be used again.</summary>
    protected abstract TPartition Create();

    /// <summary>Called after a partition was removed.</summary>
    protected virtual void Retire(TPartition partition)
    {
    }

    private static TPartition? FindIn(FetchPartitionList<TPartition> list, in FetchKey key)
    {
        for (var partition = list.First; partition is not null; partition = FetchPartitionList<TPartition>.After(partition))
        {
            if (partition.Key == key)
            {
                return partition;
            }
        }

        return null;
    }

    private void Drop(TPartition partition)
    {
        (partition.IsDue ? _due : _resting).Remove(partition);
        partition.IsDue = false;
        _index?.Remove(partition.Key);
        Retire(partition);
    }

    private void BuildIndex()
    {
        _index = new(Count * 2);
        foreach (var list in (ReadOnlySpan<FetchPartitionList<TPartition>>)[_due, _resting])
        {
            for (var partition = list.First; partition is not null; partition = FetchPartitionList<TPartition>.After(partition))
            {
                _index.Add(partition.Key, partition);
            }
        }
    }
}

namespace Federation.Core.Verification;

/// <summary>
/// Compares two compacted logs by the latest value of each key. A record that only one of them has is no difference if a later record replaces it. So this remembers only
/// the keys whose latest values differ so far.
/// </summary>
internal sealed class KeyComparison
{
    // The offset of the key's latest value in each log; -1 if it has none, or a tombstone.
    private readonly Dictionary<ulong, (long Home, long Mirror)> _open = [];

    /// <summary>The number of keys whose latest values differ so far.</summary>
    public int OpenKeys => _open.Count;

    /// <summary>The first value that only one log has; null if there is none. It is a difference if no further record has its key.</summary>
    public LogDifference? FirstOpen => _open.Values
        .Select(static key => key.Home > key.Mirror ? new LogDifference(DifferenceKind.MissingInMirror, key.Home) : new(DifferenceKind.MissingInHome, key.Mirror))
        .MinBy(static difference => difference.Offset);

    /// <summary>For logs that are not compacted: the first offset before <paramref name="to"/> at which they do not have the same record; null if there is none.</summary>
    public static LogDifference? FirstDifference(IReadOnlyList<RecordDigest> home, IReadOnlyList<RecordDigest> mirror, long to)
    {
        var same = home.Zip(mirror).TakeWhile(static pair => pair.First == pair.Second).Count();
        var (ours, theirs) = (same < home.Count ? home[same].Offset : long.MaxValue, same < mirror.Count ? mirror[same].Offset : long.MaxValue);
        return Math.Min(ours, theirs) >= to ? null
            : new(ours == theirs ? DifferenceKind.OtherRecords : ours < theirs ? DifferenceKind.MissingInMirror : DifferenceKind.MissingInHome, Math.Min(ours, theirs));
    }

    /// <summary>Takes the next records of both logs before an offset. Returns the difference if they have other records at one offset.</summary>
    /// <param name="isComplete">False if only one log has a record without a key. Apache Kafka removes such records.</param>
    public LogDifference? Add(IReadOnlyList<RecordDigest> home, IReadOnlyList<RecordDigest> mirror, long to, out bool isComplete)
    {
        isComplete = true;
        for (var (i, j) = (0, 0); ;)
        {
            var (ours, theirs) = (i < home.Count ? home[i].Offset : long.MaxValue, j < mirror.Count ? mirror[j].Offset : long.MaxValue);
            if (Math.Min(ours, theirs) >= to)
            {
                return null;
            }

            if (ours == theirs)
            {
                _open.Remove(home[i].Key);
                if (home[i++] != mirror[j++])
                {
                    return new(DifferenceKind.OtherRecords, ours);
                }

                continue;
            }

            var record = ours < theirs ? home[i++] : mirror[j++];
            var (before, offset) = (_open.GetValueOrDefault(record.Key, (Home: -1L, Mirror: -1L)), record.IsTombstone ? -1 : record.Offset);
            var after = ours < theirs ? (Home: offset, before.Mirror) : (before.Home, Mirror: offset);
            isComplete &= record.Key != RecordDigest.NoKey;
            if (record.Key == RecordDigest.NoKey || after.Home == after.Mirror)
            {
                _open.Remove(record.Key);
            }
            else
            {
                _open[record.Key] = after;
            }
        }
    }

    /// <summary>Takes records of either log after the compared offsets. Compaction may have removed the earlier records of their keys.</summary>
    public void AddLater(IReadOnlyList<RecordDigest> records)
    {
        foreach (var record in records)
        {
            _open.Remove(record.Key);
        }
    }

    public void Clear() => _open.Clear();
}

using Federation.Core.Groups;

namespace Federation.Core.ApacheKafka;

/// <summary>
/// Decides which start offsets of another region's share groups are stored on Apache Kafka. Kafka keeps no time with them. So a higher
/// offset always replaces the present one, and a lower one only if the group was reset in the other region. Pure; not thread-safe.
/// </summary>
/// <param name="startedMs">Since when this object gets the other region's offsets, in milliseconds since the Unix epoch.</param>
public sealed class ImportedStartOffsets(long startedMs)
{
    // The other region's last offset that needs nothing more, and when this object has last stored one.
    private readonly Dictionary<(string Group, string Topic, int Partition), (long Offset, long StoredMs)> _settled = [];

    /// <summary>The offset to store; null for none.</summary>
    /// <param name="present">Kafka's start offset; -1 if it has none.</param>
    /// <param name="end">The end of the local replica. After a failover, later offsets may have other records.</param>
    public long? Decide(GroupCommit commit, long present, long end)
    {
        var offset = Math.Min(commit.Offset, end);
        var (before, storedMs) = _settled.GetValueOrDefault(KeyOf(commit), (long.MaxValue, startedMs));

        // An earlier commit may be one of Kafka's own offsets, which the other region has sent back.
        var isReset = commit.Offset < present && commit.Offset < before && commit.CommittedMs > storedMs;
        return offset > present || isReset ? offset : null;
    }

    /// <summary>Call this when a commit was stored, or need not be.</summary>
    /// <param name="storedMs">Null if nothing was stored.</param>
    public void Settle(GroupCommit commit, long? storedMs) => _settled[KeyOf(commit)] =
        (commit.Offset, storedMs ?? (_settled.TryGetValue(KeyOf(commit), out var known) ? known.StoredMs : startedMs));

    private static (string, string, int) KeyOf(GroupCommit commit) => (commit.Group, commit.Topic, commit.Partition);
}

using Federation.Core.ApacheKafka;

namespace Federation.Core.Groups;

/// <summary>
/// Dates the commits of a cluster that hides __consumer_offsets. OffsetFetch returns no times, but a commit lies between two polls. Other
/// regions get the earlier time, and their commits are compared with the later one. So a commit that returns from another region never
/// replaces its successor. See <see cref="Kernel.Ids.CommitOrder"/> for commits without an earlier poll. Pure; not thread-safe.
/// </summary>
internal sealed class PolledCommits
{
    // A group is also missing while its coordinator changes. Its old commits must not pass for new ones afterwards.
    private const long RememberMs = 60 * 60 * 1000;

    private readonly Dictionary<(string Group, string Topic, int Partition), Entry> _entries = [];
    private long _polls;

    /// <summary>The commits of the last poll, for other regions. One that has not changed is the same object.</summary>
    public IEnumerable<GroupCommit> ToSend => Present.Select(static entry => entry.Commit);

    /// <summary>The same, to compare with the commits of other regions.</summary>
    public IEnumerable<GroupCommit> ToCompare =>
        Present.Select(static entry => entry.Commit.IsImported ? entry.Commit : entry.Commit with { CommittedMs = -entry.LatestMs });

    private IEnumerable<Entry> Present => _entries.Values.Where(entry => entry.Poll == _polls);

    /// <summary>Takes all offsets of the cluster, with their metadata as it is stored.</summary>
    public void Observe(IEnumerable<GroupCommit> offsets, long beganMs, long endedMs)
    {
        _polls++;
        foreach (var offset in offsets)
        {
            var key = (offset.Group, offset.Topic, offset.Partition);
            var last = _entries.GetValueOrDefault(key);
            var entry = _entries[key] = last?.Fetched == offset ? last : Date(offset, last, endedMs);
            (entry.Poll, entry.PolledMs) = (_polls, beganMs);
        }

        foreach (var gone in _entries.Where(entry => beganMs - entry.Value.PolledMs > RememberMs).ToList())
        {
            _entries.Remove(gone.Key);
        }
    }

    /// <summary>Takes a commit that was imported before the last poll. A client's commit in that poll has replaced it.</summary>
    public void PutAfter(GroupCommit imported)
    {
        var key = (imported.Group, imported.Topic, imported.Partition);
        var timeMs = Math.Min(imported.Order.LatestMs, long.MaxValue / 2) + 1;
        if (_entries.TryGetValue(key, out var own) && own.Poll == _polls && !own.Commit.IsImported && own.Commit.CommittedMs < timeMs)
        {
            _entries[key] = own with { Commit = own.Commit with { CommittedMs = timeMs }, LatestMs = Math.Max(own.LatestMs, timeMs) };
        }
    }

    /// <summary>Whether another region's commit must not replace what a client has committed here, although its offset is higher.</summary>
    /// <param name="isHome">Whether this cluster is the topic's home.</param>
    public bool IsOutdated(GroupCommit other, bool isHome)
    {
        if (!_entries.TryGetValue((other.Group, other.Topic, other.Partition), out var own) || own.Poll != _polls || own.Commit.IsImported)
        {
            return false;
        }

        // Only commits that were made on Federation's brokers have an epoch. Any other may be this cluster's own, from before a reset.
        var mayBeOwn = isHome && other.FencingEpoch == 0 && other.CommittedMs <= own.LatestMs;
        var isSame = (other.Offset, other.Metadata) == (own.Commit.Offset, own.Commit.Metadata);
        return mayBeOwn || isSame || other.Order.LatestMs < own.Commit.CommittedMs;
    }

    private static Entry Date(GroupCommit fetched, Entry? last, long nowMs)
    {
        if (ImportedCommits.Read(fetched.Metadata) is (var metadata, { } originalMs))
        {
            return new(fetched, fetched with { Metadata = metadata, CommittedMs = originalMs, IsImported = true }, originalMs);
        }

        // A commit comes after the one that it replaces, whatever the clocks say.
        var timeMs = last is null ? -nowMs : Math.Max(last.PolledMs, Math.Min(last.Commit.Order.LatestMs, long.MaxValue / 2) + 1);
        return new(fetched, fetched with { CommittedMs = timeMs }, Math.Max(nowMs, timeMs));
    }

    private sealed record Entry(GroupCommit Fetched, GroupCommit Commit, long LatestMs)
    {
        /// <summary>The number of the last poll that had the commit.</summary>
        public long Poll { get; set; }

        /// <summary>When that poll began.</summary>
        public long PolledMs { get; set; }
    }
}

using Kernel.Machines;

namespace Federation.Core.Groups;

/// <summary>
/// Offset commits from other regions that this region has not imported completely yet. Keeps only the latest commit of each group and partition.
/// Not thread-safe: only the loop that imports the commits uses it.
/// </summary>
public sealed class PendingCommits
{
    private readonly Dictionary<(string Group, string Topic, int Partition), GroupCommit> _commits = [];

    /// <summary>Number of pending commits.</summary>
    public int Count => _commits.Count;

    /// <summary>The topic of each commit.</summary>
    internal IEnumerable<string> Topics => _commits.Keys.Select(static key => key.Topic);

    /// <summary>Adds a commit, unless a later one of the same group and partition is already pending.</summary>
    public void Add(GroupCommit commit)
    {
        var key = (commit.Group, commit.Topic, commit.Partition);
        if (!_commits.TryGetValue(key, out var waiting) || !waiting.Order.IsAfter(commit.Order))
        {
            _commits[key] = commit;
        }
    }

    /// <summary>Whether a commit is pending that was received by <paramref name="receivedUntil"/>, and less than <paramref name="patience"/> ago.</summary>
    public bool IsAwaiting(Instant receivedUntil, TimeSpan patience, Instant now) =>
        _commits.Values.Any(commit => commit.ReceivedAt <= receivedUntil && now - commit.ReceivedAt < patience);

    /// <summary>Removes commits that will never be imported.</summary>
    public void Remove(Func<GroupCommit, bool> isObsolete)
    {
        foreach (var (key, _) in _commits.Where(pending => isObsolete(pending.Value)).ToList())
        {
            _commits.Remove(key);
        }
    }

    /// <summary>
    /// Removes the commits for other topics with the same name, once they were received <paramref name="after"/> ago. Until then, this region may learn that theirs is the
    /// newer topic.
    /// </summary>
    /// <param name="idOf">The id of the topic with a name; null if it is unknown.</param>
    public void RemoveForOtherTopics(Func<string, Guid?> idOf, TimeSpan after, Instant now) =>
        Remove(commit => now - commit.ReceivedAt >= after && !commit.MayBeFor(idOf(commit.Topic)));

    /// <summary>Lowers the offsets of commits that are too high.</summary>
    /// <param name="highestOf">The highest offset that a commit may have.</param>
    public void Limit(Func<GroupCommit, long> highestOf)
    {
        foreach (var (key, commit) in _commits.Where(pending => pending.Value.Offset > highestOf(pending.Value)).ToList())
        {
            _commits[key] = commit with { Offset = highestOf(commit), LeaderEpoch = -1 };
        }
    }

    /// <summary>Removes and returns commits to import. Those of a group that can be imported are never split.</summary>
    /// <param name="most">Approximate number of commits to return; whole groups may exceed it.</param>
    /// <param name="canImport">Whether a commit can be imported now. The others stay pending. Null: all can.</param>
    public IReadOnlyList<IGrouping<string, GroupCommit>> Take(int most, Func<GroupCommit, bool>? canImport = null)
    {
        var taken = new List<IGrouping<string, GroupCommit>>();
        var count = 0;
        foreach (var group in _commits.Values.Where(commit => canImport is null || canImport(commit)).GroupBy(commit => commit.Group).ToList())
        {
            taken.Add(group);
            count += group.Count();
            if (count >= most)
            {
                break;
            }
        }

        foreach (var commit in taken.SelectMany(group => group))
        {
            _commits.Remove((commit.Group, commit.Topic, commit.Partition));
        }

        return taken;
    }
}

namespace Federation.Core.Groups;

/// <summary>
/// Keeps the offsets of open transactions in one partition of __consumer_offsets until their markers. So its reader need not stop at the
/// last stable offset, where one transaction would hold back the commits of all other groups. Not thread-safe.
/// </summary>
internal sealed class OpenCommits
{
    private readonly Dictionary<long, Transaction> _open = [];

    /// <summary>Where another reader has to begin to get these offsets; null if there are none.</summary>
    public ReadPosition? Start => _open.Values.MinBy(static one => one.Start.Offset)?.Start;

    /// <param name="before">The reader's position before the record's batch.</param>
    /// <param name="offset">The record's offset.</param>
    public void Add(long producerId, ReadPosition before, GroupCommit commit, long offset)
    {
        if (!_open.TryGetValue(producerId, out var transaction))
        {
            _open[producerId] = transaction = new(before, []);
        }

        transaction.Commits[KeyOf(commit)] = (commit with { IsTransactional = true }, offset);
    }

    /// <summary>Takes a commit or removal that counts. As in a coordinator, the later record wins, not the later marker.</summary>
    public void Replace(GroupCommit commit, long offset)
    {
        foreach (var transaction in _open.Values)
        {
            if (transaction.Commits.TryGetValue(KeyOf(commit), out var pending) && pending.Offset < offset)
            {
                transaction.Commits.Remove(KeyOf(commit));
            }
        }
    }

    /// <summary>Takes a marker, and returns the commits that count from now on, with the offsets of their records.</summary>
    public List<(GroupCommit Commit, long Offset)> End(long producerId, bool isCommit) =>
        _open.Remove(producerId, out var transaction) && isCommit ? [.. transaction.Commits.Values] : [];

    private static (string, string, int) KeyOf(GroupCommit commit) => (commit.Group, commit.Topic, commit.Partition);

    private sealed record Transaction(ReadPosition Start, Dictionary<(string, string, int), (GroupCommit Commit, long Offset)> Commits);
}

using Federation.Core.Groups;

namespace Federation.Core.ApacheKafka;

/// <summary>
/// Finds the copied commits that an earlier copy has replaced. The links from several regions store the same group's offsets, and Apache
/// Kafka has no conditional commit. Pure; not thread-safe.
/// </summary>
internal sealed class DisplacedCommits
{
    private readonly Dictionary<(string Group, string Topic, int Partition), GroupCommit> _latest = [];
    private readonly HashSet<(string Group, string Topic, int Partition)> _displaced = [];

    /// <summary>The commits to store again.</summary>
    public IEnumerable<GroupCommit> All => _displaced.Select(key => _latest[key]);

    /// <summary>Takes the next record of __consumer_offsets.</summary>
    public void Note(GroupCommit commit)
    {
        var key = (commit.Group, commit.Topic, commit.Partition);
        _displaced.Remove(key);
        if (!commit.IsImported)
        {
            _latest.Remove(key);
        }
        else if (_latest.TryGetValue(key, out var latest) && latest.Order.IsAfter(commit.Order))
        {
            _displaced.Add(key);
        }
        else
        {
            _latest[key] = commit;
        }
    }
}

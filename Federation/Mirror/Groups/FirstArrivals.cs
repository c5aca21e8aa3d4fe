using Federation.Core.Groups;
using Kernel.Machines;

namespace Federation.Mirror.Groups;

/// <summary>
/// When the commits that wait for Apache Kafka have first reached this process. Each region that stores a commit sends it on, so it can
/// arrive again much later. It is then still older than all that clients have committed here in between. Thread-safe.
/// </summary>
internal sealed class FirstArrivals
{
    // Commits of groups that are deleted while they wait are never stored.
    private const int MaxCommits = 100_000;

    private readonly Dictionary<(string Group, string Topic, int Partition), (long CommittedMs, Instant At)> _latest = [];

    /// <summary>Returns the commit with the time of its first arrival. Only the latest commit of each partition is remembered.</summary>
    public GroupCommit Note(GroupCommit commit)
    {
        lock (_latest)
        {
            var isKnown = _latest.TryGetValue(KeyOf(commit), out var known);
            if (isKnown && known.CommittedMs == commit.CommittedMs && known.At < commit.ReceivedAt)
            {
                return commit with { ReceivedAt = known.At };
            }

            if (_latest.Count >= MaxCommits)
            {
                _latest.Clear();
            }

            if (commit.CommittedMs > 0 && commit.CommittedMs >= known.CommittedMs)
            {
                _latest[KeyOf(commit)] = (commit.CommittedMs, commit.ReceivedAt);
            }

            return commit;
        }
    }

    /// <summary>The cluster has this commit, or a later one.</summary>
    public void Forget(GroupCommit commit)
    {
        lock (_latest)
        {
            if (_latest.GetValueOrDefault(KeyOf(commit)).CommittedMs <= commit.CommittedMs)
            {
                _latest.Remove(KeyOf(commit));
            }
        }
    }

    private static (string, string, int) KeyOf(GroupCommit commit) => (commit.Group, commit.Topic, commit.Partition);
}

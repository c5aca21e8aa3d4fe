using Federation.Core.Groups;

namespace Federation.Core.ApacheKafka;

/// <summary>
/// Apache Kafka gives a commit the time of its own clock, even if the imported commit that it replaces has a later one. This puts such
/// commits after the imported one, as Federation's coordinators do. Create one for each reader of __consumer_offsets. Not thread-safe.
/// </summary>
public sealed class KafkaCommitTimes
{
    // The times that Kafka's own commits have not passed yet.
    private readonly Dictionary<(string Group, string Topic, int Partition), long> _imported = [];

    /// <summary>Takes the next record of the log, and returns it with the time by which regions compare it.</summary>
    public GroupCommit Next(GroupCommit commit)
    {
        var key = (commit.Group, commit.Topic, commit.Partition);
        if (commit.IsImported)
        {
            _imported[key] = Math.Min(commit.CommittedMs, long.MaxValue / 2);
        }
        else if (_imported.Remove(key, out var lastMs) && !commit.IsRemoval && commit.CommittedMs <= lastMs)
        {
            return commit with { CommittedMs = _imported[key] = lastMs + 1 };
        }

        return commit;
    }
}

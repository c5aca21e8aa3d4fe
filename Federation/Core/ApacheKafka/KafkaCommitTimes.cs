using Federation.Core.Groups;

namespace Federation.Core.ApacheKafka;

/// <summary>
/// Apache Kafka gives a commit the time of its own clock, even if the imported commit that it replaces has a later one. This puts such
/// commits after the imported one, as Federation's coordinators do. Readers of __consumer_offsets share it, because one that continues in
/// the middle of the log has not seen the imported commit. Not thread-safe.
/// </summary>
public sealed class KafkaCommitTimes
{
    // The times that Kafka's own commits have not passed yet, and the offsets of their records.
    private readonly Dictionary<(Guid Log, string Group, string Topic, int Partition), (long Offset, long Ms)> _ahead = [];

    /// <summary>Takes a reader's next record, and returns it with the time by which regions compare it.</summary>
    /// <param name="log">The topic id of __consumer_offsets.</param>
    /// <param name="offset">The record's offset there.</param>
    public GroupCommit Next(GroupCommit commit, Guid log, long offset)
    {
        var key = (log, commit.Group, commit.Topic, commit.Partition);
        if (_ahead.TryGetValue(key, out var last) && offset <= last.Offset)
        {
            // Another reader was faster. Only the last commit has to win.
            return offset == last.Offset ? commit with { CommittedMs = last.Ms } : commit;
        }

        if (commit.IsImported)
        {
            _ahead[key] = (offset, Math.Min(commit.CommittedMs, long.MaxValue / 2));
        }
        else if (_ahead.Remove(key) && !commit.IsRemoval && commit.CommittedMs <= last.Ms)
        {
            _ahead[key] = (offset, last.Ms + 1);
            return commit with { CommittedMs = last.Ms + 1 };
        }

        return commit;
    }
}

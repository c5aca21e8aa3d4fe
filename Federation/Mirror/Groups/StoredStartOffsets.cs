using System.Collections.Concurrent;
using Federation.Core.Groups;

namespace Federation.Mirror.Groups;

/// <summary>
/// The highest start offset that the links of this process have stored on Apache Kafka, for each share group and partition. Kafka keeps no
/// time with it, and other regions take the higher of two such offsets. So if it went back to the region that it came from, it would undo
/// a reset there, and the group would skip records. Thread-safe.
/// </summary>
internal sealed class StoredStartOffsets
{
    private readonly ConcurrentDictionary<(string Group, string Topic, int Partition), long> _highest = [];

    /// <summary>Call this before Kafka gets the offset.</summary>
    public void Note(GroupCommit stored) =>
        _highest.AddOrUpdate(KeyOf(stored), stored.Offset, (_, known) => Math.Max(known, stored.Offset));

    /// <summary>Whether a start offset that was read from Kafka may be one that a link has stored.</summary>
    public bool IsEcho(GroupCommit read) => read.CommittedMs < 0 && read.Offset <= _highest.GetValueOrDefault(KeyOf(read), -1);

    private static (string, string, int) KeyOf(GroupCommit commit) => (commit.Group, commit.Topic, commit.Partition);
}

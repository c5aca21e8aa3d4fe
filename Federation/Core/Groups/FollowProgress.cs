using Kernel.Machines;

namespace Federation.Core.Groups;

/// <summary>
/// How far this region has followed the committed offsets of another region. Decides what can be saved, so that after a restart no commit is missing and old
/// commits are not imported again: these would bring back groups that were deleted here. Not thread-safe: only the loop that follows the other region uses it.
/// </summary>
public sealed class FollowProgress
{
    // Some commits can never be imported completely. For example, a client may commit an offset that its topic does not have.
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(10);

    private readonly SortedDictionary<int, ReadPosition> _positions = [];
    private readonly HashSet<int> _unsavedPartitions = [];
    private readonly HashSet<string> _topics = new(StringComparer.Ordinal);
    private readonly HashSet<string> _unsavedTopics = new(StringComparer.Ordinal);
    private readonly HashSet<string> _shared = new(StringComparer.Ordinal);
    private IReadOnlyDictionary<string, long> _bundled = new Dictionary<string, long>();
    private FollowCheckpoint? _checkpoint;

    /// <summary>Starts without progress.</summary>
    public FollowProgress()
    {
    }

    /// <summary>Continues from saved progress.</summary>
    public FollowProgress(Guid logId, IEnumerable<KeyValuePair<int, ReadPosition>> positions, IEnumerable<string> topics)
    {
        LogId = logId;
        _topics.UnionWith(topics);
        foreach (var (partition, position) in positions)
        {
            _positions.Add(partition, position);
        }
    }

    /// <summary>The topic id of the other region's __consumer_offsets; zero if it is not known.</summary>
    public Guid LogId { get; private set; }

    /// <summary>How far each partition has been read.</summary>
    public IReadOnlyDictionary<int, ReadPosition> Positions => _positions;

    /// <summary>
    /// Whether commits were received that are not part of a checkpoint. New positions alone are not saved: saving writes to this region's __consumer_offsets, which
    /// gives a region that follows it new positions. Two regions that follow each other would never stop saving.
    /// </summary>
    public bool HasNewCommits { get; set; }

    /// <summary>Whether <see cref="FindCheckpoint"/> may return something.</summary>
    internal bool HasUnsaved => HasNewCommits || _unsavedTopics.Count > 0 || _checkpoint is not null;

    /// <summary>
    /// Returns false if the other region's __consumer_offsets was deleted and created again. Then all progress is discarded, and the caller must read that topic
    /// from the start.
    /// </summary>
    /// <param name="logId">The topic id that the other region reports; zero if it reports none.</param>
    public bool Continues(Guid logId)
    {
        if (logId == Guid.Empty || logId == LogId)
        {
            return true;
        }

        var isFirst = LogId == Guid.Empty;
        LogId = logId;
        if (!isFirst)
        {
            _positions.Clear();
            _unsavedPartitions.Clear();
            _topics.Clear();
            _unsavedTopics.Clear();
            _checkpoint = null;
        }

        return isFirst;
    }

    /// <summary>Whether the other region reads a partition from its start again, because it has lost commits that it had sent.</summary>
    internal bool GoesBack(int partition, ReadPosition position) => position.Offset < _positions.GetValueOrDefault(partition).Offset;

    /// <summary>
    /// After the other region has lost commits, drops those that wait for records. It may have lost these records too, and a group would
    /// skip the ones that get their offsets. The topics count as new, so the region sends the commits that it still has.
    /// </summary>
    internal void DropWaiting(PendingCommits pending)
    {
        var topics = pending.Take(int.MaxValue, static commit => commit.IsStored).SelectMany(static group => group)
            .Select(static commit => commit.Topic).ToHashSet();
        Forget(key => topics.Contains(key) || (topics.Count > 0 && OffsetRoutes.IsOfReader(key)));
    }

    /// <summary>All commits before this position were received.</summary>
    public void Advance(int partition, ReadPosition position)
    {
        if (!_positions.TryGetValue(partition, out var before) || before != position)
        {
            _positions[partition] = position;
            _unsavedPartitions.Add(partition);
        }
    }

    /// <summary>
    /// Returns the topics whose stored offsets must be copied first, in the given order. A topic that is missing from <paramref name="shared"/> is forgotten, so that
    /// it counts as new when both regions have it again. After a restart, the caller may not know all shared topics yet. So a topic is only forgotten if the previous
    /// call had it.
    /// </summary>
    /// <param name="shared">The topics that both regions have now.</param>
    public IReadOnlyList<string> FindNewTopics(IReadOnlyCollection<string> shared)
    {
        _shared.ExceptWith(shared);
        _topics.ExceptWith(_shared);
        _unsavedTopics.ExceptWith(_shared);
        _shared.Clear();
        _shared.UnionWith(shared);
        return [.. shared.Where(topic => !_topics.Contains(topic))];
    }

    /// <summary>Forgets topics that the regions are known not to share, also if a restart has hidden the change.</summary>
    internal void Forget(Predicate<string> isUnshared)
    {
        _topics.RemoveWhere(isUnshared);
        if (_unsavedTopics.RemoveWhere(isUnshared) > 0 && _checkpoint is not null)
        {
            _checkpoint = _checkpoint with { Topics = [.. _checkpoint.Topics.Where(_unsavedTopics.Contains)] };
        }
    }

    /// <summary>Forgets the topics whose bundle has changed or is gone. The offsets of its transactions were left out, and no commit log may have them any more.</summary>
    /// <param name="bundled">The topics of bundles, each with the time of its bundle's last change; and other topics with a number that changes when they lose their offsets.</param>
    public void NoteBundles(IReadOnlyDictionary<string, long> bundled)
    {
        var changed = _bundled.Except(bundled).Select(static topic => topic.Key).ToList();
        _topics.ExceptWith(changed);
        _unsavedTopics.ExceptWith(changed);
        _bundled = bundled;
    }

    /// <summary>The stored offsets for these topics were received.</summary>
    public void AddTopics(IReadOnlyCollection<string> topics)
    {
        _topics.UnionWith(topics);

        // A cluster stores one mark for each topic, so a restart copies the offsets of readers again.
        _unsavedTopics.UnionWith(topics.Where(static topic => !OffsetRoutes.IsOfReader(topic)));
    }

    /// <summary>
    /// Returns what is to be saved now; null if nothing is. A checkpoint waits until all commits before it are imported, because pending commits are lost in a
    /// restart. After saving, call <see cref="OnSaved"/>.
    /// </summary>
    public FollowCheckpoint? FindCheckpoint(PendingCommits pending, Instant now)
    {
        if (_checkpoint is null && LogId != Guid.Empty && _positions.Count > 0 && (HasNewCommits || _unsavedTopics.Count > 0))
        {
            _checkpoint = new(LogId, [.. _unsavedPartitions.Select(partition => KeyValuePair.Create(partition, _positions[partition]))], [.. _unsavedTopics], now);
            _unsavedPartitions.Clear();
            HasNewCommits = false;
        }

        return _checkpoint is { } next && !pending.IsAwaiting(next.TakenAt, Patience, now) ? next : null;
    }

    /// <summary>The checkpoint was saved.</summary>
    /// <param name="topics">The topics that were saved with it. The others are part of the next checkpoint.</param>
    public void OnSaved(IEnumerable<string> topics)
    {
        _unsavedTopics.ExceptWith(topics);
        _checkpoint = null;
    }
}

/// <summary>Progress that can be saved. Immutable.</summary>
/// <param name="LogId">The topic id of the other region's __consumer_offsets.</param>
/// <param name="Positions">The positions that changed since the last checkpoint, by partition.</param>
/// <param name="Topics">The topics whose stored offsets were copied and that are not saved yet.</param>
/// <param name="TakenAt">Commits that were received later are not part of it.</param>
public sealed record FollowCheckpoint(Guid LogId, IReadOnlyList<KeyValuePair<int, ReadPosition>> Positions, IReadOnlyList<string> Topics, Instant TakenAt);

namespace Broker.Core.Groups;

/// <summary>
/// The offsets that producers have committed in transactions that have not ended yet. As in Kafka, the order of the records decides which offset of a partition
/// counts, not the order of the markers. So a pending offset never replaces one whose record is later in the log, and compaction keeps the same offset.
/// </summary>
public sealed class PendingOffsets
{
    // Each list is in the order of the log, and has at most one entry for each producer.
    private readonly Dictionary<string, Dictionary<OffsetKey, List<Entry>>> _byGroup = new(StringComparer.Ordinal);
    private readonly Dictionary<long, HashSet<(string GroupId, OffsetKey Key)>> _byProducer = [];

    /// <summary>The groups with pending offsets.</summary>
    public IReadOnlyCollection<string> GroupIds => _byGroup.Keys;

    /// <summary>Whether the group has pending offsets.</summary>
    public bool Contains(string groupId) => _byGroup.ContainsKey(groupId);

    /// <summary>Whether the group has a pending offset in a partition.</summary>
    public bool Contains(string groupId, OffsetKey key) => Find(groupId, key) is not null;

    /// <summary>The partitions in which the group has pending offsets.</summary>
    public IEnumerable<OffsetKey> KeysOf(string groupId) => _byGroup.TryGetValue(groupId, out var group) ? group.Keys : [];

    /// <summary>The offsets of a partition that would count if their transactions committed, oldest first.</summary>
    public IEnumerable<GroupRecord.OffsetStored> Of(string groupId, OffsetKey key)
        => Find(groupId, key)?.Where(static entry => !entry.IsReplaced).Select(static entry => entry.Record) ?? [];

    /// <summary>The pending offsets of a producer's transaction, in all groups.</summary>
    public IEnumerable<GroupRecord.OffsetStored> OfProducer(long producerId)
        => _byProducer.GetValueOrDefault(producerId)?.Select(at => Find(at.GroupId, at.Key)!.First(entry => entry.ProducerId == producerId).Record) ?? [];

    /// <summary>The number of pending offsets that a producer would have after it has committed offsets in these partitions too.</summary>
    internal int CountWith(long producerId, string groupId, IEnumerable<OffsetKey> keys)
        => _byProducer.TryGetValue(producerId, out var present) ? present.Count + keys.Count(key => !present.Contains((groupId, key))) : keys.Count();

    internal void Add(long producerId, GroupRecord.OffsetStored record)
    {
        var key = new OffsetKey(record.Topic, record.Partition);
        var entries = GetOrAdd(GetOrAdd(_byGroup, record.GroupId), key);
        entries.RemoveAll(entry => entry.ProducerId == producerId);
        entries.Add(new Entry(producerId, record));
        GetOrAdd(_byProducer, producerId).Add((record.GroupId, key));
    }

    /// <summary>An offset was committed outside a transaction. The pending ones no longer count, but the partition is unstable until their transactions end.</summary>
    internal void Replace(string groupId, OffsetKey key) => Find(groupId, key)?.ForEach(static entry => entry.IsReplaced = true);

    /// <summary>A tombstone removes the pending offsets of its partition too.</summary>
    internal void Remove(string groupId, OffsetKey key)
    {
        if (Find(groupId, key) is not { } entries)
        {
            return;
        }

        foreach (var entry in entries)
        {
            var keys = _byProducer[entry.ProducerId];
            keys.Remove((groupId, key));
            if (keys.Count == 0)
            {
                _byProducer.Remove(entry.ProducerId);
            }
        }

        Drop(groupId, key);
    }

    /// <summary>Removes the offsets of a transaction. Returns those that count from now on.</summary>
    internal List<GroupRecord.OffsetStored> End(long producerId, bool isCommit)
    {
        var committed = new List<GroupRecord.OffsetStored>();
        _byProducer.Remove(producerId, out var keys);
        foreach (var (groupId, key) in keys ?? [])
        {
            var entries = Find(groupId, key)!;
            var at = entries.FindIndex(entry => entry.ProducerId == producerId);
            if (isCommit && !entries[at].IsReplaced)
            {
                committed.Add(entries[at].Record);
                for (var i = 0; i < at; i++)
                {
                    entries[i].IsReplaced = true;
                }
            }

            entries.RemoveAt(at);
            if (entries.Count == 0)
            {
                Drop(groupId, key);
            }
        }

        return committed;
    }

    private static TValue GetOrAdd<TKey, TValue>(Dictionary<TKey, TValue> map, TKey key)
        where TKey : notnull
        where TValue : new()
    {
        if (!map.TryGetValue(key, out var value))
        {
            map.Add(key, value = new());
        }

        return value;
    }

    private List<Entry>? Find(string groupId, OffsetKey key) => _byGroup.GetValueOrDefault(groupId)?.GetValueOrDefault(key);

    private void Drop(string groupId, OffsetKey key)
    {
        var group = _byGroup[groupId];
        group.Remove(key);
        if (group.Count == 0)
        {
            _byGroup.Remove(groupId);
        }
    }

    private sealed class Entry(long producerId, GroupRecord.OffsetStored record)
    {
        public long ProducerId => producerId;

        public GroupRecord.OffsetStored Record => record;

        /// <summary>A later record of the partition counts already.</summary>
        public bool IsReplaced { get; set; }
    }
}

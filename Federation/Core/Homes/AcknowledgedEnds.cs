namespace Federation.Core.Homes;

/// <summary>
/// A home has acknowledged a write that a gateway of another region had forwarded. So the home had all records of the partition before <see cref="End"/>.
/// </summary>
/// <param name="HomeSince">Which of the topic's homes it was: its <see cref="FederatedTopic.HomeSince"/>.</param>
/// <param name="End">The acknowledgement of a batch has only the offset of its first record, so this is the offset after that record.</param>
public readonly record struct AcknowledgedEnd(Guid TopicId, int Partition, long HomeSince, long End);

/// <summary>The last acknowledged end of each partition. Guarded by its owner.</summary>
public sealed class AcknowledgedEnds
{
    private readonly Dictionary<(Guid TopicId, int Partition), AcknowledgedEnd> _ends = [];

    /// <summary>One for each partition.</summary>
    public IReadOnlyCollection<AcknowledgedEnd> All => _ends.Values;

    /// <summary>Notes an end. That of a later home replaces that of an earlier one, even if it is lower: after a failover, the later home lacks records.</summary>
    public void Note(in AcknowledgedEnd end)
    {
        var partition = (end.TopicId, end.Partition);
        if (!_ends.TryGetValue(partition, out var known) || (end.HomeSince, end.End).CompareTo((known.HomeSince, known.End)) > 0)
        {
            _ends[partition] = end;
        }
    }

    /// <summary>Forgets the topics that do not have their home in another region any more.</summary>
    public void Keep(RemoteHomes homes)
    {
        var kept = _ends.Count == 0 ? [] : homes.All.Select(static topic => topic.HomeId).ToHashSet();
        foreach (var partition in _ends.Keys.Where(partition => !kept.Contains(partition.TopicId)).ToList())
        {
            _ends.Remove(partition);
        }
    }
}

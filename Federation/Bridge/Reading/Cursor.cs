namespace Federation.Bridge.Reading;

/// <summary>Where a reader is in one partition.</summary>
/// <param name="Offset">The next offset to read.</param>
/// <param name="Epoch">The leader epoch of the record before it; -1 if unknown. With it, a broker can tell whether it has the same records.</param>
/// <param name="End">The offset before which the reader stops; <see cref="long.MaxValue"/> if it does not.</param>
internal readonly record struct Position(int Partition, long Offset, int Epoch = -1, long End = long.MaxValue)
{
    public bool IsDone => Offset >= End;
}

/// <summary>Where a reader is in a topic. Topic ids, offsets and the leader epochs of records are equal in all regions, so it is valid in all of them. Not thread-safe.</summary>
/// <param name="takesNewPartitions">Whether partitions that are added to the topic are read too.</param>
/// <param name="positions">In the order in which the partitions are read next.</param>
internal sealed class Cursor(Guid topicId, bool takesNewPartitions, List<Position> positions)
{
    public Guid TopicId => topicId;

    public bool TakesNewPartitions => takesNewPartitions;

    public List<Position> Positions => positions;

    /// <summary>Whether all partitions are at the ends that the reader has asked for.</summary>
    public bool IsDone => positions.TrueForAll(static position => position.IsDone);

    public Cursor Copy() => new(topicId, takesNewPartitions, [.. positions]);

    public void Move(int partition, long offset, int epoch)
    {
        var at = positions.FindIndex(position => position.Partition == partition);
        positions[at] = positions[at] with { Offset = offset, Epoch = epoch };
    }

    /// <summary>Lets the other partitions go first, so that a busy one does not keep them waiting.</summary>
    public void PutLast(int partition)
    {
        var at = positions.FindIndex(position => position.Partition == partition);
        positions.Add(positions[at]);
        positions.RemoveAt(at);
    }
}

namespace Federation.Bridge.Reading;

/// <summary>What a region's partition says about a position that it cannot serve.</summary>
/// <param name="Start">The partition's first offset.</param>
/// <param name="End">The offset after its last committed record.</param>
/// <param name="LeaderEpoch">Its present leader epoch.</param>
/// <param name="MayCatchUp">Whether it gets records from another region.</param>
/// <param name="Diverging">Where the position's epoch, or the last one before it, ends in this partition; null if the broker has not said so.</param>
internal readonly record struct PartitionFacts(long Start, long End, int LeaderEpoch, bool MayCatchUp, (int Epoch, long EndOffset)? Diverging);

/// <summary>
/// Decides what a position means that a partition cannot serve. A mirror that is behind looks like a log that has lost its end. So a mirror reports a truncation only when it has
/// other records in place of those that were read: until then, the reader misses nothing by waiting. Pure.
/// </summary>
internal static class PositionCheck
{
    /// <summary>The position at which the reader can continue, and the problem that it has to know of first. The same position without a problem means: try again later.</summary>
    public static (Position Next, Problem? Problem) Judge(Position at, PartitionFacts facts)
    {
        if (at.Offset < facts.Start)
        {
            var why = $"offsets {at.Offset} to {facts.Start - 1} of partition {at.Partition} were deleted before they were read";
            return (at with { Offset = facts.Start, Epoch = -1 }, ProblemKind.RecordsDeleted.Because(why));
        }

        if (facts.Diverging is var (epoch, end))
        {
            // An epoch without records is known only where it was the leader's.
            return end == at.Offset ? (at with { Epoch = epoch }, null)
                : facts.MayCatchUp && end >= facts.End ? (at, null)
                : Truncated(at, Math.Max(facts.Start, Math.Min(end, at.Offset)));
        }

        if (facts.MayCatchUp)
        {
            return (at, null);
        }

        // This region takes itself for the home, and has not learned of a failover.
        return at.Epoch > facts.LeaderEpoch ? (at, ProblemKind.Unavailable.Because($"the cursor is from a newer leader of partition {at.Partition} than this region knows"))
            : at.Offset > facts.End ? Truncated(at, facts.End)
            : (at, null);
    }

    private static (Position, Problem?) Truncated(Position at, long offset) => (
        at with { Offset = offset, Epoch = -1 },
        ProblemKind.Truncated.Because(
            $"partition {at.Partition} was truncated, for example in a failover: the cursor is at offset {at.Offset}, but from offset {offset} on, the partition has other records than were read"));
}

namespace Federation.Core.Consumers;

/// <summary>What a reset sets a group's offsets to.</summary>
public enum ResetKind
{
    Earliest,
    Latest,
    Offset,
    Time,
    Shift,
}

/// <summary>Decides a group's new offset in a partition. Immutable.</summary>
/// <param name="Value">The offset, the time in milliseconds since the Unix epoch, or the number of offsets to add.</param>
public sealed record OffsetReset(ResetKind Kind, long Value = 0)
{
    /// <summary>The new offset, which is always within the log, and a remark if it is not the one that was asked for. Null if there is no offset to shift.</summary>
    /// <param name="committed">Null if the group has none.</param>
    /// <param name="atTime">The first offset with the time or a later one; -1 if there is none.</param>
    public (long Offset, string? Remark)? In(LogSample log, long? committed, long atTime)
    {
        Int128? wanted = Kind switch
        {
            ResetKind.Earliest => log.Start,
            ResetKind.Latest => log.End,
            ResetKind.Offset => Value,
            ResetKind.Time => atTime < 0 ? log.End : atTime,
            _ => (Int128?)committed + Value,
        };
        return wanted is not { } offset ? null
            : offset < log.Start ? (log.Start, $"the log starts at {log.Start}")
            : offset > log.End ? (log.End, $"the log ends at {log.End}")
            : ((long)offset, Kind == ResetKind.Time && atTime < 0 ? "no record has this time or a later one" : null);
    }
}

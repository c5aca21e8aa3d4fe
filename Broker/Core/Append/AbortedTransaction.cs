namespace Broker.Core.Append;

/// <summary>A transaction whose records a consumer with isolation.level=read_committed must skip.</summary>
/// <param name="FirstOffset">The offset of its first record in the partition.</param>
/// <param name="MarkerOffset">The offset of the marker that aborted it.</param>
public readonly record struct AbortedTransaction(long ProducerId, long FirstOffset, long MarkerOffset)
{
    /// <summary>Whether a reader of the offsets from <paramref name="fromOffset"/> up to, but not including, <paramref name="toOffset"/> must know of it.</summary>
    public bool Overlaps(long fromOffset, long toOffset) => MarkerOffset >= fromOffset && FirstOffset < toOffset;
}

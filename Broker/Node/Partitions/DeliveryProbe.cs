using System.Diagnostics;

namespace Broker.Node.Partitions;

/// <summary>
/// Times some batches of a partition, from their append until a consumer that has waited for them gets them. It uses only this broker's clock, because producers may write
/// any timestamp. Times are those of <see cref="Stopwatch"/>. Thread-safe.
/// </summary>
internal sealed class DeliveryProbe
{
    private static readonly long Interval = Stopwatch.Frequency / 10;

    private volatile Timed? _timed;

    /// <summary>Whether the next batch should be timed. A batch that is not committed yet is not replaced, or the slow ones would never count.</summary>
    public bool IsDue(long highWatermark, long now) => _timed is not { } last || (last.Offset < highWatermark && now - last.At >= Interval);

    /// <param name="highWatermark">Before the append.</param>
    /// <param name="at">Before the append.</param>
    public void Note(long offset, long highWatermark, long at) => _timed = new(offset, highWatermark, at);

    /// <summary>The age of the timed batch, if it is in the answer for a consumer that had read everything before it was appended; otherwise null.</summary>
    /// <param name="end">The end of the records that the consumer may read.</param>
    public TimeSpan? AgeIn(long fetchOffset, long end, long now) =>
        _timed is { } timed && fetchOffset >= timed.HighWatermark && fetchOffset <= timed.Offset && timed.Offset < end ? Stopwatch.GetElapsedTime(timed.At, now) : null;

    private sealed record Timed(long Offset, long HighWatermark, long At);
}

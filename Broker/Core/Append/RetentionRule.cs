using Broker.Core.Metadata;

namespace Broker.Core.Append;

/// <summary>
/// Decides which of a log's oldest segments are deleted. Ask for each segment, the oldest first, until one stays.
/// </summary>
/// <param name="onlyBelowStart">Whether something else raises the log start: a mirror's home, or the retention over both tiers of a tiered log.</param>
/// <param name="logBytes">The size of all segments.</param>
/// <param name="nowMs">The time by which records expire.</param>
public struct RetentionRule(LogSettings settings, bool onlyBelowStart, long highWatermark, long logStart, long logBytes, long nowMs)
{
    private long _excessBytes = settings.IsDeleted && !onlyBelowStart && settings.RetentionBytes is { } retained ? logBytes - retained : 0;

    /// <summary>Whether the next segment is deleted.</summary>
    /// <param name="endOffset">The offset after its last record.</param>
    /// <param name="newestMs">Finds the time of its newest record. That may read the disk, so it is called only if the answer depends on it.</param>
    public bool Deletes<TSegment>(long endOffset, int sizeBytes, bool isActive, TSegment segment, Func<TSegment, long> newestMs)
    {
        if (endOffset > highWatermark || sizeBytes == 0)
        {
            return false;
        }

        // As in Apache Kafka, retention.bytes=0 also empties the active segment.
        var deletes = (!isActive && endOffset <= logStart) || _excessBytes >= sizeBytes
            || (settings.IsDeleted && !onlyBelowStart && settings.RetentionAge is { } age && nowMs - newestMs(segment) > age.TotalMilliseconds);
        _excessBytes -= deletes ? sizeBytes : 0;
        return deletes;
    }
}

using Broker.Core.Metadata;

namespace Broker.Core.Cleaning;

/// <summary>What the cleaner must know about a closed segment. Times are ms since the epoch.</summary>
/// <param name="FirstMs">The timestamp of its first batch.</param>
/// <param name="NewestMs">Its largest timestamp.</param>
public readonly record struct SegmentFacts(long BaseOffset, long NextOffset, int SizeBytes, long FirstMs, long NewestMs);

/// <summary>Which segments of a compacted log may be cleaned now, and whether that is worth it.</summary>
/// <param name="SegmentCount">How many of the oldest segments may be cleaned.</param>
/// <param name="End">The offset after them.</param>
/// <param name="DirtyBytes">The size of those that were not cleaned yet.</param>
/// <param name="DirtyRatio">Their share of the bytes that may be cleaned.</param>
/// <param name="Delay">How long max.compaction.lag.ms has been exceeded.</param>
/// <param name="IsDue">Whether to clean them.</param>
public sealed record CleaningPlan(int SegmentCount, long End, long DirtyBytes, double DirtyRatio, TimeSpan Delay, bool IsDue)
{
    /// <summary>Decides about one log.</summary>
    /// <param name="segments">The closed segments, oldest first. Only the times of dirty segments are used, and only if a compaction lag is set.</param>
    /// <param name="limit">Records from this offset on must stay as they are, and must not replace older ones.</param>
    /// <param name="examinedTo">The <see cref="End"/> of the last pass that had room for all keys. If it stopped earlier, it waits for the end of a transaction.</param>
    /// <param name="mayExpire">Whether tombstones and markers may be removed now.</param>
    public static CleaningPlan Of(
        IReadOnlyList<SegmentFacts> segments, LogSettings settings, CleanerCheckpoint checkpoint, long limit, long examinedTo, bool mayExpire, long nowMs)
    {
        var (count, end, cleanBytes, dirtyBytes, delayMs) = (0, 0L, 0L, 0L, 0.0);
        foreach (var segment in segments)
        {
            var isDirty = segment.NextOffset > checkpoint.FirstDirtyOffset;
            var isTooNew = settings.MinCompactionLag > TimeSpan.Zero && nowMs - (double)segment.NewestMs < settings.MinCompactionLag.TotalMilliseconds;
            if (segment.NextOffset > limit || (isDirty && isTooNew))
            {
                break;
            }

            (count, end) = (count + 1, segment.NextOffset);
            cleanBytes += isDirty ? 0 : segment.SizeBytes;
            dirtyBytes += isDirty ? segment.SizeBytes : 0;
            delayMs = isDirty ? Math.Max(delayMs, OverdueMs(segment.FirstMs, settings, nowMs)) : delayMs;
        }

        var ratio = dirtyBytes == 0 ? 0 : (double)dirtyBytes / (cleanBytes + dirtyBytes);
        var isDirtyEnough = dirtyBytes > 0 && end > examinedTo && (ratio >= settings.MinCleanableDirtyRatio || delayMs > 0);

        // Unlike Kafka, this does not wait for new records before it removes expired tombstones.
        var hasExpired = mayExpire && nowMs >= checkpoint.NextExpiryMs;
        var isDue = count > 0 && end >= checkpoint.FirstDirtyOffset && (isDirtyEnough || hasExpired);
        return new(count, end, dirtyBytes, ratio, TimeSpan.FromMilliseconds(Math.Min(delayMs, nowMs)), isDue);
    }

    /// <summary>Whether the active segment must be closed, because max.compaction.lag.ms has passed since its first batch.</summary>
    public static bool MustRoll(long firstMs, LogSettings settings, long nowMs) => OverdueMs(firstMs, settings, nowMs) > 0;

    /// <summary>Whether the records of the next segment go into the same new segment as those before.</summary>
    /// <param name="first">The first segment that the new one replaces.</param>
    /// <param name="writtenBytes">The size of the new segment so far.</param>
    public static bool MayJoin(in SegmentFacts first, long writtenBytes, in SegmentFacts next, LogSettings settings)
    {
        // Retention deletes a segment when its newest record has expired. If newer records were always added, that would never happen.
        var delaysRetention = settings is { IsDeleted: true, RetentionAge: { } age } && next.NewestMs - (double)first.FirstMs > age.TotalMilliseconds / 2;
        return writtenBytes + next.SizeBytes <= settings.SegmentBytes && next.NextOffset - 1 - first.BaseOffset <= int.MaxValue && !delaysRetention;
    }

    private static double OverdueMs(long firstMs, LogSettings settings, long nowMs) =>
        settings.MaxCompactionLag is { } lag ? Math.Max(0, nowMs - (double)firstMs - lag.TotalMilliseconds) : 0;
}

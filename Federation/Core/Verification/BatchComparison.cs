namespace Federation.Core.Verification;

/// <summary>Finds the first difference between the batches that a home and a mirror have in one range of offsets.</summary>
internal static class BatchComparison
{
    /// <summary>Returns the first difference in [from, to), and the number of batches before it that compaction has removed or rewritten in one of the logs.</summary>
    /// <param name="isCompacted">Either log may lack batches, or records of a batch.</param>
    public static (LogDifference? Difference, int Skipped) Of(IReadOnlyList<BatchDigest> home, IReadOnlyList<BatchDigest> mirror, long from, long to, bool isCompacted)
    {
        var (ours, theirs) = (new Queue<BatchDigest>(home.Where(batch => batch.BaseOffset < to)), new Queue<BatchDigest>(mirror.Where(batch => batch.BaseOffset < to)));
        var skipped = 0;
        while (ours.Count + theirs.Count > 0)
        {
            // Take the earlier batch, or both if they overlap.
            var isHomeFirst = theirs.Count == 0 || (ours.Count > 0 && ours.Peek().NextOffset <= theirs.Peek().BaseOffset);
            var isMirrorFirst = ours.Count == 0 || (theirs.Count > 0 && theirs.Peek().NextOffset <= ours.Peek().BaseOffset);
            BatchDigest? a = isMirrorFirst ? null : ours.Dequeue();
            BatchDigest? b = isHomeFirst ? null : theirs.Dequeue();
            if (KindOf(a, b) is not { } kind)
            {
                continue;
            }

            if (!isCompacted || !MayBeCompaction(a, b))
            {
                return (new(kind, Math.Max(from, Math.Min(a?.BaseOffset ?? long.MaxValue, b?.BaseOffset ?? long.MaxValue))), skipped);
            }

            skipped++;
        }

        return (null, skipped);
    }

    /// <summary>The first batch of either log that is damaged; null if there is none.</summary>
    public static LogDifference? FindDamaged(IReadOnlyList<BatchDigest> home, IReadOnlyList<BatchDigest> mirror) =>
        home is [.., { IsDamaged: true } ours] ? new(DifferenceKind.DamagedInHome, ours.BaseOffset)
        : mirror is [.., { IsDamaged: true } theirs] ? new(DifferenceKind.DamagedInMirror, theirs.BaseOffset)
        : null;

    private static DifferenceKind? KindOf(BatchDigest? home, BatchDigest? mirror) =>
        home is { IsDamaged: true } ? DifferenceKind.DamagedInHome
        : mirror is { IsDamaged: true } ? DifferenceKind.DamagedInMirror
        : home is null ? DifferenceKind.MissingInHome
        : mirror is null ? DifferenceKind.MissingInMirror
        : home.Value.Matches(mirror.Value, isCompacted: false) ? null
        : DifferenceKind.OtherRecords;

    private static bool MayBeCompaction(BatchDigest? home, BatchDigest? mirror) =>
        home is not { IsDamaged: true } && mirror is not { IsDamaged: true }
        && (home is not { } a || mirror is not { } b || a.Matches(b, isCompacted: true));
}

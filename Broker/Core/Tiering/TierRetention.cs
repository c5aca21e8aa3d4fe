using Broker.Core.Append;

namespace Broker.Core.Tiering;

/// <summary>The two retentions of a tiered log: how long records stay on the disk, and how long they stay at all.</summary>
internal static class TierRetention
{
    /// <summary>How many of the oldest local segments local.retention.ms and local.retention.bytes let go, whether they are uploaded or not.</summary>
    public static int ExpiredLocally(ReplicaView log)
    {
        var local = log.Settings with { IsDeleted = true, RetentionAge = log.Settings.Remote!.LocalAge, RetentionBytes = log.Settings.Remote.LocalBytes };
        var rule = new RetentionRule(local, onlyBelowStart: false, log.HighWatermark, log.Start, log.Segments.Sum(static segment => (long)segment.SizeBytes), log.ExpiryMs);
        var count = 0;
        while (count < log.Segments.Length && log.Segments[count] is var segment
            && rule.Deletes(segment.EndOffset, segment.SizeBytes, isActive: count == log.Segments.Length - 1, count, log.NewestMs))
        {
            count++;
        }

        return count;
    }

    /// <summary>
    /// The log start that retention.ms and retention.bytes ask for. A record that both tiers have counts once. Records that are not uploaded stay, unless uploads are
    /// disabled.
    /// </summary>
    /// <param name="manifest">Agrees with the log.</param>
    public static long StartOf(RemoteManifest manifest, ReplicaView log)
    {
        // Of these segments, only an unknown part counts. With too low a size, no record is deleted too early.
        static int RemoteBytes(RemoteSegment segment) => segment.IsCut ? 1 : Math.Max(1, segment.SizeBytes);
        int LocalBytes(LocalSegment segment) => segment.EndOffset <= manifest.EndOffset ? 0 : segment.BaseOffset < manifest.EndOffset ? 1 : segment.SizeBytes;

        var logBytes = manifest.Segments.Sum(static segment => (long)RemoteBytes(segment)) + log.Segments.Sum(segment => (long)LocalBytes(segment));
        var onlyBelowStart = !log.Owner.IsHome || log.IsUnchecked;
        var rule = new RetentionRule(log.Settings, onlyBelowStart, log.HighWatermark, log.Start, logBytes, log.ExpiryMs);
        var start = log.Start;
        foreach (var segment in manifest.Segments)
        {
            if (!rule.Deletes(segment.EndOffset, RemoteBytes(segment), isActive: false, segment, static segment => segment.NewestMs))
            {
                return start;
            }

            start = Math.Max(start, segment.EndOffset);
        }

        for (var i = 0; i < log.Segments.Length - 1 && !log.Settings.Remote!.Uploads; i++)
        {
            var segment = log.Segments[i];
            if (segment.EndOffset > manifest.EndOffset && !rule.Deletes(segment.EndOffset, LocalBytes(segment), isActive: false, i, log.NewestMs))
            {
                break;
            }

            start = Math.Max(start, segment.EndOffset);
        }

        return start;
    }
}

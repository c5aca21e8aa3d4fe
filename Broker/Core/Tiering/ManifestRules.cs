using Kernel.Machines;

namespace Broker.Core.Tiering;

/// <summary>What a leader does about a manifest that says something else than its log.</summary>
internal static class ManifestRules
{
    /// <summary>Why a leader does nothing without a manifest, in words for operators.</summary>
    public const string Lost = "its manifest or a page of it is damaged or missing. Nothing is uploaded or deleted until you put it back";

    /// <summary>How long the objects of an <see cref="AbandonedSegment"/> stay.</summary>
    public static readonly TimeSpan AbandonedFor = TimeSpan.FromDays(7);

    /// <summary>
    /// Whether the log continues after the manifest's records, because the disk has come back empty or old. Records that a failover has removed must not return in this way.
    /// So a home does it only if it has no log at all, or wrote the manifest as the same home; a mirror only in a restore, and not after a truncation.
    /// </summary>
    public static bool Adopts(RemoteManifest manifest, Agreement agreement, ReplicaView log)
    {
        if (agreement.Kind != AgreementKind.Ahead)
        {
            return false;
        }

        if (!log.Owner.IsHome)
        {
            return log.IsRestored && log.Truncations == 0;
        }

        // A home that has accepted records since must keep them, also if it restarts before it has written the manifest.
        var storedEpoch = Math.Max(manifest.Owner.Term.LeaderEpoch, manifest.EpochAt(manifest.EndOffset));
        var hasNewerRecords = !log.IsUnchanged || log.EpochAt(log.End - 1) > storedEpoch;
        return !hasNewerRecords && (log.IsNew || IsSameHome(manifest, log));
    }

    /// <summary>Why the leader must leave the manifest as it is, in words for operators; null if it need not.</summary>
    public static string? WhyStuck(RemoteManifest manifest, Agreement agreement, ReplicaView log) =>
        manifest.Owner.Term.FencingEpoch > log.Owner.Term.FencingEpoch
            ? $"its manifest was written with fencing epoch {manifest.Owner.Term.FencingEpoch}, and this cluster has {log.Owner.Term.FencingEpoch}. Nothing is uploaded or deleted. "
                + "If the disks are from before a restore, put the later ones back, or empty them and restore again"
        : agreement.Kind == AgreementKind.LacksHistory && StartOf(manifest, agreement, log) <= log.Start && !HasHistory(log.Kept, log)
            ? $"its manifest lacks the offsets {log.Start} to {log.LocalStart - 1}, and this broker has no copy of it. Let another replica lead, or delete the records before {log.LocalStart}"
        : null;

    /// <summary>The log start that an earlier leader has written into the manifest. This replica may not have heard of it.</summary>
    public static long StartOf(RemoteManifest manifest, Agreement agreement, ReplicaView log)
    {
        var start = manifest.StartOffset;
        if (log.HasHistory)
        {
            return start >= log.LocalStart || Agreement.Reaches(manifest, log) ? Math.Min(start, log.LocalStart) : 0;
        }

        // After a truncation below the log start, the log has new records before the manifest's start.
        var isSameLog = !manifest.Segments.IsEmpty || (manifest.EpochAt(start - 1) is >= 0 and var epoch && epoch == log.EpochAt(start - 1));
        return agreement.Kind == AgreementKind.Agrees && isSameLog ? start : 0;
    }

    /// <summary>The manifest that agrees with the log. It is the same object if nothing has to change, and null if the leader must wait.</summary>
    /// <param name="wasTruncated">Whether a truncation has removed the manifest's last record from this replica.</param>
    public static RemoteManifest? Reconcile(RemoteManifest manifest, Agreement agreement, ReplicaView log, bool wasTruncated, Now now)
    {
        // A mirror gets the records again through its link. Until then, the store may have their only copy. And a new leader raises its start when it knows what is committed.
        if ((agreement.Kind == AgreementKind.Ahead && !log.Owner.IsHome && !wasTruncated) || StartOf(manifest, agreement, log) > log.Start)
        {
            return null;
        }

        // Only a truncation shows that records were removed on purpose. Otherwise the store may have their last copy.
        var next = agreement.Kind switch
        {
            AgreementKind.Agrees => manifest,
            AgreementKind.LacksHistory => Abandon(manifest, log.Kept! with { Abandoned = manifest.Abandoned }, now),
            _ when IsSameHome(manifest, log) => Abandon(manifest, manifest.Before(agreement.VerifiedEnd), now),
            _ when wasTruncated => manifest.Before(agreement.ForkOffset),
            _ => Abandon(manifest, manifest.Before(agreement.ForkOffset), now),
        };
        next = next.From(log.Start);
        return next.Abandoned.Any(segment => segment.UntilMs <= now.WallMs) ? next with { Abandoned = next.Abandoned.RemoveAll(segment => segment.UntilMs <= now.WallMs) } : next;
    }

    /// <summary>Returns <paramref name="next"/>, in which the segments that only <paramref name="manifest"/> has are abandoned.</summary>
    public static RemoteManifest Abandon(RemoteManifest manifest, RemoteManifest next, Now now)
    {
        var untilMs = now.WallMs + (long)AbandonedFor.TotalMilliseconds;
        var all = next.Abandoned.Concat(manifest.Segments.Select(segment => new AbandonedSegment(segment.Name, untilMs)));
        return next with { Abandoned = [.. all.Where(segment => next.Find(segment.Name) is null)] };
    }

    private static bool IsSameHome(RemoteManifest manifest, ReplicaView log) =>
        manifest.Owner.IsHome && log.Owner.IsHome && manifest.Owner.Term.FencingEpoch == log.Owner.Term.FencingEpoch;

    private static bool HasHistory(RemoteManifest? kept, ReplicaView log) => kept is not null && kept.StartOffset <= log.Start && Agreement.Reaches(kept, log);
}

using Kernel.Machines;

namespace Broker.Core.Tiering;

/// <summary>
/// Decides about a mirror whose disk is from before a truncation. Its history then has records whose objects a later leader has deleted.
/// They can neither be compared with the home's nor become a fork, so the mirror repeats the truncation. Owned by a
/// <see cref="TierMachine"/>.
/// </summary>
/// <param name="interval">The time between two attempts.</param>
internal sealed class ReplacedHistory(TimeSpan interval)
{
    // What the last listing has shown, and the revision of the manifest for which it was made.
    private (ulong Revision, bool LacksObjects)? _listed;
    private Instant _truncateAt;

    /// <summary>The offset from which a later leader has replaced the replica's history; null if the manifest does not show that.</summary>
    public static long? OffsetOf(RemoteManifest manifest, ReplicaView log)
    {
        if (log is not { HasHistory: true, Owner.IsHome: false, Kept.Owner.Term: var kept } || !manifest.Owner.Term.IsAfter(kept)
            || Agreement.Reaches(manifest, log))
        {
            return null;
        }

        // Without a failover in between, a shorter manifest may only have been written again from an older copy.
        var (from, to) = (Math.Max(log.Start, manifest.StartOffset), Math.Min(manifest.EndOffset, log.LocalStart));
        var hasFailedOver = manifest.Owner.Term.FencingEpoch > kept.FencingEpoch;
        return Agreement.FirstOtherEpoch(manifest, log, from, to) ?? (hasFailedOver && to < log.LocalStart ? to : null);
    }

    /// <param name="objects">How many objects each segment has in the store.</param>
    public void Listed(RemoteManifest manifest, ReplicaView log, Dictionary<SegmentName, int> objects) => _listed = (
        manifest.Revision,
        OffsetOf(manifest, log) is { } offset
            && log.Kept!.Segments.Any(segment => segment.EndOffset > offset && objects.GetValueOrDefault(segment.Name) < 2));

    /// <summary>Returns false if the leader may put its own copy of the manifest back, because the store still has the objects.</summary>
    /// <param name="action">What to do instead; null if the leader must wait.</param>
    public bool Decide(RemoteManifest manifest, ReplicaView log, Now now, out TierAction? action)
    {
        action = null;
        if (OffsetOf(manifest, log) is not { } offset || _listed == (manifest.Revision, false))
        {
            return false;
        }

        if (_listed?.Revision != manifest.Revision)
        {
            action = new TierAction.List();
        }
        else if (now.Monotonic >= _truncateAt)
        {
            (action, _truncateAt) = (new TierAction.Truncate(offset), now.Monotonic + interval);
        }

        return true;
    }
}

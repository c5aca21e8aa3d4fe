namespace Broker.Core.Tiering;

/// <summary>How a manifest relates to a replica's log.</summary>
public enum AgreementKind
{
    /// <summary>The log has all records of the manifest.</summary>
    Agrees,

    /// <summary>The manifest continues after the log's end.</summary>
    Ahead,

    /// <summary>The two have different records at some offsets.</summary>
    Differs,

    /// <summary>The manifest lacks some of the replica's history.</summary>
    LacksHistory,
}

/// <summary>
/// The comparison of a manifest with a replica's log. Two logs that have the same batch in the same leader epoch at an offset are equal up to there. The epoch alone is
/// not enough, because a single broker with an old disk uses an epoch twice.
/// </summary>
/// <param name="VerifiedEnd">The store has the log's records up to this offset.</param>
/// <param name="ForkOffset">The first offset at which the leader epochs differ or the log ends; at least <paramref name="VerifiedEnd"/>.</param>
internal readonly record struct Agreement(AgreementKind Kind, long VerifiedEnd, long ForkOffset)
{
    /// <summary>Compares them. Usually reads one batch header.</summary>
    public static Agreement Of(RemoteManifest manifest, ReplicaView log)
    {
        if (log.HasHistory && (manifest.StartOffset > log.Start || !Reaches(manifest, log)))
        {
            return new(AgreementKind.LacksHistory, -1, -1);
        }

        var floor = Math.Max(log.Start, log.LocalStart);
        var beyond = manifest.IndexOf(log.End);
        var first = beyond;

        // A mirror that is filled again from Apache Kafka may give older records other epochs, although it ends alike.
        var other = FirstOtherEpoch(manifest, log, Math.Max(floor, manifest.StartOffset), Math.Min(manifest.EndOffset, log.End));
        while (first > 0 && manifest.Segments[first - 1] is var before && before.EndOffset > floor
            && (before.EndOffset > other || !EndsAlike(manifest, before, log)))
        {
            first--;
        }

        if (first == manifest.Segments.Length)
        {
            return new(manifest.EndOffset > log.End ? AgreementKind.Ahead : AgreementKind.Agrees, manifest.EndOffset, manifest.EndOffset);
        }

        var (from, to) = (Math.Max(manifest.Segments[first].BaseOffset, floor), Math.Min(manifest.Segments[first].EndOffset, log.End));
        var fork = FirstOtherEpoch(manifest, log, from, to);
        return fork is null && first == beyond ? new(AgreementKind.Ahead, from, Math.Max(from, to)) : new(AgreementKind.Differs, from, fork ?? from);
    }

    /// <summary>Whether a manifest has the last record of a replica's history.</summary>
    public static bool Reaches(RemoteManifest manifest, ReplicaView log)
    {
        var (epoch, own) = (manifest.EpochAt(log.LocalStart - 1), log.EpochAt(log.LocalStart - 1));

        // After a start from a disk that was too full for the last manifest, the replica may lack the newest epochs of its history.
        var mayLackIt = !(log.Kept?.EndOffset >= log.LocalStart) && epoch > own && (log.End == log.LocalStart || epoch <= log.EpochAt(log.LocalStart));
        return manifest.EndOffset >= log.LocalStart && (epoch == own || mayLackIt);
    }

    /// <summary>The first offset of a range at which the two have different leader epochs; null if there is none.</summary>
    internal static long? FirstOtherEpoch(RemoteManifest manifest, ReplicaView log, long from, long to) =>
        manifest.Epochs.Concat(log.Epochs).Select(static entry => entry.StartOffset).Append(from)
            .Where(offset => offset >= from && offset < to && manifest.EpochAt(offset) != log.EpochAt(offset)).Cast<long?>().Min();

    private static bool EndsAlike(RemoteManifest manifest, RemoteSegment segment, ReplicaView log) =>
        manifest.EpochAt(segment.EndOffset - 1) == log.EpochAt(segment.EndOffset - 1)
        && (segment.LastBatchCrc is not { } crc || log.FingerprintBefore(segment.EndOffset) is not { } own || crc == own);
}

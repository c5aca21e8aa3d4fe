using System.Collections.Immutable;
using System.Globalization;
using Federation.Core.RegionControl;
using Kernel.Ids;

namespace Federation.Core.Recovery;

/// <summary>
/// A record that a region has appended to a topic of one of its clusters, and that the control ledger remembers. A cluster that lacks it
/// has returned with old or empty disks. The topic is a log, so a late append never replaces a newer stamp.
/// </summary>
/// <param name="Run">New in each process. A cluster with old disks uses its offsets again.</param>
/// <param name="Offset">The counter.</param>
/// <param name="AtMs">Milliseconds since the Unix epoch. It does not decide whether a cluster was rolled back.</param>
public sealed record ClusterStamp(Guid Run, long Offset, long AtMs)
{
    /// <summary>The topic of the stamps, with one partition.</summary>
    public const string Topic = "__federation_stamps";
}

/// <summary>What the control ledger remembers of a cluster's stamps.</summary>
/// <param name="Stamps">The last one, and those of lost copies of the ledger that have not been checked yet.</param>
/// <param name="Unlisted">
/// A rollback for which the topics that clients have created have no reports yet, or Apache Kafka's groups still have their members.
/// </param>
public sealed record RememberedStamps(ImmutableArray<ClusterStamp> Stamps, Rollback? Unlisted)
{
    public static readonly RememberedStamps None = new([], null);

    /// <summary>
    /// The time of the stamp that has shown the last rollback; 0 for none. The old disks have nothing from after it, and coordinators of
    /// groups write nothing before it.
    /// </summary>
    public long ReturnedMs { get; init; }

    /// <summary>The cluster is Apache Kafka, which serves clients before any check. So gateways make them wait.</summary>
    public bool IsOnKafka { get; init; }
}

/// <summary>A cluster has lost its records from some time on. Both times are in milliseconds since the Unix epoch.</summary>
/// <param name="KeptMs">Its last stamp from before; null if it has none.</param>
/// <param name="LostMs">The stamp that it lacks.</param>
public sealed record Rollback(long? KeptMs, long LostMs)
{
    internal string Describe() => KeptMs is { } kept
        ? $"its disks are from {TimeOf(kept)}, but it ran until at least {TimeOf(LostMs)}"
        : $"its disks are empty or old, but it ran until at least {TimeOf(LostMs)}";

    private static string TimeOf(long ms) =>
        DateTimeOffset.FromUnixTimeMilliseconds(ms).ToString("yyyy-MM-dd HH:mm:ss 'UTC'", CultureInfo.InvariantCulture);
}

/// <summary>The open loss report of a topic that is not federated.</summary>
public sealed record LocalLoss(string Topic, RegionId Region, Rollback Rollback);

/// <summary>What a cluster has at an offset of its stamps.</summary>
/// <param name="Stamp">Null for nothing. Just after an election, a leader may not show its last records yet.</param>
/// <param name="LogStart">Retention has deleted the stamps before this offset.</param>
internal sealed record StoredStamp(ClusterStamp? Stamp, long LogStart)
{
    public bool Confirms(ClusterStamp remembered) => remembered == Stamp || remembered.Offset < LogStart;
}

/// <summary>The calls of <see cref="StampCheck"/> to the region's own cluster.</summary>
internal static class StampCall
{
    /// <summary>Appends a stamp, and waits until it is committed. Creates the topic if it is missing.</summary>
    public sealed record Append : RegionCall.Of<ClusterStamp>;

    public sealed record Read(long Offset) : RegionCall.Of<StoredStamp>;

    /// <summary>The qualified names of the topics without a mirror that the cluster has, or is known to have had since a time.</summary>
    public sealed record ListTopics(long? SinceMs) : RegionCall.Of<IReadOnlyList<string>>;
}

/// <summary>A bug that the rules for stamps have. Only tests set it.</summary>
internal enum StampBug
{
    None,
    OnlyOffsetsCompared,
    LateNoteAccepted,
}

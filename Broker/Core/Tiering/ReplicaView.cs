using System.Collections.Immutable;
using Broker.Core.Metadata;
using Broker.Core.Replication;

namespace Broker.Core.Tiering;

/// <summary>A segment on the broker's disk.</summary>
/// <param name="CreatedMs">When it was begun, ms since the epoch.</param>
public readonly record struct LocalSegment(long BaseOffset, long EndOffset, int SizeBytes, long CreatedMs)
{
    /// <summary>Its bytes from an offset on. Within the segment, this assumes that all records have the same size.</summary>
    public int BytesFrom(long offset) => offset <= BaseOffset ? SizeBytes : offset >= EndOffset ? 0 : (int)(SizeBytes * ((double)(EndOffset - offset) / (EndOffset - BaseOffset)));
}

/// <summary>A replica of a tiered partition at one moment. Its records from <see cref="Start"/> to <see cref="LocalStart"/> are only in the store: its history.</summary>
public sealed record ReplicaView
{
    /// <summary>The topic's settings, which have <see cref="LogSettings.Remote"/>.</summary>
    public required LogSettings Settings { get; init; }

    /// <summary>What the manifest must say of the topic.</summary>
    public required RemoteTopic Topic { get; init; }

    /// <summary>The partition's present leadership.</summary>
    public required RemoteOwner Owner { get; init; }

    /// <summary>Whether this replica has that leadership.</summary>
    public required bool IsLeader { get; init; }

    /// <summary>The settings may be from an old disk, so retention must not raise the log start yet.</summary>
    internal bool IsUnchecked { get; init; }

    /// <summary>The log start offset.</summary>
    public required long Start { get; init; }

    /// <summary>All records below it are committed.</summary>
    public required long HighWatermark { get; init; }

    /// <summary>The oldest first. The last one takes the appends.</summary>
    public required ImmutableArray<LocalSegment> Segments { get; init; }

    /// <summary>The leader epochs from <see cref="Start"/> on.</summary>
    public required ImmutableArray<EpochStart> Epochs { get; init; }

    /// <summary>The time by which records expire, ms since the epoch.</summary>
    public required long ExpiryMs { get; init; }

    /// <summary>Finds the time by which the segment with an index expires. That may read the disk.</summary>
    public required Func<int, long> NewestMs { get; init; }

    /// <summary>Finds the <see cref="RemoteIndex.FingerprintOf"/> the local batch that ends at an offset; null if there is none. That reads the disk.</summary>
    public required Func<long, uint?> FingerprintBefore { get; init; }

    /// <summary>The manifest by which this replica reads its history; null if it has none.</summary>
    public RemoteManifest? Kept { get; init; }

    /// <summary>Whether the disk has <see cref="Kept"/>.</summary>
    public bool IsKeptStored { get; init; }

    /// <summary>Whether the disk has nothing of the partition: it is new, or the disk is.</summary>
    public bool IsNew { get; init; }

    /// <summary>Whether an operator has asked for the store's records, in case the log is new.</summary>
    public bool IsRestored { get; init; }

    /// <summary>Whether the log ends where it did when the broker started.</summary>
    public bool IsUnchanged { get; init; }

    /// <summary>Rises whenever the log is truncated.</summary>
    public int Truncations { get; init; }

    /// <summary>What truncations have removed, also before the broker started.</summary>
    internal RemovedRecords Removed { get; init; } = RemovedRecords.None;

    /// <summary>The segments of a new <see cref="ManifestPage"/>; null for a manifest without pages, as release a2b5186 stored it.</summary>
    internal int? PageSegments { get; init; }

    /// <summary>The first offset on the disk.</summary>
    public long LocalStart => Segments[0].BaseOffset;

    /// <summary>The log end offset.</summary>
    public long End => Segments[^1].EndOffset;

    /// <summary>Whether some records are only in the store.</summary>
    public bool HasHistory => Start < LocalStart;

    /// <summary>The leader epoch of the record at an offset; -1 if it is unknown.</summary>
    public int EpochAt(long offset) => LeaderEpochs.At(Epochs, offset);
}

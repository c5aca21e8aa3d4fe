using System.Collections.Immutable;
using Broker.Core.Replication;

namespace Broker.Core.Tiering;

/// <summary>Successive batches in the object store, from the one that has <see cref="BaseOffset"/> on.</summary>
/// <param name="EndOffset">The offset after the last record that belongs to the log.</param>
/// <param name="MaxTimestamp">The largest timestamp of its records; -1 if they have none.</param>
/// <param name="NewestMs">The time by which it expires.</param>
/// <param name="AbortedFrom">The lowest first offset of the transactions that a marker in it aborts; long.MaxValue if there are none.</param>
/// <param name="LastBatchCrc">The checksum of the batch that ends at <paramref name="EndOffset"/>; null if replicas may differ in it.</param>
/// <param name="IsCut">Whether the log was truncated within it. Then its objects describe further records, which must not be read.</param>
public sealed record RemoteSegment(
    SegmentName Name, long EndOffset, int SizeBytes, long MaxTimestamp, long NewestMs, long AbortedFrom, uint? LastBatchCrc, bool IsCut = false)
{
    /// <summary>Where the segment before it ends.</summary>
    public long BaseOffset => Name.BaseOffset;
}

/// <summary>A segment that the log has lost, although no failover explains that. Its objects stay for a time, so that an operator can save them.</summary>
/// <param name="UntilMs">When they are deleted, ms since the epoch.</param>
public readonly record struct AbandonedSegment(SegmentName Name, long UntilMs);

/// <summary>The leader that wrote a manifest.</summary>
/// <param name="IsHome">Whether its cluster was the topic's home.</param>
public readonly record struct RemoteOwner(RemoteTerm Term, bool IsHome);

/// <summary>What a restore needs to create the topic again.</summary>
/// <param name="Configs">The topic's own settings.</param>
public sealed record RemoteTopic(string Name, int PartitionCount, ImmutableSortedDictionary<string, string> Configs)
{
    /// <summary>Compares the settings by their content.</summary>
    public bool IsSameAs(RemoteTopic other) => Name == other.Name && PartitionCount == other.PartitionCount && Configs.SequenceEqual(other.Configs);
}

/// <summary>
/// Which records of a partition the object store has. Only segments that it names count, and they were read back before it named them. The leader replaces it
/// conditionally. Immutable.
/// </summary>
/// <param name="Revision">Differs for each write, so that the object's version does.</param>
/// <param name="StartOffset">The log start offset. The first segment has it.</param>
/// <param name="Segments">Without gaps or overlaps, the oldest first.</param>
/// <param name="Epochs">The leader epochs of the records, and that of the record before them if it is known.</param>
public sealed record RemoteManifest(
    RemoteLogId Log,
    RemoteTopic Topic,
    RemoteOwner Owner,
    ulong Revision,
    long StartOffset,
    ImmutableArray<RemoteSegment> Segments,
    ImmutableArray<EpochStart> Epochs,
    ImmutableArray<AbandonedSegment> Abandoned)
{
    /// <summary>The pages with which it was stored. After a change, use <see cref="ManifestPage.StillValid"/>.</summary>
    internal ImmutableArray<ManifestPage> Pages { get; init; } = [];

    /// <summary>The first offset that is not uploaded.</summary>
    public long EndOffset => Segments is [.., var last] ? last.EndOffset : StartOffset;

    /// <summary>The size of all segments.</summary>
    public long Bytes => Segments.Sum(static segment => (long)segment.SizeBytes);

    /// <summary>The segments whose objects must stay.</summary>
    public IEnumerable<SegmentName> Names => Segments.Select(static segment => segment.Name).Concat(Abandoned.Select(static segment => segment.Name));

    /// <summary>The manifest of a partition for which the store has none.</summary>
    public static RemoteManifest Empty(RemoteLogId log) => new(log, new("", 0, ImmutableSortedDictionary<string, string>.Empty), default, 0, 0, [], [], []);

    /// <summary>
    /// Reads an object; null if it is damaged or needs pages. Throws <see cref="IOException"/> if a later release has written it.
    /// </summary>
    public static RemoteManifest? TryRead(byte[] content) => RemoteFormat.TryReadRoot(content)?.TryJoin(static _ => null);

    /// <summary>The whole manifest as one object.</summary>
    public byte[] ToBytes() => RemoteFormat.Write(new ManifestRoot(this, []));

    /// <summary>The leader epoch of the record at an offset; -1 if it is unknown.</summary>
    public int EpochAt(long offset) => LeaderEpochs.At(Epochs, offset);

    /// <summary>The index of the first segment that ends after an offset; the number of segments if there is none.</summary>
    public int IndexOf(long offset)
    {
        var (low, high) = (0, Segments.Length);
        while (low < high)
        {
            var middle = (low + high) >>> 1;
            (low, high) = Segments[middle].EndOffset <= offset ? (middle + 1, high) : (low, middle);
        }

        return low;
    }

    /// <summary>The segment with this name; null if the log has none.</summary>
    public RemoteSegment? Find(SegmentName name) => IndexOf(name.BaseOffset) is var at && at < Segments.Length && Segments[at].Name == name ? Segments[at] : null;

    /// <summary>Without the records before a log start. A manifest that then has no segments begins there, also if that is lower than its present start.</summary>
    public RemoteManifest From(long start)
    {
        if (Segments.IsEmpty ? start == StartOffset : start <= StartOffset)
        {
            return this;
        }

        var segments = Segments[IndexOf(start)..];
        var epochs = segments.IsEmpty && start != EndOffset ? [] : Epochs[Math.Max(0, Epochs.Count(entry => entry.StartOffset < start) - 1)..];
        return this with { StartOffset = start, Segments = segments, Epochs = epochs };
    }

    /// <summary>Without the records from an offset on, at which a batch begins.</summary>
    public RemoteManifest Before(long end)
    {
        if (end <= StartOffset)
        {
            return this with { Segments = [], Epochs = [] };
        }

        var whole = IndexOf(end);
        var segments = whole < Segments.Length && Segments[whole] is var last && last.BaseOffset < end
            ? Segments[..whole].Add(last with { EndOffset = end, LastBatchCrc = null, IsCut = true })
            : Segments[..whole];
        return this with { Segments = segments, Epochs = Epochs.RemoveAll(entry => entry.StartOffset >= end) };
    }

    /// <summary>With a segment that begins at <see cref="EndOffset"/>.</summary>
    /// <param name="epochs">Those of the log from which the segment was read.</param>
    public RemoteManifest Add(RemoteSegment segment, ImmutableArray<EpochStart> epochs)
    {
        var first = LeaderEpochs.At(epochs, segment.BaseOffset);
        var all = new LeaderEpochs();
        all.Load(Epochs.Where(entry => entry.Epoch <= first).Append(new(first, segment.BaseOffset))
            .Concat(epochs.Where(entry => entry.StartOffset > segment.BaseOffset && entry.StartOffset < segment.EndOffset)));
        return this with { Segments = Segments.Add(segment), Epochs = all.Entries };
    }
}

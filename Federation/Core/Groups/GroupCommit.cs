using System.Buffers.Binary;
using Kernel.Ids;
using Kernel.Machines;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Federation.Core.Groups;

/// <summary>An offset that a consumer group committed, read from a record of __consumer_offsets. Group and topic have the names that the cluster uses.</summary>
/// <param name="CommittedMs">Time of the commit in milliseconds since the Unix epoch, by the clock of the region where the group consumed.</param>
public sealed record GroupCommit(string Group, string Topic, int Partition, long Offset, int LeaderEpoch, string Metadata, long CommittedMs)
{
    private const int VersionBytes = 2;
    private const short LastOffsetKey = 1;

    /// <summary>The id of the topic when the group committed; zero if the record has none, as those of Apache Kafka before 4.1.</summary>
    public Guid TopicId { get; init; }

    /// <summary>The record is a tombstone: the offset expired, or it or its group was deleted. Only the group, topic and partition are set.</summary>
    public bool IsRemoval { get; init; }

    /// <summary>It was committed in a transaction. Only the region that has read the record knows this.</summary>
    public bool IsTransactional { get; init; }

    /// <summary>It is the start offset of a share group. Its time is -1 if that is not known: then the higher of two offsets wins.</summary>
    public bool IsShare { get; init; }

    /// <summary>This region's cluster has stored a lower offset for this commit, because its replica is shorter.</summary>
    public bool IsStored { get; init; }

    /// <summary>When this region received the commit, by its own clock.</summary>
    public Instant ReceivedAt { get; init; }

    /// <inheritdoc cref="OffsetCommitValue.FencingEpoch"/>
    public long FencingEpoch { get; init; }

    /// <inheritdoc cref="OffsetCommitValue.CommitLogId"/>
    public Guid CommitLogId { get; init; }

    /// <summary>The fencing epoch of the topic's last failover, as the region that has sent the commit knew it.</summary>
    public long LastFailover { get; init; }

    /// <summary>Apache Kafka has stored it for another region. Only the region that has read the record knows this.</summary>
    internal bool IsImported { get; init; }

    internal CommitOrder Order => new(FencingEpoch, CommittedMs, Offset);

    /// <summary>
    /// Reads a record. Returns null if the record is not a commit: a deletion, group metadata, or a format of a newer Kafka version.
    /// Throws <see cref="WireFormatException"/> for a damaged commit.
    /// </summary>
    public static GroupCommit? Read(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? value)
    {
        if (value is not { Length: >= VersionBytes } bytes || !IsOffsetKey(key))
        {
            return null;
        }

        var version = BinaryPrimitives.ReadInt16BigEndian(bytes.Span);
        if (!OffsetCommitValue.Versions.Contains(version))
        {
            return null;
        }

        var (stored, at) = (ReadKey(key), new OffsetCommitValue());
        var values = new WireReader(bytes[VersionBytes..]);
        at.Read(ref values, version);
        var (metadata, committedMs) = ApacheKafka.ImportedCommits.Read(at.Metadata);
        return new(stored.Group, stored.Topic, stored.Partition, at.Offset, at.LeaderEpoch, metadata, committedMs ?? at.CommitTimestamp)
        {
            TopicId = at.TopicId, IsShare = !at.ShareState.IsEmpty, FencingEpoch = at.FencingEpoch, CommitLogId = at.CommitLogId,
            IsImported = committedMs is not null,
        };
    }

    /// <summary>
    /// Reads a tombstone, a record without a value. Returns null if it is not for a committed offset. Throws <see cref="WireFormatException"/> for a damaged key.
    /// </summary>
    public static GroupCommit? ReadRemoval(ReadOnlyMemory<byte> key)
    {
        if (!IsOffsetKey(key))
        {
            return null;
        }

        var stored = ReadKey(key);
        return new(stored.Group, stored.Topic, stored.Partition, -1, -1, "", 0) { IsRemoval = true };
    }

    /// <summary>The last commit of each group and partition in a part of the log, unless a tombstone follows it. Clusters write tombstones when they delete a topic.</summary>
    public static IEnumerable<GroupCommit> Remaining(IEnumerable<GroupCommit> records) =>
        records.GroupBy(static record => (record.Group, record.Topic, record.Partition)).Select(static same => same.Last()).Where(static last => !last.IsRemoval);

    /// <summary>False if the commit belongs to an earlier or later topic with the same name.</summary>
    /// <param name="topicId">The topic's id; null or zero if it is not known yet.</param>
    public bool MayBeFor(Guid? topicId) => TopicId == Guid.Empty || (topicId ?? Guid.Empty) == Guid.Empty || TopicId == topicId;

    private static bool IsOffsetKey(ReadOnlyMemory<byte> key) => key.Length >= VersionBytes && BinaryPrimitives.ReadInt16BigEndian(key.Span) is >= 0 and <= LastOffsetKey;

    private static OffsetCommitKey ReadKey(ReadOnlyMemory<byte> key)
    {
        var stored = new OffsetCommitKey();
        var reader = new WireReader(key[VersionBytes..]);
        stored.Read(ref reader, 0);
        return stored;
    }
}

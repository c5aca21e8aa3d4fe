using Kernel.Ids;

namespace Federation.Core.Consumers;

/// <summary>The protocol with which the members of a group share its work.</summary>
public enum GroupType
{
    /// <summary>JoinGroup and SyncGroup; also a group that only stores offsets.</summary>
    Classic,

    /// <summary>The consumer protocol (KIP-848).</summary>
    Consumer,

    /// <summary>A share group (KIP-932).</summary>
    Share,
}

/// <summary>A member of a group.</summary>
/// <param name="Type">The member's own protocol. During a migration, a group of the consumer protocol has classic members too.</param>
/// <param name="Assigned">Its partitions; null while the group rebalances, or if the assignment cannot be read.</param>
public sealed record GroupMember(string Id, string? InstanceId, string ClientId, GroupType Type, IReadOnlyList<TopicPartition>? Assigned)
{
    /// <summary>The topics that a member of a share group subscribes to; null for other members.</summary>
    public IReadOnlyList<string>? Subscribed { get; init; }

    /// <summary>The partitions of a member of a share group, which other members may have too; null for other members.</summary>
    internal IReadOnlyList<TopicPartition>? Shared { get; init; }

    /// <summary>The address from which the broker has its connection.</summary>
    internal string? Host { get; init; }
}

/// <summary>A group's committed offset in a partition, or the start offset of a share group; -1 if it has none.</summary>
/// <param name="Lag">The records that a share group has not completed; -1 if the cluster does not say.</param>
public readonly record struct SampledOffset(long Offset, long Lag = -1)
{
    /// <summary>What the consumer has committed with the offset; null for nothing.</summary>
    public string? Metadata { get; init; }
}

/// <summary>A group as its coordinator describes it at one moment. Names are the cluster's.</summary>
/// <param name="State">Kafka's name for it: Stable, Empty and so on.</param>
public sealed record GroupSample(
    string Name, GroupType Type, string State, IReadOnlyList<GroupMember> Members,
    IReadOnlyDictionary<TopicPartition, SampledOffset> Offsets)
{
    /// <summary>How many members the coordinator has removed after a timeout; -1 if it does not say, as in Apache Kafka.</summary>
    public int ExpiredMembers { get; init; } = -1;
}

/// <summary>A partition's log at one moment.</summary>
/// <param name="End">The high watermark.</param>
public sealed record LogSample(long Start, long End)
{
    /// <summary>The topic's retention.ms; -1 if records are not deleted by age, or if that is unknown.</summary>
    public long RetentionMs { get; init; } = -1;

    /// <summary>The topic's retention.bytes; -1 if records are not deleted by size, or if that is unknown.</summary>
    public long RetentionBytes { get; init; } = -1;
}

/// <summary>The first record at or after a group's offset. Transaction markers, aborted records and compaction leave offsets without one.</summary>
/// <param name="Offset">The record's offset. If none was found, the offset at which the search has stopped.</param>
/// <param name="TimestampMs">Null if no record was found; negative if the record has none.</param>
/// <param name="BytesPerRecord">The average in the record's batch, as stored.</param>
public sealed record FirstUnread(long Offset, long? TimestampMs, double BytesPerRecord)
{
    /// <summary>The open transaction at which the search has stopped; null if there is none.</summary>
    public BlockingTransaction? Transaction { get; init; }
}

/// <summary>An open transaction, beyond whose first record consumers with read_committed cannot read.</summary>
/// <param name="TransactionalId">The tenant's name for it; null if no coordinator of the cluster has it, as in a mirror.</param>
public sealed record BlockingTransaction(long ProducerId, string? TransactionalId);

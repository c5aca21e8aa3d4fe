using Broker.Core.Append;
using Broker.Core.Coordinators;
using Broker.Core.Groups.Modern;
using Broker.Core.Sharing;

namespace Broker.Core.Groups;

/// <summary>What can happen to the groups of one shard. A closed hierarchy; each request is answered exactly once, by its number.</summary>
public abstract record GroupInput
{
    private GroupInput()
    {
    }

    /// <summary>JoinGroup. Answer: <see cref="GroupReply.Joined"/>.</summary>
    /// <param name="MemberId">Empty for a member that has none yet.</param>
    /// <param name="Protocols">In the member's order of preference. The machine keeps the bytes, so the caller must not change them.</param>
    /// <param name="NeedsKnownId">Version 4 and above: a dynamic member is told its id and joins again with it (KIP-394).</param>
    /// <param name="CanSkipAssignment">Version 9 and above: a leader that came back may be told not to assign (KIP-814).</param>
    /// <param name="Uuid">A random id for a new member. The machine is deterministic, so it cannot create one itself.</param>
    public sealed record Join(
        long Request,
        string GroupId,
        string MemberId,
        string? InstanceId,
        string ClientId,
        string ClientHost,
        int SessionTimeoutMs,
        int RebalanceTimeoutMs,
        string ProtocolType,
        IReadOnlyList<MemberProtocol> Protocols,
        bool NeedsKnownId,
        bool CanSkipAssignment,
        Guid Uuid) : GroupInput;

    /// <summary>SyncGroup. Answer: <see cref="GroupReply.Synced"/>.</summary>
    /// <param name="ProtocolType">Null before version 5, which did not say it.</param>
    /// <param name="Assignments">From the leader; the bytes are the machine's to keep.</param>
    public sealed record Sync(
        long Request,
        string GroupId,
        string MemberId,
        string? InstanceId,
        int Generation,
        string? ProtocolType,
        string? ProtocolName,
        IReadOnlyList<MemberAssignment> Assignments) : GroupInput;

    /// <summary>Heartbeat. Answer: <see cref="GroupReply.Plain"/>.</summary>
    public sealed record Heartbeat(long Request, string GroupId, string MemberId, string? InstanceId, int Generation) : GroupInput;

    /// <summary>LeaveGroup. Answer: <see cref="GroupReply.Left"/>.</summary>
    public sealed record Leave(long Request, string GroupId, IReadOnlyList<LeavingMember> Members) : GroupInput;

    /// <summary>ConsumerGroupHeartbeat or ShareGroupHeartbeat. What is null has not changed. Answer: <see cref="GroupReply.Assigned"/>.</summary>
    /// <param name="MemberEpoch">0 to join, -1 to leave, -2 for a static member that will return.</param>
    public sealed record ModernHeartbeat(long Request, string GroupId, GroupType Type, string MemberId, int MemberEpoch, string ClientId, string ClientHost) : GroupInput
    {
        /// <summary>group.instance.id of a static member.</summary>
        public string? InstanceId { get; init; }

        /// <inheritdoc cref="Protocol.Wire.Messages.ConsumerGroupHeartbeatRequest.PatternScope"/>
        public string? PatternScope { get; init; }

        /// <summary>client.rack.</summary>
        public string? RackId { get; init; }

        /// <summary>How long the member may need to revoke partitions; -1 if it has not changed.</summary>
        public int RebalanceTimeoutMs { get; init; } = -1;

        /// <summary>The topics that the member subscribes to by name.</summary>
        public IReadOnlyList<string>? Topics { get; init; }

        /// <summary>The regular expression with which it subscribes; empty for none.</summary>
        public string? Pattern { get; init; }

        /// <summary>The assignor that it prefers.</summary>
        public string? Assignor { get; init; }

        /// <summary>The partitions that it has now.</summary>
        public IReadOnlySet<PartitionId>? Owned { get; init; }
    }

    /// <summary>ConsumerGroupDescribe or ShareGroupDescribe, for one group. Answer: <see cref="GroupReply.DescribedModern"/>.</summary>
    public sealed record DescribeModern(long Request, string GroupId, GroupType Type) : GroupInput;

    /// <summary>A partition's leader reads or writes its state of a share group. Answer: <see cref="GroupReply.Shared"/>, once the state is committed.</summary>
    public sealed record AccessShareState(long Request, string GroupId, TopicKey Topic, int Partition, ShareCall Call) : GroupInput;

    /// <summary>AlterShareGroupOffsets. Answer: <see cref="GroupReply.Plain"/>.</summary>
    public sealed record SetStartOffsets(long Request, string GroupId, IReadOnlyList<OffsetToCommit> Offsets) : GroupInput;

    /// <summary>DeleteShareGroupOffsets. Answer: <see cref="GroupReply.Offsets"/>, with an error for each topic.</summary>
    public sealed record DeleteStartOffsets(long Request, string GroupId, IReadOnlyList<string> Topics) : GroupInput;

    /// <summary>The cluster's metadata has changed. Groups notice that with their next heartbeats. Not answered.</summary>
    public sealed record ClusterChanged(GroupCluster Cluster) : GroupInput;

    /// <summary>OffsetCommit or TxnOffsetCommit. Answer: <see cref="GroupReply.Offsets"/>.</summary>
    /// <param name="Generation">-1 for a commit without membership.</param>
    /// <param name="RetentionMs">How long the positions live; -1: by the group's rules.</param>
    public sealed record CommitOffsets(
        long Request,
        string GroupId,
        string MemberId,
        string? InstanceId,
        int Generation,
        long RetentionMs,
        IReadOnlyList<OffsetToCommit> Offsets) : GroupInput
    {
        /// <summary>The producer in whose transaction the offsets are committed; null for OffsetCommit.</summary>
        public TransactionalProducer? Producer { get; init; }

        /// <summary>From the verification of that transaction. The shard checks it before the machine gets the input.</summary>
        public VerificationGuard Guard { get; init; }

        /// <summary>The request is an OffsetCommit before version 9, which members of the consumer protocol must not use.</summary>
        public bool IsOldVersion { get; init; }
    }

    /// <summary>
    /// A marker ends a transaction. The partition may refuse it, so the shard appends it first, as the append with <see cref="GroupMachine.NextSequence"/>. Answer:
    /// <see cref="GroupReply.Plain"/>, once it is committed.
    /// </summary>
    public sealed record EndTransaction(long Request, MarkerWrite Marker) : GroupInput;

    /// <summary>
    /// Offsets that the group committed in another region. Answer: <see cref="GroupReply.Offsets"/>; NON_EMPTY_GROUP if the group has members in this cluster,
    /// because they commit its offsets.
    /// </summary>
    /// <param name="Offsets">If empty: the group has members in the other region, so its offsets must not expire here.</param>
    public sealed record ImportOffsets(long Request, string GroupId, IReadOnlyList<ImportedOffset> Offsets) : GroupInput
    {
        /// <inheritdoc cref="Protocol.Wire.Messages.ImportOffsetsRequest.Replaces"/>
        public bool Replaces { get; init; }
    }

    /// <summary>The offsets of a producer's open transaction, for a bundle's commit log. Answer: <see cref="GroupReply.Pending"/>.</summary>
    public sealed record ReadPending(long Request, long ProducerId) : GroupInput;

    /// <summary>OffsetFetch. Answer: <see cref="GroupReply.Fetched"/>, once everything it shows is committed.</summary>
    /// <param name="Keys">Null: all.</param>
    public sealed record FetchOffsets(long Request, string GroupId, IReadOnlyList<OffsetKey>? Keys) : GroupInput
    {
        /// <summary>The member that asks, if it uses the consumer protocol.</summary>
        public (string? Id, int Epoch) Member { get; init; } = (null, -1);

        /// <summary>The request is for the start offsets of a share group, instead of committed offsets.</summary>
        public bool IsShare { get; init; }
    }

    /// <summary>OffsetDelete. Answer: <see cref="GroupReply.Offsets"/>.</summary>
    public sealed record DeleteOffsets(long Request, string GroupId, IReadOnlyList<OffsetKey> Keys) : GroupInput;

    /// <summary>DeleteGroups, for one of them. Answer: <see cref="GroupReply.Plain"/>.</summary>
    public sealed record DeleteGroup(long Request, string GroupId) : GroupInput;

    /// <summary>DescribeGroups, for one of them. Answer: <see cref="GroupReply.Described"/>.</summary>
    public sealed record Describe(long Request, string GroupId) : GroupInput;

    /// <summary>ListGroups. Answer: <see cref="GroupReply.Listed"/>.</summary>
    public sealed record List(long Request) : GroupInput;

    /// <summary>Topics were deleted: their positions go. Not answered.</summary>
    public sealed record RemoveTopics(IReadOnlyCollection<TopicKey> Topics) : GroupInput;

    /// <summary>Records at the end of a topic's partitions are removed. Answer: <see cref="GroupReply.Plain"/>, once the lower offsets are committed.</summary>
    /// <param name="Ends">The new end offsets by partition. Partitions that keep their records are missing.</param>
    public sealed record LowerOffsets(long Request, TopicKey Topic, IReadOnlyDictionary<int, long> Ends) : GroupInput
    {
        /// <summary>The consumers of the topic have to join again. So they give up their positions, and cannot commit them.</summary>
        public bool RemovesMembers { get; init; }
    }

    /// <summary>The cluster has returned with old disks. Consumers have to join again, and give up their positions. Not answered.</summary>
    internal sealed record RolledBack : GroupInput;

    /// <summary>Everything up to this <see cref="GroupEffect.Append.Sequence"/> is committed. Not answered.</summary>
    public sealed record Committed(long Sequence) : GroupInput;

    /// <summary>Time has passed. Not answered.</summary>
    /// <param name="ExpiryMs">The time by which offsets expire, in milliseconds since the Unix epoch; null: the wall clock.</param>
    public sealed record Tick(long? ExpiryMs = null) : GroupInput;
}

/// <summary>A protocol that a member offers, with what it says under it.</summary>
public readonly record struct MemberProtocol(string Name, ReadOnlyMemory<byte> Metadata);

/// <summary>What the leader gives a member.</summary>
public readonly record struct MemberAssignment(string MemberId, ReadOnlyMemory<byte> Assignment);

/// <summary>A member that leaves, or is removed by its instance id alone (empty member id).</summary>
public readonly record struct LeavingMember(string MemberId, string? InstanceId);

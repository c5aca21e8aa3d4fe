using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using AssignedTopic = Protocol.Wire.Messages.ConsumerGroupCurrentMemberAssignmentValue.AssignedTopic;

namespace Broker.Core.Groups.Modern;

/// <summary>The records of consumer groups and share groups as bytes, in Kafka's own formats. Stateless.</summary>
internal static class MembershipCodec
{
    private const short Version = 0;

    private enum KeyType : short
    {
        ConsumerEpoch = 3,
        ConsumerSubscription = 5,
        ConsumerTargetEpoch = 6,
        ConsumerTarget = 7,
        ConsumerAssignment = 8,
        ShareSubscription = 10,
        ShareEpoch = 11,
        ShareTargetEpoch = 12,
        ShareTarget = 13,
        ShareAssignment = 14,
    }

    public static void WriteKey(MembershipRecord record, FrameWriter writer)
    {
        var (consumer, share, memberId) = record switch
        {
            MembershipRecord.Epoch => (KeyType.ConsumerEpoch, KeyType.ShareEpoch, null),
            MembershipRecord.TargetEpoch => (KeyType.ConsumerTargetEpoch, KeyType.ShareTargetEpoch, null),
            MembershipRecord.Subscription r => (KeyType.ConsumerSubscription, KeyType.ShareSubscription, r.MemberId),
            MembershipRecord.Target r => (KeyType.ConsumerTarget, KeyType.ShareTarget, r.MemberId),
            _ => (KeyType.ConsumerAssignment, KeyType.ShareAssignment, (string?)((MembershipRecord.Assignment)record).MemberId),
        };
        writer.WriteInt16((short)(record.Type == GroupType.Share ? share : consumer));
        IWireMessage key = memberId is null
            ? new ConsumerGroupMetadataKey { GroupId = record.GroupId }
            : new ConsumerGroupMemberMetadataKey { GroupId = record.GroupId, MemberId = memberId };
        key.Write(writer, Version);
    }

    /// <summary>Returns false, and writes nothing, for a tombstone.</summary>
    public static bool TryWriteValue(MembershipRecord record, FrameWriter writer)
    {
        if (ValueOf(record) is not { } value)
        {
            return false;
        }

        writer.WriteInt16(Version);
        value.Write(writer, Version);
        return true;
    }

    /// <summary>The bytes of a record's value, without its version.</summary>
    public static int SizeOf(MembershipRecord record) => ValueOf(record)?.SizeOf(Version) ?? 0;

    /// <summary>Returns null if the type or the version is unknown.</summary>
    /// <param name="key">The key after its type.</param>
    public static MembershipRecord? Read(short keyType, ref WireReader key, ReadOnlyMemory<byte>? value)
    {
        var kind = (KeyType)keyType;
        if (!Enum.IsDefined(kind))
        {
            return null;
        }

        var type = kind >= KeyType.ShareSubscription ? GroupType.Share : GroupType.Consumer;
        var group = key.ReadString(false);
        var member = kind is KeyType.ConsumerEpoch or KeyType.ShareEpoch or KeyType.ConsumerTargetEpoch or KeyType.ShareTargetEpoch ? "" : key.ReadString(false);
        return kind switch
        {
            KeyType.ConsumerEpoch => Read<ConsumerGroupMetadataValue>(value, v => new MembershipRecord.Epoch(group, type, v is null ? null : new(v.Epoch, v.MetadataHash))),
            KeyType.ShareEpoch => Read<ShareGroupMetadataValue>(value, v => new MembershipRecord.Epoch(group, type, v is null ? null : new(v.Epoch, v.MetadataHash))),
            KeyType.ConsumerTargetEpoch or KeyType.ShareTargetEpoch => Read<ConsumerGroupTargetAssignmentMetadataValue>(
                value, v => new MembershipRecord.TargetEpoch(group, type, v is null ? null : new(v.AssignmentEpoch, v.AssignmentTimestamp))),
            KeyType.ConsumerTarget or KeyType.ShareTarget => Read<ConsumerGroupTargetAssignmentMemberValue>(
                value, v => new MembershipRecord.Target(group, type, member, v?.TopicPartitions.SelectMany(static t => t.Partitions.Select(p => new PartitionId(t.TopicId, p))).ToHashSet())),
            KeyType.ConsumerSubscription => Read<ConsumerGroupMemberMetadataValue>(value, v => new MembershipRecord.Subscription(group, type, member, v is null ? null : FromMessage(v))),
            KeyType.ShareSubscription => Read<ShareGroupMemberMetadataValue>(
                value, v => new MembershipRecord.Subscription(group, type, member, v is null ? null : new(null, v.RackId, v.ClientId, v.ClientHost, v.SubscribedTopicNames, "", -1, null))),
            KeyType.ConsumerAssignment => Read<ConsumerGroupCurrentMemberAssignmentValue>(value, v => new MembershipRecord.Assignment(group, type, member, v is null ? null : new(
                v.MemberEpoch, v.PreviousMemberEpoch, (MemberState)v.State, FromMessage(v.AssignedPartitions, v.MemberEpoch), FromMessage(v.PartitionsPendingRevocation, v.MemberEpoch)))),
            _ => Read<ShareGroupCurrentMemberAssignmentValue>(value, v => new MembershipRecord.Assignment(group, type, member, v is null ? null : CurrentAssignment.None with
            {
                Epoch = v.MemberEpoch,
                PreviousEpoch = v.PreviousMemberEpoch,
                Assigned = FromMessage(v.AssignedPartitions.ConvertAll(static t => new AssignedTopic { TopicId = t.TopicId, Partitions = t.Partitions }), v.MemberEpoch),
            })),
        };
    }

    private static MembershipRecord? Read<T>(ReadOnlyMemory<byte>? value, Func<T?, MembershipRecord> make)
        where T : class, IWireMessage<T>, new()
    {
        var message = value is null ? null : new T();
        return message is null || GroupRecordCodec.TryReadValue(message, value!.Value) ? make(message) : null;
    }

    private static IWireMessage? ValueOf(MembershipRecord record) => record switch
    {
        MembershipRecord.Epoch { Value: { } v, Type: GroupType.Share } => new ShareGroupMetadataValue { Epoch = v.Epoch, MetadataHash = v.TopicsHash },
        MembershipRecord.Epoch { Value: { } v } => new ConsumerGroupMetadataValue { Epoch = v.Epoch, MetadataHash = v.TopicsHash },
        MembershipRecord.TargetEpoch { Value: { } v } => new ConsumerGroupTargetAssignmentMetadataValue { AssignmentEpoch = v.Epoch, AssignmentTimestamp = v.TimeMs },
        MembershipRecord.Target { Value: { } v } => new ConsumerGroupTargetAssignmentMemberValue
        {
            TopicPartitions = [.. PartitionId.ByTopic(v).Select(static t => new ConsumerGroupTargetAssignmentMemberValue.AssignedTopic { TopicId = t.TopicId, Partitions = t.Indexes })],
        },
        MembershipRecord.Subscription { Value: { } v, Type: GroupType.Share }
            => new ShareGroupMemberMetadataValue { RackId = v.RackId, ClientId = v.ClientId, ClientHost = v.ClientHost, SubscribedTopicNames = [.. v.Topics] },
        MembershipRecord.Subscription { Value: { } v } => ToMessage(v),
        MembershipRecord.Assignment { Value: { } v, Type: GroupType.Share } => new ShareGroupCurrentMemberAssignmentValue
        {
            MemberEpoch = v.Epoch,
            PreviousMemberEpoch = v.PreviousEpoch,
            AssignedPartitions =
                [.. PartitionId.ByTopic(v.Assigned.Keys).Select(static t => new ShareGroupCurrentMemberAssignmentValue.AssignedTopic { TopicId = t.TopicId, Partitions = t.Indexes })],
        },
        MembershipRecord.Assignment { Value: { } v } => new ConsumerGroupCurrentMemberAssignmentValue
        {
            MemberEpoch = v.Epoch,
            PreviousMemberEpoch = v.PreviousEpoch,
            State = (sbyte)v.State,
            AssignedPartitions = ToMessage(v.Assigned),
            PartitionsPendingRevocation = ToMessage(v.Revoking),
        },
        _ => null,
    };

    private static ConsumerGroupMemberMetadataValue ToMessage(MemberSubscription member) => new()
    {
        InstanceId = member.InstanceId,
        RackId = member.RackId,
        ClientId = member.ClientId,
        ClientHost = member.ClientHost,
        SubscribedTopicNames = [.. member.Topics],
        SubscribedTopicRegex = member.Pattern,
        RebalanceTimeoutMs = member.RebalanceTimeoutMs,
        ServerAssignor = member.Assignor,
        ClassicMemberMetadata = member.Classic is not { } classic ? null : new()
        {
            SessionTimeoutMs = classic.SessionTimeoutMs,
            SupportedProtocols = [.. classic.Protocols.Select(static p => new ConsumerGroupMemberMetadataValue.ClassicProtocol { Name = p.Name, Metadata = p.Metadata })],
        },
    };

    private static MemberSubscription FromMessage(ConsumerGroupMemberMetadataValue v)
        => new(v.InstanceId, v.RackId, v.ClientId, v.ClientHost, v.SubscribedTopicNames, v.SubscribedTopicRegex ?? "", v.RebalanceTimeoutMs, v.ServerAssignor)
        {
            Classic = v.ClassicMemberMetadata is { } classic
                ? new(classic.SessionTimeoutMs, classic.SupportedProtocols.ConvertAll(static p => new MemberProtocol(p.Name, p.Metadata.ToArray())))
                : null,
        };

    private static List<AssignedTopic> ToMessage(IReadOnlyDictionary<PartitionId, int> epochs) => [.. PartitionId.ByTopic(epochs.Keys).Select(topic => new AssignedTopic
    {
        TopicId = topic.TopicId,
        Partitions = topic.Indexes,
        AssignmentEpochs = topic.Indexes.ConvertAll(index => epochs[new(topic.TopicId, index)]),
    })];

    private static Dictionary<PartitionId, int> FromMessage(List<AssignedTopic> topics, int memberEpoch)
    {
        var epochs = new Dictionary<PartitionId, int>();
        foreach (var topic in topics)
        {
            for (var i = 0; i < topic.Partitions.Count; i++)
            {
                epochs[new(topic.TopicId, topic.Partitions[i])] = i < topic.AssignmentEpochs?.Count ? topic.AssignmentEpochs[i] : memberEpoch;
            }
        }

        return epochs;
    }
}

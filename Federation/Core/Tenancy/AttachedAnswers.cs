using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Federation.Core.Tenancy;

/// <summary>Removes from a cluster's answer what the reader of shared topics must not learn, also after the sharing has ended.</summary>
internal static class AttachedAnswers
{
    private const short Unknown = (short)ErrorCode.UnknownTopicOrPartition;

    /// <summary>Changes an answer that has the cluster's names.</summary>
    public static void Clean(TenantNames names, IWireMessage answer)
    {
        CleanGroups(names, answer);
        if (!names.Attached.IsEmpty && answer is not FetchResponse)
        {
            CleanTopics(names, answer);
            Pause(names, answer);
        }
    }

    /// <summary>Groups keep their subscriptions, assignments and offsets when a grant ends.</summary>
    private static void CleanGroups(TenantNames names, IWireMessage answer)
    {
        switch (answer)
        {
            case ConsumerGroupDescribeResponse described:
                Clean(names, described);
                break;
            case ShareGroupDescribeResponse described:
                Clean(names, described);
                break;
            case DescribeShareGroupOffsetsResponse described:
                Clean(names, described);
                break;
        }
    }

    private static void Clean(TenantNames names, ConsumerGroupDescribeResponse answer)
    {
        foreach (var member in answer.Groups.SelectMany(static group => group.Members))
        {
            member.SubscribedTopicNames.RemoveAll(name => !names.CanTranslate(name));
            member.Assignment.TopicPartitions.RemoveAll(topic => IsHidden(names, topic.TopicName, topic.TopicId));
            member.TargetAssignment.TopicPartitions.RemoveAll(topic => IsHidden(names, topic.TopicName, topic.TopicId));
        }
    }

    private static void Clean(TenantNames names, ShareGroupDescribeResponse answer)
    {
        foreach (var member in answer.Groups.SelectMany(static group => group.Members))
        {
            member.SubscribedTopicNames.RemoveAll(name => !names.CanTranslate(name));
            member.Assignment.TopicPartitions.RemoveAll(topic => IsHidden(names, topic.TopicName, topic.TopicId));
        }
    }

    private static void Clean(TenantNames names, DescribeShareGroupOffsetsResponse answer) =>
        answer.Groups.ForEach(group => group.Topics.RemoveAll(topic => IsHidden(names, topic.TopicName, topic.TopicId)));

    /// <summary>A topic with an id and no name may be a deleted copy, whose id the owner's topic still has.</summary>
    private static bool IsHidden(TenantNames names, string name, Guid id) =>
        !names.CanTranslate(name) || names.IsBehindAlias(name) || names.Attached.IsOther(name, id)
        || (name.Length == 0 && id != Guid.Empty);

    private static void CleanTopics(TenantNames names, IWireMessage answer)
    {
        bool IsMissing(string? name, Guid id) => TenantNames.IsUnserved(name) || names.Attached.IsOther(name, id);

        switch (answer)
        {
            case MetadataResponse metadata:
                foreach (var topic in metadata.Topics.Where(topic => IsMissing(topic.Name, topic.TopicId)))
                {
                    (topic.ErrorCode, topic.TopicId, topic.Partitions) = (Unknown, Guid.Empty, []);
                }

                break;
            case DescribeTopicPartitionsResponse described:
                foreach (var topic in described.Topics.Where(topic => IsMissing(topic.Name, topic.TopicId)))
                {
                    (topic.ErrorCode, topic.TopicId, topic.Partitions) = (Unknown, Guid.Empty, []);
                }

                break;
            case AlterShareGroupOffsetsResponse altered:
                altered.Responses.FindAll(topic => IsMissing(topic.TopicName, topic.TopicId)).ForEach(static t => t.TopicId = Guid.Empty);
                break;
            case DeleteShareGroupOffsetsResponse deleted:
                deleted.Responses.FindAll(topic => IsMissing(topic.TopicName, topic.TopicId)).ForEach(static t => t.TopicId = Guid.Empty);
                break;
            case DescribeConfigsResponse settings:
                settings.Results.FindAll(static one => one.ResourceType == ResourceTypes.Topic).ForEach(one => CleanSettings(names, one));
                break;
        }
    }

    /// <summary>A client must not conclude that a paused topic is deleted, or that its group has no offset and begins at the end.</summary>
    private static void Pause(TenantNames names, IWireMessage answer)
    {
        const short unstable = (short)ErrorCode.UnstableOffsetCommit;
        bool IsPaused(string name, Guid id = default) => names.Attached.ByClusterId(id) is { IsPaused: true }
            || (names.CanTranslate(name) && names.Attached.ByAlias(names.TopicToTenant(name)) is { IsPaused: true });

        if (answer is MetadataResponse metadata)
        {
            metadata.Topics.FindAll(topic => topic.ErrorCode == Unknown && IsPaused(topic.Name ?? ""))
                .ForEach(static topic => topic.ErrorCode = (short)ErrorCode.LeaderNotAvailable);
        }
        else if (answer is ListOffsetsResponse list)
        {
            list.Topics.Where(topic => IsPaused(topic.Name)).SelectMany(static topic => topic.Partitions).ToList()
                .ForEach(static partition => (partition.ErrorCode, partition.Offset) = ((short)ErrorCode.LeaderNotAvailable, -1));
        }
        else if (answer is OffsetFetchResponse offsets)
        {
            foreach (var topic in offsets.Topics.Where(topic => IsPaused(topic.Name)))
            {
                topic.Partitions.ForEach(static partition => (partition.ErrorCode, partition.CommittedOffset) = (unstable, -1));
            }

            foreach (var topic in offsets.Groups.SelectMany(static group => group.Topics).Where(one => IsPaused(one.Name, one.TopicId)))
            {
                topic.Partitions.ForEach(static partition => (partition.ErrorCode, partition.CommittedOffset) = (unstable, -1));
            }
        }
    }

    /// <summary>A cluster's own further settings may name other things of the owner.</summary>
    private static void CleanSettings(TenantNames names, DescribeConfigsResponse.DescribeConfigsResult topic)
    {
        if (TenantNames.IsUnserved(topic.ResourceName))
        {
            (topic.ErrorCode, topic.ErrorMessage) = (Unknown, null);
        }
        else if (names.Attached.ByClusterName(topic.ResourceName) is not null)
        {
            topic.Configs.RemoveAll(static setting => !SettingNames.OfTopics.Contains(setting.Name));
            topic.Configs.ForEach(static setting => setting.ReadOnly = true);
        }
    }
}

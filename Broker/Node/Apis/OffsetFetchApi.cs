using Broker.Core.Groups;
using Broker.Core.Metadata;
using Broker.Node.Groups;
using Protocol.Wire;
using Protocol.Wire.Messages;
using AskedGroup = Protocol.Wire.Messages.OffsetFetchRequest.OffsetFetchRequestGroup;
using AskedTopic = Protocol.Wire.Messages.OffsetFetchRequest.OffsetFetchRequestGroup.OffsetFetchRequestTopics;
using FoundGroup = Protocol.Wire.Messages.OffsetFetchResponse.OffsetFetchResponseGroup;
using FoundPartition = Protocol.Wire.Messages.OffsetFetchResponse.OffsetFetchResponseGroup.OffsetFetchResponseTopics.OffsetFetchResponsePartitions;
using FoundTopic = Protocol.Wire.Messages.OffsetFetchResponse.OffsetFetchResponseGroup.OffsetFetchResponseTopics;

namespace Broker.Node.Apis;

/// <summary>
/// OffsetFetch. From version 8 on, a request can have several groups; from version 10 on, it identifies topics by id. If a partition has no
/// committed offset, or its topic was deleted, the response has -1 without an error. Groups that do not fit into the response get the error
/// MESSAGE_TOO_LARGE. If the request asks for stable offsets, partitions with offsets in open transactions get UNSTABLE_OFFSET_COMMIT (KIP-447).
/// </summary>
internal sealed class OffsetFetchApi(GroupCoordinator coordinator) : Api<OffsetFetchRequest, OffsetFetchResponse>
{
    private const short FirstBatchedVersion = 8;
    private const short FirstWithTopicIds = 10;

    protected override ValueTask<OffsetFetchResponse?> HandleAsync(RequestContext context, OffsetFetchRequest request)
    {
        var groups = context.Version >= FirstBatchedVersion
            ? request.Groups
            : [
                new AskedGroup
                {
                    GroupId = request.GroupId,
                    Topics = request.Topics?.ConvertAll(t => new AskedTopic { Name = t.Name, PartitionIndexes = t.PartitionIndexes }),
                },
            ];

        // Sends the requests to all groups before it waits for the first reply.
        var pending = new ValueTask<GroupReply>[groups.Count];
        var names = new string?[groups.Count][];
        var whole = new Dictionary<string, Task<GroupReply>>(StringComparer.Ordinal);
        var isReady = true;
        for (var i = 0; i < pending.Length; i++)
        {
            names[i] = [.. (groups[i].Topics ?? []).Select(topic => NameOf(context.Version, topic))];
            pending[i] = groups[i].Topics is { } topics ? AskAsync(groups[i], topics, names[i]) : AskWholeAsync(groups[i], whole);
            isReady &= pending[i].IsCompletedSuccessfully;
        }

        return isReady ? new(Respond(context.Version, request.RequireStable, groups, names, Array.ConvertAll(pending, p => p.Result))) : AwaitAsync();

        async ValueTask<OffsetFetchResponse?> AwaitAsync()
        {
            var replies = new GroupReply[pending.Length];
            for (var i = 0; i < replies.Length; i++)
            {
                replies[i] = await pending[i].ConfigureAwait(false);
            }

            return Respond(context.Version, request.RequireStable, groups, names, replies);
        }
    }

    private ValueTask<GroupReply> AskAsync(AskedGroup group, List<AskedTopic> topics, string?[] names)
    {
        var keys = new List<OffsetKey>();
        for (var i = 0; i < names.Length; i++)
        {
            if (names[i] is { } name)
            {
                keys.AddRange(topics[i].PartitionIndexes.Select(partition => new OffsetKey(name, partition)));
            }
        }

        return SubmitAsync(group, keys);
    }

    /// <summary>
    /// Reads all committed offsets of a group. Reads them only once if the request repeats the group, because a small request could otherwise
    /// cause a lot of work.
    /// </summary>
    private ValueTask<GroupReply> AskWholeAsync(AskedGroup group, Dictionary<string, Task<GroupReply>> asked)
    {
        if (!asked.TryGetValue(group.GroupId, out var reply))
        {
            reply = SubmitAsync(group, null).AsTask();
            asked.Add(group.GroupId, reply);
        }

        return new(reply);
    }

    private ValueTask<GroupReply> SubmitAsync(AskedGroup group, List<OffsetKey>? keys)
    {
        var number = coordinator.NextRequest();
        return coordinator.SubmitAsync(group.GroupId, new GroupInput.FetchOffsets(number, group.GroupId, keys) { Member = (group.MemberId, group.MemberEpoch) }, number);
    }

    /// <summary>The topic's name; null if its id is unknown.</summary>
    private string? NameOf(short version, AskedTopic topic)
        => version >= FirstWithTopicIds ? coordinator.Metadata.Find(topic.TopicId)?.Name : topic.Name;

    /// <param name="names">For each group, the names of the requested topics, as used in the request to the group.</param>
    private OffsetFetchResponse Respond(short version, bool requireStable, List<AskedGroup> groups, string?[][] names, GroupReply[] replies)
    {
        var response = new OffsetFetchResponse();
        var room = new GroupAnswerRoom();
        for (var i = 0; i < replies.Length; i++)
        {
            var found = room.IsFull ? null : Find(version, requireStable, groups[i], names[i], replies[i]);
            var fits = found is not null && room.TryTake(new OffsetFetchResponse { Groups = [found] }.SizeOf(Math.Max(version, FirstBatchedVersion)));
            response.Groups.Add(fits ? found! : Refused(groups[i], ErrorCode.MessageTooLarge));
        }

        if (version < FirstBatchedVersion)
        {
            ToSingle(version, response);
        }

        return response;
    }

    private FoundGroup Find(short version, bool requireStable, AskedGroup asked, string?[] names, GroupReply reply)
    {
        if (reply is not GroupReply.Fetched { Error: ErrorCode.None } fetched)
        {
            return reply is GroupReply.Fetched ? new() { GroupId = asked.GroupId, ErrorCode = (short)reply.Error } : Refused(asked, reply.Error);
        }

        var group = new FoundGroup { GroupId = asked.GroupId };
        var unstable = requireStable ? fetched.Unstable : null;
        if (asked.Topics is null)
        {
            AddAll(group, fetched, unstable, version);
            return group;
        }

        // The reply has the offsets in the order of the request, without the topics whose id was unknown then. A topic may also have been deleted meanwhile.
        var image = coordinator.Metadata;
        var next = 0;
        for (var i = 0; i < names.Length; i++)
        {
            var topic = asked.Topics[i];
            var known = version >= FirstWithTopicIds ? image.Find(topic.TopicId) : image.Find(topic.Name);
            var partitions = new List<FoundPartition>(topic.PartitionIndexes.Count);
            foreach (var partition in topic.PartitionIndexes)
            {
                var (key, value) = names[i] is null ? default : fetched.Found[next++];
                var isUnknown = version >= FirstWithTopicIds && (names[i] is null || known is null);
                partitions.Add(isUnknown ? Nothing(partition, ErrorCode.UnknownTopicId) : ToPartition(key, value, known, unstable));
            }

            group.Topics.Add(ToAnswer(topic, partitions));
        }

        return group;
    }

    /// <summary>Each partition has the error too, because before version 2 the response has no other field for it.</summary>
    private static FoundGroup Refused(AskedGroup asked, ErrorCode error)
    {
        var group = new FoundGroup { GroupId = asked.GroupId, ErrorCode = (short)error };
        foreach (var topic in asked.Topics ?? [])
        {
            group.Topics.Add(ToAnswer(topic, topic.PartitionIndexes.ConvertAll(p => Nothing(p, error))));
        }

        return group;
    }

    private void AddAll(FoundGroup group, GroupReply.Fetched fetched, IReadOnlySet<OffsetKey>? unstable, short version)
    {
        var image = coordinator.Metadata;
        var topics = new Dictionary<string, FoundTopic>(StringComparer.Ordinal);
        foreach (var (key, value) in fetched.Found)
        {
            var known = image.Find(key.Topic);
            if (!IsOf(value!, known) || (version >= FirstWithTopicIds && known is null))
            {
                continue;
            }

            if (!topics.TryGetValue(key.Topic, out var topic))
            {
                topic = new FoundTopic { Name = key.Topic, TopicId = known?.Id ?? Guid.Empty };
                topics.Add(key.Topic, topic);
                group.Topics.Add(topic);
            }

            topic.Partitions.Add(ToPartition(key, value, known, unstable));
        }
    }

    private static FoundPartition ToPartition(OffsetKey key, CommittedOffset? offset, TopicImage? topic, IReadOnlySet<OffsetKey>? unstable)
        => unstable?.Contains(key) == true ? Nothing(key.Partition, ErrorCode.UnstableOffsetCommit)
            : offset is null || !IsOf(offset, topic) ? Nothing(key.Partition, ErrorCode.None)
            : new()
            {
                PartitionIndex = key.Partition,
                CommittedOffset = offset.Offset,
                CommittedLeaderEpoch = offset.LeaderEpoch,
                Metadata = offset.Metadata,
            };

    /// <summary>Whether the offset belongs to this topic, and not to a deleted one with the same name.</summary>
    private static bool IsOf(CommittedOffset offset, TopicImage? topic) => offset.TopicId == Guid.Empty || offset.TopicId == topic?.Id;

    private static FoundPartition Nothing(int index, ErrorCode error)
        => new() { PartitionIndex = index, CommittedOffset = -1, CommittedLeaderEpoch = -1, Metadata = "", ErrorCode = (short)error };

    private static FoundTopic ToAnswer(AskedTopic topic, List<FoundPartition> partitions)
        => new() { Name = topic.Name, TopicId = topic.TopicId, Partitions = partitions };

    /// <summary>Moves the only group's result to the fields of older versions.</summary>
    private static void ToSingle(short version, OffsetFetchResponse response)
    {
        var group = response.Groups[0];
        response.ErrorCode = group.ErrorCode;
        foreach (var topic in group.Topics)
        {
            response.Topics.Add(new()
            {
                Name = topic.Name,
                Partitions = topic.Partitions.ConvertAll(p => new OffsetFetchResponse.OffsetFetchResponseTopic.OffsetFetchResponsePartition
                {
                    PartitionIndex = p.PartitionIndex,
                    CommittedOffset = p.CommittedOffset,
                    CommittedLeaderEpoch = p.CommittedLeaderEpoch,
                    Metadata = p.Metadata,
                    ErrorCode = p.ErrorCode,
                }),
            });
        }

        response.Groups.Clear();
    }
}

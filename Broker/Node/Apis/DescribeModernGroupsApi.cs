using Broker.Core.Groups;
using Broker.Core.Groups.Modern;
using Broker.Node.Groups;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Broker.Node.Apis;

/// <summary>Describes consumer groups or share groups. Those that do not fit into the response get the error MESSAGE_TOO_LARGE.</summary>
internal abstract class DescribeModernGroupsApi<TRequest, TResponse, TGroup>(GroupCoordinator coordinator, GroupType type) : Api<TRequest, TResponse>
    where TRequest : class, IWireMessage<TRequest>, new()
    where TResponse : class, IWireMessage<TResponse>, new()
{
    protected abstract TResponse Response(List<TGroup> groups);

    protected abstract TGroup Refused(string groupId, ErrorCode error, string? message);

    protected abstract TGroup Described(string groupId, GroupReply.DescribedModern group, int operations);

    /// <summary>The partitions of the topics that still exist.</summary>
    protected IEnumerable<(Guid Id, string Name, List<int> Indexes)> Named(IEnumerable<PartitionId> partitions) => PartitionId.ByTopic(partitions)
        .Select(topic => (topic.TopicId, Name: coordinator.Metadata.Find(topic.TopicId)?.Name ?? "", topic.Indexes)).Where(static topic => topic.Name.Length > 0);

    protected async ValueTask<TResponse?> DescribeAsync(short version, List<string> groupIds, bool withOperations)
    {
        var (groups, room) = (new List<TGroup>(), new GroupAnswerRoom());
        foreach (var id in groupIds)
        {
            var reply = room.IsFull ? new GroupReply.Plain(ErrorCode.MessageTooLarge)
                : id.Length == 0 ? new GroupReply.Plain(ErrorCode.InvalidGroupId)
                : await coordinator.SubmitAsync(type, id, number => new GroupInput.DescribeModern(number, id, type)).ConfigureAwait(false);
            var group = reply is GroupReply.DescribedModern found
                ? Described(id, found, withOperations ? AuthorizedOperations.OfGroup : AuthorizedOperations.NotAsked)
                : Refused(id, reply.Error, (reply as GroupReply.Denied)?.Message);
            groups.Add(room.TryTake(Response([group]).SizeOf(version)) ? group : Refused(id, ErrorCode.MessageTooLarge, null));
        }

        return Response(groups);
    }
}

/// <summary>ConsumerGroupDescribe (KIP-848).</summary>
internal sealed class ConsumerGroupDescribeApi(GroupCoordinator coordinator)
    : DescribeModernGroupsApi<ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, ConsumerGroupDescribeResponse.DescribedGroup>(coordinator, GroupType.Consumer)
{
    protected override ValueTask<ConsumerGroupDescribeResponse?> HandleAsync(RequestContext context, ConsumerGroupDescribeRequest request)
        => DescribeAsync(context.Version, request.GroupIds, request.IncludeAuthorizedOperations);

    protected override ConsumerGroupDescribeResponse Response(List<ConsumerGroupDescribeResponse.DescribedGroup> groups) => new() { Groups = groups };

    protected override ConsumerGroupDescribeResponse.DescribedGroup Refused(string groupId, ErrorCode error, string? message)
        => new() { GroupId = groupId, ErrorCode = (short)error, ErrorMessage = message };

    protected override ConsumerGroupDescribeResponse.DescribedGroup Described(string groupId, GroupReply.DescribedModern group, int operations) => new()
    {
        GroupId = groupId,
        GroupState = group.State.ToString(),
        GroupEpoch = group.Epoch,
        AssignmentEpoch = group.AssignmentEpoch,
        AssignorName = group.Assignor,
        AuthorizedOperations = operations,
        Members = [.. group.Members.Select(member => new ConsumerGroupDescribeResponse.Member
        {
            MemberId = member.MemberId,
            InstanceId = member.Subscription.InstanceId,
            RackId = member.Subscription.RackId,
            MemberEpoch = member.Current.Epoch,
            ClientId = member.Subscription.ClientId,
            ClientHost = member.Subscription.ClientHost,
            SubscribedTopicNames = [.. member.Subscription.Topics],
            SubscribedTopicRegex = member.Subscription.Pattern,
            Assignment = ToMessage(member.Current.Assigned.Keys),
            TargetAssignment = ToMessage(member.Target),
            MemberType = (sbyte)(member.Subscription.Classic is null ? 1 : 0),
        })],
    };

    private ConsumerGroupDescribeResponse.MemberAssignment ToMessage(IEnumerable<PartitionId> partitions) => new()
    {
        TopicPartitions = [.. Named(partitions).Select(static t => new ConsumerGroupDescribeResponse.AssignedTopic { TopicId = t.Id, TopicName = t.Name, Partitions = t.Indexes })],
    };
}

/// <summary>ShareGroupDescribe (KIP-932).</summary>
internal sealed class ShareGroupDescribeApi(GroupCoordinator coordinator)
    : DescribeModernGroupsApi<ShareGroupDescribeRequest, ShareGroupDescribeResponse, ShareGroupDescribeResponse.DescribedGroup>(coordinator, GroupType.Share)
{
    protected override ValueTask<ShareGroupDescribeResponse?> HandleAsync(RequestContext context, ShareGroupDescribeRequest request)
        => DescribeAsync(context.Version, request.GroupIds, request.IncludeAuthorizedOperations);

    protected override ShareGroupDescribeResponse Response(List<ShareGroupDescribeResponse.DescribedGroup> groups) => new() { Groups = groups };

    protected override ShareGroupDescribeResponse.DescribedGroup Refused(string groupId, ErrorCode error, string? message)
        => new() { GroupId = groupId, ErrorCode = (short)error, ErrorMessage = message };

    protected override ShareGroupDescribeResponse.DescribedGroup Described(string groupId, GroupReply.DescribedModern group, int operations) => new()
    {
        GroupId = groupId,
        GroupState = group.State.ToString(),
        GroupEpoch = group.Epoch,
        AssignmentEpoch = group.AssignmentEpoch,
        AssignorName = group.Assignor,
        AuthorizedOperations = operations,
        Members = [.. group.Members.Select(member => new ShareGroupDescribeResponse.Member
        {
            MemberId = member.MemberId,
            RackId = member.Subscription.RackId,
            MemberEpoch = member.Current.Epoch,
            ClientId = member.Subscription.ClientId,
            ClientHost = member.Subscription.ClientHost,
            SubscribedTopicNames = [.. member.Subscription.Topics],
            Assignment = new()
            {
                TopicPartitions = [.. Named(member.Current.Assigned.Keys)
                    .Select(static t => new ShareGroupDescribeResponse.AssignedTopic { TopicId = t.Id, TopicName = t.Name, Partitions = t.Indexes })],
            },
        })],
    };
}

using Federation.Core.Tenancy;
using Federation.Gateway.Connections;
using Federation.Gateway.Subscriptions;
using Federation.Gateway.Upstream;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;
using DescribedGroup = Protocol.Wire.Messages.ConsumerGroupDescribeResponse.DescribedGroup;

namespace Federation.Gateway.Apis;

/// <summary>ConsumerGroupHeartbeat: the cluster never gets a client's regular expression, only the topics that it matches (<see cref="PatternSubscriptions"/>).</summary>
internal sealed class ConsumerGroupHeartbeatApi : CoordinatorApi<ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse>
{
    /// <summary>
    /// A member that has come from another region, or whose bundle has moved, finds no group. Clients give up after GROUP_ID_NOT_FOUND, but join again after UNKNOWN_MEMBER_ID.
    /// </summary>
    public static short ForMember(short error, int memberEpoch) => error == (short)ErrorCode.GroupIdNotFound && memberEpoch > 0 ? (short)ErrorCode.UnknownMemberId : error;

    protected override string CoordinatorKey(ConsumerGroupHeartbeatRequest request) => request.GroupId;

    protected override short ErrorOf(ConsumerGroupHeartbeatResponse response) => response.ErrorCode;

    protected override ConsumerGroupHeartbeatResponse Refused(GatewayRequest r, ConsumerGroupHeartbeatRequest request, ErrorCode error) =>
        new() { ErrorCode = (short)error, ErrorMessage = r.Access?.Refusal };

    protected override async ValueTask<Answer> ServeAsync(GatewayRequest r, ConsumerGroupHeartbeatRequest request)
    {
        if (await r.Connection.Patterns.ResolveAsync(r, request).ConfigureAwait(false) is { } refusal)
        {
            return r.Write(refusal);
        }

        if (r.Connection.Members.HasMissedTopic(r, request.GroupId, request.MemberId, request.MemberEpoch))
        {
            return r.Write(Refused(r, request, ErrorCode.FencedMemberEpoch));
        }

        request.SubscribedTopicNames ??=
            await r.Connection.Members.RenewAsync(r, request.GroupId, request.MemberId, request.MemberEpoch).ConfigureAwait(false);
        return await base.ServeAsync(r, request).ConfigureAwait(false);
    }

    protected override async ValueTask CompleteAsync(
        GatewayRequest r, ConsumerGroupHeartbeatRequest request, ConsumerGroupHeartbeatResponse response)
    {
        var (member, assigned) = ((request.GroupId, response.MemberId ?? request.MemberId), response.Assignment?.TopicPartitions);
        var sent = response.ErrorCode == 0 ? request.SubscribedTopicNames : null;
        var foreign = await r.Connection.Members.ConfirmAsync(r, member, sent, assigned?.Select(static topic => topic.TopicId))
            .ConfigureAwait(false);
        assigned?.RemoveAll(topic => foreign.Contains(topic.TopicId));
    }

    protected override void Change(GatewayRequest r, ConsumerGroupHeartbeatRequest request, ConsumerGroupHeartbeatResponse response)
    {
        response.ErrorCode = ForMember(response.ErrorCode, request.MemberEpoch);
        response.HeartbeatIntervalMs = Steering.PaceStep.IntervalMs(r, request.GroupId, response.HeartbeatIntervalMs);
        if (response.ErrorCode == 0)
        {
            r.Connection.Patterns.Confirm();
        }
    }
}

/// <summary>ConsumerGroupDescribe: a member with a regular expression is shown with that, and with the topics that it matches.</summary>
internal sealed class ConsumerGroupDescribeApi : GroupsApi<ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, string, DescribedGroup>
{
    protected override List<string> Groups(GatewayRequest r, ConsumerGroupDescribeRequest request) => request.GroupIds;

    protected override string GroupId(string group) => group;

    protected override ConsumerGroupDescribeRequest With(ConsumerGroupDescribeRequest request, List<string> groups) =>
        new() { GroupIds = groups, IncludeAuthorizedOperations = request.IncludeAuthorizedOperations };

    protected override List<DescribedGroup> Answers(ConsumerGroupDescribeResponse response) => response.Groups;

    protected override bool IsElsewhere(ConsumerGroupDescribeResponse response) => response.Groups.Exists(static group => CoordinatorTable.IsElsewhere(group.ErrorCode));

    protected override DescribedGroup Refused(string group, ErrorCode error) => new() { GroupId = group, ErrorCode = (short)error };

    protected override void Merge(ConsumerGroupDescribeResponse into, ConsumerGroupDescribeResponse part) => into.ThrottleTimeMs = Throttle(into.ThrottleTimeMs, part.ThrottleTimeMs);

    protected override void Clean(GatewayRequest r, ConsumerGroupDescribeResponse response)
    {
        foreach (var member in response.Groups.SelectMany(static group => group.Members).Where(static member => member.SubscribedTopicRegex is not null))
        {
            member.SubscribedTopicRegex = StoredPattern.Read(member.SubscribedTopicRegex);
        }
    }
}

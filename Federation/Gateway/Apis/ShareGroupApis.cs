using Federation.Core.Tenancy.Accounts;
using Federation.Gateway.Connections;
using Federation.Gateway.Upstream;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;
using AskedGroup = Protocol.Wire.Messages.DescribeShareGroupOffsetsRequest.AskedGroup;
using DescribedGroup = Protocol.Wire.Messages.ShareGroupDescribeResponse.DescribedGroup;
using GroupResult = Protocol.Wire.Messages.DescribeShareGroupOffsetsResponse.GroupResult;

namespace Federation.Gateway.Apis;

/// <summary>ShareGroupHeartbeat. The groups of a bundle are coordinated in its home, but a share group's coordinator must be in the cluster from which it reads.</summary>
internal sealed class ShareGroupHeartbeatApi : CoordinatorApi<ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse>
{
    /// <summary>Why a share group cannot have this id; null if it can.</summary>
    public static string? WhyBundled(GatewayRequest r, string group) =>
        BundleRoutes.OfId(r, group) is null ? null : "This group id belongs to a bundle, and a share group cannot be in one. Choose an id without the bundle's prefix.";

    protected override string CoordinatorKey(ShareGroupHeartbeatRequest request) => request.GroupId;

    protected override short ErrorOf(ShareGroupHeartbeatResponse response) => response.ErrorCode;

    protected override ShareGroupHeartbeatResponse Refused(GatewayRequest r, ShareGroupHeartbeatRequest request, ErrorCode error) =>
        new() { ErrorCode = (short)error, ErrorMessage = r.Access?.Refusal };

    protected override async ValueTask<Answer> ServeAsync(GatewayRequest r, ShareGroupHeartbeatRequest request)
    {
        r.Connection.NoteUse(UseKind.Commit, request.GroupId);
        if (WhyBundled(r, request.GroupId) is { } why)
        {
            return r.Write(new ShareGroupHeartbeatResponse { ErrorCode = (short)ErrorCode.InvalidRequest, ErrorMessage = why });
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
        GatewayRequest r, ShareGroupHeartbeatRequest request, ShareGroupHeartbeatResponse response)
    {
        var (member, assigned) = ((request.GroupId, response.MemberId ?? request.MemberId), response.Assignment?.TopicPartitions);
        var sent = response.ErrorCode == 0 ? request.SubscribedTopicNames : null;
        var foreign = await r.Connection.Members.ConfirmAsync(r, member, sent, assigned?.Select(static topic => topic.TopicId))
            .ConfigureAwait(false);
        assigned?.RemoveAll(topic => foreign.Contains(topic.TopicId));
    }

    protected override void Change(GatewayRequest r, ShareGroupHeartbeatRequest request, ShareGroupHeartbeatResponse response)
    {
        response.ErrorCode = ConsumerGroupHeartbeatApi.ForMember(response.ErrorCode, request.MemberEpoch);
        response.HeartbeatIntervalMs = Steering.PaceStep.IntervalMs(r, request.GroupId, response.HeartbeatIntervalMs);
    }
}

/// <summary>ShareGroupDescribe.</summary>
internal sealed class ShareGroupDescribeApi : GroupsApi<ShareGroupDescribeRequest, ShareGroupDescribeResponse, string, DescribedGroup>
{
    protected override List<string> Groups(GatewayRequest r, ShareGroupDescribeRequest request) => request.GroupIds;

    protected override string GroupId(string group) => group;

    protected override ShareGroupDescribeRequest With(ShareGroupDescribeRequest request, List<string> groups) =>
        new() { GroupIds = groups, IncludeAuthorizedOperations = request.IncludeAuthorizedOperations };

    protected override List<DescribedGroup> Answers(ShareGroupDescribeResponse response) => response.Groups;

    protected override bool IsElsewhere(ShareGroupDescribeResponse response) => response.Groups.Exists(static group => CoordinatorTable.IsElsewhere(group.ErrorCode));

    protected override DescribedGroup Refused(string group, ErrorCode error) => new() { GroupId = group, ErrorCode = (short)error };

    protected override void Merge(ShareGroupDescribeResponse into, ShareGroupDescribeResponse part) => into.ThrottleTimeMs = Throttle(into.ThrottleTimeMs, part.ThrottleTimeMs);
}

/// <summary>DescribeShareGroupOffsets.</summary>
internal sealed class DescribeShareGroupOffsetsApi : GroupsApi<DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse, AskedGroup, GroupResult>
{
    protected override List<AskedGroup> Groups(GatewayRequest r, DescribeShareGroupOffsetsRequest request) => request.Groups;

    protected override string GroupId(AskedGroup group) => group.GroupId;

    protected override DescribeShareGroupOffsetsRequest With(DescribeShareGroupOffsetsRequest request, List<AskedGroup> groups) => new() { Groups = groups };

    protected override List<GroupResult> Answers(DescribeShareGroupOffsetsResponse response) => response.Groups;

    protected override bool IsElsewhere(DescribeShareGroupOffsetsResponse response) => response.Groups.Exists(static group => CoordinatorTable.IsElsewhere(group.ErrorCode));

    protected override GroupResult Refused(AskedGroup group, ErrorCode error) => new() { GroupId = group.GroupId, ErrorCode = (short)error };

    protected override void Merge(DescribeShareGroupOffsetsResponse into, DescribeShareGroupOffsetsResponse part) =>
        into.ThrottleTimeMs = Throttle(into.ThrottleTimeMs, part.ThrottleTimeMs);
}

/// <summary>AlterShareGroupOffsets.</summary>
internal sealed class AlterShareGroupOffsetsApi : CoordinatorApi<AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse>
{
    protected override string CoordinatorKey(AlterShareGroupOffsetsRequest request) => request.GroupId;

    protected override short ErrorOf(AlterShareGroupOffsetsResponse response) => response.ErrorCode;

    protected override AlterShareGroupOffsetsResponse Refused(GatewayRequest r, AlterShareGroupOffsetsRequest request, ErrorCode error) =>
        new() { ErrorCode = (short)error, ErrorMessage = error == ErrorCode.GroupAuthorizationFailed ? r.Access?.Refusal : null };

    protected override ValueTask<Answer> ServeAsync(GatewayRequest r, AlterShareGroupOffsetsRequest request) => ShareGroupHeartbeatApi.WhyBundled(r, request.GroupId) is { } why
        ? new(r.Write(new AlterShareGroupOffsetsResponse { ErrorCode = (short)ErrorCode.InvalidRequest, ErrorMessage = why }))
        : base.ServeAsync(r, request);
}

/// <summary>DeleteShareGroupOffsets.</summary>
internal sealed class DeleteShareGroupOffsetsApi : CoordinatorApi<DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsResponse>
{
    protected override string CoordinatorKey(DeleteShareGroupOffsetsRequest request) => request.GroupId;

    protected override short ErrorOf(DeleteShareGroupOffsetsResponse response) => response.ErrorCode;

    protected override DeleteShareGroupOffsetsResponse Refused(GatewayRequest r, DeleteShareGroupOffsetsRequest request, ErrorCode error) =>
        new() { ErrorCode = (short)error, ErrorMessage = error == ErrorCode.GroupAuthorizationFailed ? r.Access?.Refusal : null };
}

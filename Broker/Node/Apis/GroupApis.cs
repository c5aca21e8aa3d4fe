using Broker.Node.Groups;

namespace Broker.Node.Apis;

/// <summary>The APIs of groups and their offsets, for the node's <see cref="ApiTable"/>.</summary>
internal static class GroupApis
{
    public static IReadOnlyList<IApi> Create(GroupCoordinator coordinator) =>
    [
        new JoinGroupApi(coordinator),
        new SyncGroupApi(coordinator),
        new HeartbeatApi(coordinator),
        new LeaveGroupApi(coordinator),
        new OffsetCommitApi(coordinator),
        new OffsetFetchApi(coordinator),
        new OffsetDeleteApi(coordinator),
        new DescribeGroupsApi(coordinator),
        new ListGroupsApi(coordinator),
        new DeleteGroupsApi(coordinator),
        new ConsumerGroupHeartbeatApi(coordinator),
        new ConsumerGroupDescribeApi(coordinator),
        new ShareGroupHeartbeatApi(coordinator),
        new ShareGroupDescribeApi(coordinator),
        new AlterShareGroupOffsetsApi(coordinator),
        new DeleteShareGroupOffsetsApi(coordinator),
    ];
}

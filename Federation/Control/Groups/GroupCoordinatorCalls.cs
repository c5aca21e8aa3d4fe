using System.Net;
using Federation.Core.Consumers;
using Kernel.Ids;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Control.Groups;

/// <summary>The requests that change one group, of any type, at its coordinator. Names are the cluster's. Methods throw <see cref="IOException"/> when the broker does not answer.</summary>
internal sealed class GroupCoordinatorCalls(ClusterClient calls, DnsEndPoint coordinator, string group)
{
    // The highest versions that this class understands.
    private const short LeaveGroupVersion = 4;
    private const short HeartbeatVersion = 1;
    private const short OffsetCommitVersion = 9;
    private const short AlterShareOffsetsVersion = 0;
    private const short DeleteGroupsVersion = 2;

    private const int LeavingEpoch = -1;

    /// <summary>Null while the group has no coordinator.</summary>
    public static async Task<GroupCoordinatorCalls?> FindAsync(ClusterClient calls, string group, CancellationToken cancel) =>
        await calls.FindCoordinatorAsync(group, cancel).ConfigureAwait(false) is { } broker ? new(calls, broker, group) : null;

    /// <summary>The group with its members and offsets.</summary>
    public Task<GroupsSample> ReadAsync(CancellationToken cancel) => ClusterGroups.ReadAsync(calls, [coordinator], name => name == group, cancel);

    /// <summary>Removes members in their own name. Errors are ignored: a member may have left, and the next request shows whether the group is empty.</summary>
    public async Task RemoveAsync(IReadOnlyList<GroupMember> members, CancellationToken cancel)
    {
        var classic = members.Where(static member => member.Type == GroupType.Classic)
            .Select(static member => new LeaveGroupRequest.MemberIdentity { MemberId = member.Id, GroupInstanceId = member.InstanceId }).ToList();
        if (classic.Count > 0)
        {
            using var left = await calls.CallAsync<LeaveGroupRequest, LeaveGroupResponse>(coordinator, new() { GroupId = group, Members = classic }, LeaveGroupVersion, cancel)
                .ConfigureAwait(false);
        }

        foreach (var member in members.Where(static member => member.Type == GroupType.Consumer))
        {
            var leave = new ConsumerGroupHeartbeatRequest { GroupId = group, MemberId = member.Id, InstanceId = member.InstanceId, MemberEpoch = LeavingEpoch };
            using var left = await calls.CallAsync<ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse>(coordinator, leave, HeartbeatVersion, cancel).ConfigureAwait(false);
        }

        foreach (var member in members.Where(static member => member.Type == GroupType.Share))
        {
            var leave = new ShareGroupHeartbeatRequest { GroupId = group, MemberId = member.Id, MemberEpoch = LeavingEpoch };
            using var left = await calls.CallAsync<ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse>(coordinator, leave, HeartbeatVersion, cancel).ConfigureAwait(false);
        }
    }

    /// <summary>Sets offsets of the group, which must have no members. Returns the first error.</summary>
    public async Task<ErrorCode> SetOffsetsAsync(bool isShare, IEnumerable<PartitionOffset> offsets, CancellationToken cancel)
    {
        var topics = offsets.GroupBy(static offset => offset.Partition.Topic);
        if (isShare)
        {
            var alter = new AlterShareGroupOffsetsRequest { GroupId = group };
            foreach (var topic in topics)
            {
                alter.Topics.Add(new() { TopicName = topic.Key });
                topic.ToList().ForEach(at => alter.Topics[^1].Partitions.Add(new() { PartitionIndex = at.Partition.Partition, StartOffset = at.Offset }));
            }

            using var altered = await calls.CallAsync<AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse>(coordinator, alter, AlterShareOffsetsVersion, cancel).ConfigureAwait(false);
            return FirstOf(altered.Message.Responses.SelectMany(static topic => topic.Partitions).Select(static p => p.ErrorCode).Prepend(altered.Message.ErrorCode));
        }

        var commit = new OffsetCommitRequest { GroupId = group };
        foreach (var topic in topics)
        {
            commit.Topics.Add(new() { Name = topic.Key });
            topic.ToList().ForEach(at => commit.Topics[^1].Partitions.Add(new() { PartitionIndex = at.Partition.Partition, CommittedOffset = at.Offset, CommittedMetadata = at.Metadata ?? "" }));
        }

        using var committed = await calls.CallAsync<OffsetCommitRequest, OffsetCommitResponse>(coordinator, commit, OffsetCommitVersion, cancel).ConfigureAwait(false);
        return FirstOf(committed.Message.Topics.SelectMany(static topic => topic.Partitions).Select(static p => p.ErrorCode));
    }

    /// <summary>Deletes the group, which must have no members.</summary>
    public async Task<ErrorCode> DeleteAsync(CancellationToken cancel)
    {
        using var deleted = await calls.CallAsync<DeleteGroupsRequest, DeleteGroupsResponse>(coordinator, new() { GroupsNames = [group] }, DeleteGroupsVersion, cancel).ConfigureAwait(false);
        return FirstOf(deleted.Message.Results.Select(static result => result.ErrorCode));
    }

    private static ErrorCode FirstOf(IEnumerable<short> errors) => (ErrorCode)errors.FirstOrDefault(static error => error != 0);
}

/// <summary>An offset in a partition.</summary>
public sealed record PartitionOffset(TopicPartition Partition, long Offset)
{
    /// <inheritdoc cref="SampledOffset.Metadata"/>
    internal string? Metadata { get; init; }
}

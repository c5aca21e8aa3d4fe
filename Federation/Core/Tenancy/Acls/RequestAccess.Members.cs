using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Core.Tenancy.Acls;

/// <summary>Requests about the groups of KIP-848, and about share groups.</summary>
public sealed partial class RequestAccess
{
    /// <summary>The error for a partition of a share session, which has only the topic's id. A session has partitions that its present request does not name.</summary>
    public ErrorCode CheckRead(Guid topicId)
    {
        var error = Topic(AclOperation.Read, null, topicId);
        Refusal ??= error == ErrorCode.None ? null : _denied.Why;
        return error;
    }

    private ErrorCode Member(string group, List<string>? topics) => Group(AclOperation.Read, group) is var refused and not ErrorCode.None ? refused
        : (topics ?? []).Select(topic => Topic(AclOperation.Describe, topic)).FirstOrDefault(static error => error != ErrorCode.None);

    private ErrorCode Take(ConsumerGroupDescribeRequest request)
    {
        Take<string, ConsumerGroupDescribeResponse>(
            request.GroupIds,
            group => Group(AclOperation.Describe, group),
            (response, group, error, denied) => response.Groups.Add(new() { GroupId = group, ErrorCode = error, ErrorMessage = denied.Why }));
        return ErrorCode.None;
    }

    private ErrorCode Take(ShareGroupDescribeRequest request)
    {
        Take<string, ShareGroupDescribeResponse>(
            request.GroupIds,
            group => Group(AclOperation.Describe, group),
            (response, group, error, denied) => response.Groups.Add(new() { GroupId = group, ErrorCode = error, ErrorMessage = denied.Why }));
        return ErrorCode.None;
    }

    private ErrorCode Take(DescribeShareGroupOffsetsRequest request)
    {
        _groupsForAll = [.. request.Groups.Where(static group => group.Topics is null).Select(static group => group.GroupId)];
        Take<DescribeShareGroupOffsetsRequest.AskedGroup, DescribeShareGroupOffsetsResponse>(
            request.Groups,
            group => Group(AclOperation.Describe, group.GroupId),
            (response, group, error, denied) => response.Groups.Add(new() { GroupId = group.GroupId, ErrorCode = error, ErrorMessage = denied.Why }));
        return ErrorCode.None;
    }

    private ErrorCode Take(AlterShareGroupOffsetsRequest request)
    {
        if (Group(AclOperation.Read, request.GroupId) is var refused and not ErrorCode.None)
        {
            return refused;
        }

        Take<AlterShareGroupOffsetsRequest.AskedTopic, AlterShareGroupOffsetsResponse>(
            request.Topics,
            topic => Topic(AclOperation.Read, topic.TopicName),
            (response, topic, error, denied) => response.Responses.Add(new()
            {
                TopicName = topic.TopicName,
                Partitions = topic.Partitions.ConvertAll(p => new AlterShareGroupOffsetsResponse.PartitionResult { PartitionIndex = p.PartitionIndex, ErrorCode = error, ErrorMessage = denied.Why }),
            }));
        return ErrorCode.None;
    }

    private ErrorCode Take(DeleteShareGroupOffsetsRequest request)
    {
        if (Group(AclOperation.Delete, request.GroupId) is var refused and not ErrorCode.None)
        {
            return refused;
        }

        Take<DeleteShareGroupOffsetsRequest.AskedTopic, DeleteShareGroupOffsetsResponse>(
            request.Topics,
            topic => Topic(AclOperation.Read, topic.TopicName),
            (response, topic, error, denied) => response.Responses.Add(new() { TopicName = topic.TopicName, ErrorCode = error, ErrorMessage = denied.Why }));
        return ErrorCode.None;
    }

    private void Filter(ConsumerGroupDescribeResponse response) => response.Groups = response.Groups.ConvertAll(group =>
    {
        group.AuthorizedOperations = OfGroup(group.AuthorizedOperations, group.GroupId);
        var topics = group.Members.SelectMany(static m => m.Assignment.TopicPartitions.Concat(m.TargetAssignment.TopicPartitions).Select(static t => t.TopicName).Concat(m.SubscribedTopicNames));
        return WhyHidden(topics) is { } why ? new() { GroupId = group.GroupId, ErrorCode = (short)ErrorCode.TopicAuthorizationFailed, ErrorMessage = why } : group;
    });

    private void Filter(ShareGroupDescribeResponse response) => response.Groups = response.Groups.ConvertAll(group =>
    {
        group.AuthorizedOperations = OfGroup(group.AuthorizedOperations, group.GroupId);
        var topics = group.Members.SelectMany(static m => m.Assignment.TopicPartitions.Select(static t => t.TopicName).Concat(m.SubscribedTopicNames));
        return WhyHidden(topics) is { } why ? new() { GroupId = group.GroupId, ErrorCode = (short)ErrorCode.TopicAuthorizationFailed, ErrorMessage = why } : group;
    });

    private void Filter(DescribeShareGroupOffsetsResponse response) => response.Groups.ForEach(group => Filter(
        group.Topics, _groupsForAll.Contains(group.GroupId), topic => Topic(AclOperation.Describe, topic.TopicName), static (topic, error) =>
        {
            topic.TopicId = Guid.Empty;
            topic.Partitions = topic.Partitions.ConvertAll(p => new DescribeShareGroupOffsetsResponse.PartitionResult { PartitionIndex = p.PartitionIndex, StartOffset = -1, ErrorCode = error });
        }));

    /// <summary>As in Kafka, a client sees a group only if it may describe all its topics. It must not learn which one it may not.</summary>
    private string? WhyHidden(IEnumerable<string> topics) => topics.Distinct().All(topic => May(AclOperation.Describe, AclResource.Topic, topic))
        ? null
        : new Denial(principal, AclOperation.Describe, AclResource.Topic, "").Why;

    private int OfGroup(int operations, string group) => operations == int.MinValue ? operations : operations & Allowed(GroupOperations, AclResource.Group, group);
}

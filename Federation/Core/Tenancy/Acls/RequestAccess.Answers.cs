using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Federation.Core.Tenancy.Acls;

/// <summary>Filters responses that may contain topics or groups that the request did not name.</summary>
public sealed partial class RequestAccess
{
    private static readonly AclOperation[] TopicOperations =
    [
        AclOperation.Read, AclOperation.Write, AclOperation.Create, AclOperation.Delete, AclOperation.Alter, AclOperation.Describe,
        AclOperation.DescribeConfigs, AclOperation.AlterConfigs,
    ];

    private static readonly AclOperation[] GroupOperations =
        [AclOperation.Read, AclOperation.Delete, AclOperation.Describe, AclOperation.DescribeConfigs, AclOperation.AlterConfigs];

    private static readonly AclOperation[] ClusterOperations =
    [
        AclOperation.Create, AclOperation.Alter, AclOperation.Describe, AclOperation.ClusterAction, AclOperation.DescribeConfigs, AclOperation.AlterConfigs,
        AclOperation.IdempotentWrite,
    ];

    private HashSet<string> _groupsForAll = [];

    private void Filter(IWireMessage response)
    {
        switch (response)
        {
            case MetadataResponse metadata:
                Filter(metadata);
                break;
            case DescribeClusterResponse cluster:
                cluster.ClusterAuthorizedOperations = OfCluster(cluster.ClusterAuthorizedOperations);
                break;
            case FetchResponse fetch:
                Filter(fetch);
                break;

            // As in Kafka, clients that may describe the cluster see all groups.
            case ListGroupsResponse list when !May(AclOperation.Describe, AclResource.Cluster, Acl.ClusterName):
                list.Groups.RemoveAll(group => Group(AclOperation.Describe, group.GroupId) != ErrorCode.None);
                break;
            case DescribeGroupsResponse groups:
                groups.Groups.ForEach(group => group.AuthorizedOperations = OfGroup(group.AuthorizedOperations, group.GroupId));
                break;
            case ConsumerGroupDescribeResponse groups:
                Filter(groups);
                break;
            case ShareGroupDescribeResponse groups:
                Filter(groups);
                break;
            case DescribeShareGroupOffsetsResponse offsets:
                Filter(offsets);
                break;
            case ListTransactionsResponse transactions:
                transactions.TransactionStates.RemoveAll(transaction => !May(AclOperation.Describe, AclResource.TransactionalId, transaction.TransactionalId));
                break;
            case DescribeTransactionsResponse transactions:
                transactions.TransactionStates.ForEach(transaction => transaction.Topics.RemoveAll(topic => !May(AclOperation.Describe, AclResource.Topic, topic.Topic)));
                break;
            case OffsetFetchResponse offsets:
                Filter(offsets);
                break;
            case DescribeTopicPartitionsResponse partitions:
                Filter(partitions);
                break;
        }
    }

    /// <summary>The client's part of the cluster's operations. As in Kafka, it has none if it may not describe the cluster.</summary>
    private int OfCluster(int operations) => operations == int.MinValue ? operations
        : Cluster(AclOperation.Describe) != ErrorCode.None ? 0
        : operations & Allowed(ClusterOperations, AclResource.Cluster, Acl.ClusterName);

    private void Filter(MetadataResponse response)
    {
        response.ClusterAuthorizedOperations = OfCluster(response.ClusterAuthorizedOperations);
        if (_asksForAll)
        {
            response.Topics.RemoveAll(topic => topic.Name is { } name && Topic(AclOperation.Describe, name) != ErrorCode.None);
        }

        foreach (var topic in response.Topics.Where(static topic => topic.Name is not null))
        {
            // If the client asked by topic id but may not describe the topic, it must not learn the name.
            if (Topic(AclOperation.Describe, topic.Name) != ErrorCode.None)
            {
                topic.Name = topic.TopicId == Guid.Empty ? topic.Name : null;
                topic.ErrorCode = (short)ErrorCode.TopicAuthorizationFailed;
                topic.Partitions = [];
                topic.TopicAuthorizedOperations = int.MinValue;
            }
            else if (topic.TopicAuthorizedOperations != int.MinValue)
            {
                topic.TopicAuthorizedOperations &= Allowed(TopicOperations, AclResource.Topic, topic.Name!);
            }
        }
    }

    private void Filter(DescribeTopicPartitionsResponse response)
    {
        if (_asksForAll)
        {
            response.Topics.RemoveAll(topic => Topic(AclOperation.Describe, topic.Name) != ErrorCode.None);
        }

        foreach (var topic in response.Topics.Where(static topic => topic.TopicAuthorizedOperations != int.MinValue))
        {
            topic.TopicAuthorizedOperations &= Allowed(TopicOperations, AclResource.Topic, topic.Name ?? "");
        }
    }

    private void Filter(FetchResponse response)
    {
        foreach (var topic in response.Responses)
        {
            if (Topic(AclOperation.Read, topic.Topic, topic.TopicId) is var error and not ErrorCode.None)
            {
                Refusal ??= _denied.Why;
                topic.Partitions = topic.Partitions.ConvertAll(p => new FetchResponse.FetchableTopicResponse.PartitionData
                {
                    PartitionIndex = p.PartitionIndex,
                    ErrorCode = (short)error,
                    HighWatermark = -1,
                    Records = WireRecords.Empty,
                });
            }
        }
    }

    private void Filter(OffsetFetchResponse response)
    {
        Filter(response.Topics, _asksForAll, topic => Topic(AclOperation.Describe, topic.Name), static (topic, error) => topic.Partitions.ForEach(p =>
        {
            p.ErrorCode = error;
            p.CommittedOffset = -1;
            p.Metadata = "";
        }));
        foreach (var group in response.Groups)
        {
            var isAll = _groupsForAll.Contains(group.GroupId);
            Filter(group.Topics, isAll, topic => Topic(AclOperation.Describe, topic.Name, topic.TopicId), static (topic, error) => topic.Partitions.ForEach(p =>
            {
                p.ErrorCode = error;
                p.CommittedOffset = -1;
                p.Metadata = "";
            }));
        }
    }

    /// <summary>If the request named the topics, forbidden ones get an error. If it asked for all topics, they are left out.</summary>
    private static void Filter<T>(List<T> topics, bool isAll, Func<T, ErrorCode> check, Action<T, short> refuse) => topics.RemoveAll(topic =>
    {
        var error = check(topic);
        if (error != ErrorCode.None && !isAll)
        {
            refuse(topic, (short)error);
        }

        return error != ErrorCode.None && isAll;
    });

    /// <summary>The operations that are allowed, as a set of bits by their numbers (KIP-430).</summary>
    private int Allowed(AclOperation[] operations, AclResource resource, string name)
    {
        var bits = 0;
        foreach (var operation in operations)
        {
            bits |= May(operation, resource, name) ? 1 << (int)operation : 0;
        }

        return bits;
    }
}

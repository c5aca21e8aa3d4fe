using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Core.Tenancy.Acls;

/// <summary>Requests about transactions and producers.</summary>
public sealed partial class RequestAccess
{
    /// <summary>As in Kafka, a request adds all of its partitions or none.</summary>
    private ErrorCode Take(AddPartitionsToTxnRequest request)
    {
        var refused = Transaction(request.V3AndBelowTransactionalId);
        if (refused != ErrorCode.None || request.V3AndBelowTopics.TrueForAll(topic => Topic(AclOperation.Write, topic.Name) == ErrorCode.None))
        {
            return refused;
        }

        Take<AddPartitionsToTxnRequest.AddPartitionsToTxnTopic, AddPartitionsToTxnResponse>(
            request.V3AndBelowTopics,
            topic => Topic(AclOperation.Write, topic.Name) is var error and not ErrorCode.None ? error : ErrorCode.OperationNotAttempted,
            (response, topic, error) => response.ResultsByTopicV3AndBelow.Add(new()
            {
                Name = topic.Name,
                ResultsByPartition = topic.Partitions.ConvertAll(
                    index => new AddPartitionsToTxnResponse.AddPartitionsToTxnPartitionResult { PartitionIndex = index, PartitionErrorCode = error }),
            }));
        return ErrorCode.None;
    }

    private ErrorCode Take(TxnOffsetCommitRequest request)
    {
        if (Offsets(request.TransactionalId, request.GroupId) is var refused and not ErrorCode.None)
        {
            return refused;
        }

        Take<TxnOffsetCommitRequest.TxnOffsetCommitRequestTopic, TxnOffsetCommitResponse>(
            request.Topics,
            topic => Topic(AclOperation.Read, topic.Name),
            (response, topic, error) => response.Topics.Add(new()
            {
                Name = topic.Name,
                Partitions = topic.Partitions.ConvertAll(
                    p => new TxnOffsetCommitResponse.TxnOffsetCommitResponseTopic.TxnOffsetCommitResponsePartition { PartitionIndex = p.PartitionIndex, ErrorCode = error }),
            }));
        return ErrorCode.None;
    }

    private ErrorCode Take(DescribeTransactionsRequest request)
    {
        Take<string, DescribeTransactionsResponse>(
            request.TransactionalIds,
            id => Transaction(id, AclOperation.Describe),
            (response, id, error) => response.TransactionStates.Add(new() { TransactionalId = id, ErrorCode = error }));
        return ErrorCode.None;
    }

    private ErrorCode Take(WriteTxnMarkersRequest request)
    {
        if (request.Markers.SelectMany(static marker => marker.Topics).FirstOrDefault(topic => IsShared(topic.Name)) is { } shared)
        {
            return Topic(AclOperation.Write, shared.Name);
        }

        return May(AclOperation.ClusterAction, AclResource.Cluster, Acl.ClusterName) ? ErrorCode.None : Cluster(AclOperation.Alter);
    }

    /// <summary>The producers of a shared topic are those of its owner. The search for an idempotency key is part of a write.</summary>
    private ErrorCode Take(DescribeProducersRequest request)
    {
        Take<DescribeProducersRequest.TopicRequest, DescribeProducersResponse>(
            request.Topics,
            topic => Topic(
                IsShared(topic.Name) || Kernel.Ids.KeyedProducerIds.Has(topic.KeyedProducerId) ? AclOperation.Write : AclOperation.Read,
                topic.Name),
            (response, topic, error, denied) => response.Topics.Add(new()
            {
                Name = topic.Name,
                Partitions = topic.PartitionIndexes.ConvertAll(
                    index => new DescribeProducersResponse.TopicResponse.PartitionResponse { PartitionIndex = index, ErrorCode = error, ErrorMessage = denied.Why }),
            }));
        return ErrorCode.None;
    }

    /// <summary>The error for committing a group's offsets in a transaction.</summary>
    private ErrorCode Offsets(string transactionalId, string group) =>
        Transaction(transactionalId) is var refused and not ErrorCode.None ? refused : Group(AclOperation.Read, group);
}

using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Core.Tenancy.Acls;

/// <summary>Requests about topics and their settings.</summary>
public sealed partial class RequestAccess
{
    private ErrorCode Take(ProduceRequest request)
    {
        if (request.TransactionalId is { } id && Transaction(id) is var refused and not ErrorCode.None)
        {
            return refused;
        }

        Take<ProduceRequest.TopicProduceData, ProduceResponse>(
            request.TopicData,
            topic => Topic(AclOperation.Write, topic.Name, topic.TopicId),
            (response, topic, error, denied) => response.Responses.Add(new()
            {
                Name = topic.Name,
                TopicId = topic.TopicId,
                PartitionResponses = topic.PartitionData.ConvertAll(
                    p => new ProduceResponse.TopicProduceResponse.PartitionProduceResponse { Index = p.Index, ErrorCode = error, BaseOffset = -1, ErrorMessage = denied.Why }),
            }));

        // With acks=0 there is no response, so the only way to report an error is to close the connection.
        return request.Acks == 0 && _refused.Count > 0 ? ErrorCode.TopicAuthorizationFailed : ErrorCode.None;
    }

    private ErrorCode Take(MetadataRequest request)
    {
        _asksForAll = request.Topics is null or { Count: 0 };
        Take<MetadataRequest.MetadataRequestTopic, MetadataResponse>(
            request.Topics,
            topic => topic.Name is { } name ? Topic(AclOperation.Describe, name) : ErrorCode.None,
            (response, topic, error) => response.Topics.Add(new() { Name = topic.Name, TopicId = topic.TopicId, ErrorCode = error }));

        // The gateway asks for shared topics separately, without creating them.
        request.AllowAutoTopicCreation &=
            request.Topics?.TrueForAll(topic => topic.Name is not { } name || IsShared(name) || MayCreate(name)) ?? true;
        return ErrorCode.None;
    }

    private bool MayCreate(string topic) =>
        May(AclOperation.Create, AclResource.Cluster, Acl.ClusterName) || May(AclOperation.Create, AclResource.Topic, topic);

    private ErrorCode Take(CreateTopicsRequest request)
    {
        Take<CreateTopicsRequest.CreatableTopic, CreateTopicsResponse>(
            request.Topics,
            topic => MayCreate(topic.Name) && !IsShared(topic.Name) ? ErrorCode.None : Topic(AclOperation.Create, topic.Name),
            (response, topic, error, denied) => response.Topics.Add(new() { Name = topic.Name, ErrorCode = error, ErrorMessage = denied.Why }));
        return ErrorCode.None;
    }

    private ErrorCode Take(DeleteTopicsRequest request)
    {
        Take<string, DeleteTopicsResponse>(
            request.TopicNames,
            name => Topic(AclOperation.Delete, name),
            (response, name, error, denied) => response.Responses.Add(new() { Name = name, ErrorCode = error, ErrorMessage = denied.Why }));
        Take<DeleteTopicsRequest.DeleteTopicState, DeleteTopicsResponse>(
            request.Topics,
            topic => Topic(AclOperation.Delete, topic.Name, topic.TopicId),
            (response, topic, error, denied) => response.Responses.Add(new() { Name = topic.Name, TopicId = topic.TopicId, ErrorCode = error, ErrorMessage = denied.Why }));
        return ErrorCode.None;
    }

    /// <summary>Kafka checks only the cluster. Here a cluster without ACLs is open to all, so the ACLs of topics count too.</summary>
    private ErrorCode Take(AlterPartitionReassignmentsRequest request) => request.Topics
        .Select(topic => Topic(AclOperation.Alter, topic.Name))
        .Prepend(Cluster(AclOperation.Alter))
        .FirstOrDefault(static error => error != ErrorCode.None);

    private ErrorCode Take(CreatePartitionsRequest request)
    {
        Take<CreatePartitionsRequest.CreatePartitionsTopic, CreatePartitionsResponse>(
            request.Topics,
            topic => Topic(AclOperation.Alter, topic.Name),
            (response, topic, error, denied) => response.Results.Add(new() { Name = topic.Name, ErrorCode = error, ErrorMessage = denied.Why }));
        return ErrorCode.None;
    }

    private ErrorCode Take(ListOffsetsRequest request)
    {
        Take<ListOffsetsRequest.ListOffsetsTopic, ListOffsetsResponse>(
            request.Topics,
            topic => Topic(AclOperation.Describe, topic.Name),
            (response, topic, error) => response.Topics.Add(new()
            {
                Name = topic.Name,
                Partitions = topic.Partitions.ConvertAll(
                    p => new ListOffsetsResponse.ListOffsetsTopicResponse.ListOffsetsPartitionResponse { PartitionIndex = p.PartitionIndex, ErrorCode = error }),
            }));
        return ErrorCode.None;
    }

    private ErrorCode Take(OffsetForLeaderEpochRequest request)
    {
        Take<OffsetForLeaderEpochRequest.OffsetForLeaderTopic, OffsetForLeaderEpochResponse>(
            request.Topics,
            topic => Topic(AclOperation.Describe, topic.Topic),
            (response, topic, error) => response.Topics.Add(new()
            {
                Topic = topic.Topic,
                Partitions = topic.Partitions.ConvertAll(
                    p => new OffsetForLeaderEpochResponse.OffsetForLeaderTopicResult.EpochEndOffset { Partition = p.Partition, ErrorCode = error }),
            }));
        return ErrorCode.None;
    }

    private ErrorCode Take(DeleteRecordsRequest request)
    {
        Take<DeleteRecordsRequest.DeleteRecordsTopic, DeleteRecordsResponse>(
            request.Topics,
            topic => Topic(AclOperation.Delete, topic.Name),
            (response, topic, error) => response.Topics.Add(new()
            {
                Name = topic.Name,
                Partitions = topic.Partitions.ConvertAll(
                    p => new DeleteRecordsResponse.DeleteRecordsTopicResult.DeleteRecordsPartitionResult { PartitionIndex = p.PartitionIndex, ErrorCode = error, LowWatermark = -1 }),
            }));
        return ErrorCode.None;
    }

    private ErrorCode Take(DescribeConfigsRequest request)
    {
        Take<DescribeConfigsRequest.DescribeConfigsResource, DescribeConfigsResponse>(
            request.Resources,
            resource => Settings(AclOperation.DescribeConfigs, resource.ResourceType, resource.ResourceName),
            (response, resource, error, denied) => response.Results.Add(
                new() { ResourceType = resource.ResourceType, ResourceName = resource.ResourceName, ErrorCode = error, ErrorMessage = denied.Why }));
        return ErrorCode.None;
    }

    private ErrorCode Take(IncrementalAlterConfigsRequest request)
    {
        Take<IncrementalAlterConfigsRequest.AlterConfigsResource, IncrementalAlterConfigsResponse>(
            request.Resources,
            resource => Settings(AclOperation.AlterConfigs, resource.ResourceType, resource.ResourceName),
            (response, resource, error, denied) => response.Responses.Add(
                new() { ResourceType = resource.ResourceType, ResourceName = resource.ResourceName, ErrorCode = error, ErrorMessage = denied.Why }));
        return ErrorCode.None;
    }

    private ErrorCode Take(AlterConfigsRequest request)
    {
        Take<AlterConfigsRequest.AlterConfigsResource, AlterConfigsResponse>(
            request.Resources,
            resource => Settings(AclOperation.AlterConfigs, resource.ResourceType, resource.ResourceName),
            (response, resource, error, denied) => response.Responses.Add(
                new() { ResourceType = resource.ResourceType, ResourceName = resource.ResourceName, ErrorCode = error, ErrorMessage = denied.Why }));
        return ErrorCode.None;
    }

    private ErrorCode Take(DescribeTopicPartitionsRequest request)
    {
        _asksForAll = request.Topics.Count == 0;
        Take<DescribeTopicPartitionsRequest.TopicRequest, DescribeTopicPartitionsResponse>(
            request.Topics,
            topic => Topic(AclOperation.Describe, topic.Name),
            (response, topic, error) => response.Topics.Add(new() { Name = topic.Name, ErrorCode = error }));
        return ErrorCode.None;
    }

    private ErrorCode Settings(AclOperation operation, sbyte resourceType, string name) => resourceType switch
    {
        ResourceTypes.Topic => Topic(operation, name),
        ResourceTypes.Group => Group(operation, name),
        _ => Cluster(operation),
    };
}

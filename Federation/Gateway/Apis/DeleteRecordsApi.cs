using Federation.Core.Homes;
using Federation.Gateway.Connections;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Topic = Protocol.Wire.Messages.DeleteRecordsRequest.DeleteRecordsTopic;
using TopicAnswer = Protocol.Wire.Messages.DeleteRecordsResponse.DeleteRecordsTopicResult;

namespace Federation.Gateway.Apis;

/// <summary>
/// DeleteRecords: each partition's leader in the topic's home deletes its records, and mirrors follow. Kafka's internal topics are refused with Kafka's own error. The
/// schema registry's log is refused too: its records are the tenant's schemas.
/// </summary>
internal sealed class DeleteRecordsApi : LeaderApi<DeleteRecordsRequest, DeleteRecordsResponse, Topic, Topic.DeleteRecordsPartition, TopicAnswer>
{
    protected override ErrorCode InternalTopicError => ErrorCode.InvalidTopicException;

    protected override bool GoesToHome => true;

    protected override bool Knows(GatewayRequest r, DeleteRecordsRequest request) => base.Knows(r, request) && !RemoteTopics(r, request).Any();

    protected override async ValueTask LookUpAsync(GatewayRequest r, DeleteRecordsRequest request)
    {
        await base.LookUpAsync(r, request).ConfigureAwait(false);
        await LookUpInHomesAsync(r, RemoteTopics(r, request)).ConfigureAwait(false);
    }

    /// <summary>While a topic moves, neither home deletes records. With this error, the client tries again.</summary>
    protected override void Clean(GatewayRequest r, DeleteRecordsResponse response)
    {
        var moving = response.Topics.Where(topic => r.Connection.Image?.Topics.GetValueOrDefault(topic.Name) is { Move: not null });
        foreach (var partition in moving.SelectMany(static topic => topic.Partitions).Where(static p => p.ErrorCode == (short)ErrorCode.PolicyViolation))
        {
            partition.ErrorCode = (short)ErrorCode.NotLeaderOrFollower;
        }
    }

    protected override ErrorCode Refusal(GatewayRequest r, string name) =>
        r.Tenant.IsSchemaLog(name) ? ErrorCode.PolicyViolation : base.Refusal(r, name);

    protected override List<Topic> Topics(DeleteRecordsRequest request) => request.Topics;

    protected override DeleteRecordsRequest With(DeleteRecordsRequest request, List<Topic> topics) => new() { TimeoutMs = request.TimeoutMs, Topics = topics };

    protected override string Name(Topic topic) => topic.Name;

    protected override List<Topic.DeleteRecordsPartition> Partitions(Topic topic) => topic.Partitions;

    protected override Topic With(Topic topic, List<Topic.DeleteRecordsPartition> partitions) => new() { Name = topic.Name, Partitions = partitions };

    protected override int Index(Topic.DeleteRecordsPartition partition) => partition.PartitionIndex;

    protected override List<TopicAnswer> Answers(DeleteRecordsResponse response) => response.Topics;

    protected override TopicAnswer Refused(Topic topic, ErrorCode error) => new()
    {
        Name = topic.Name,
        Partitions = topic.Partitions.ConvertAll(
            p => new TopicAnswer.DeleteRecordsPartitionResult { PartitionIndex = p.PartitionIndex, ErrorCode = (short)error, LowWatermark = -1 }),
    };

    protected override (string Name, Guid Id) TopicOf(TopicAnswer answer) => (answer.Name, Guid.Empty);

    protected override bool HasMoved(TopicAnswer answer) => answer.Partitions.Exists(static p => IsElsewhere(p.ErrorCode));

    protected override void AddPartitions(TopicAnswer into, TopicAnswer more) => into.Partitions.AddRange(more.Partitions);

    protected override void Merge(DeleteRecordsResponse into, DeleteRecordsResponse part) =>
        into.ThrottleTimeMs = Throttle(into.ThrottleTimeMs, part.ThrottleTimeMs);

    /// <summary>The topics whose home is another region. The request has the tenant's names.</summary>
    private static IEnumerable<FederatedTopic> RemoteTopics(GatewayRequest r, DeleteRecordsRequest request) =>
        request.Topics.Select(topic => r.Connection.Homes.Topics.Find(r.Connection.View.Names.TopicToCluster(topic.Name), Guid.Empty)).OfType<FederatedTopic>();
}

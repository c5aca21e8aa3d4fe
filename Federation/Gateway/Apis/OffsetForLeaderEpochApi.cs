using Federation.Gateway.Connections;
using Federation.Gateway.Upstream;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Asked = Protocol.Wire.Messages.OffsetForLeaderEpochRequest.OffsetForLeaderTopic.OffsetForLeaderPartition;
using Topic = Protocol.Wire.Messages.OffsetForLeaderEpochRequest.OffsetForLeaderTopic;
using TopicAnswer = Protocol.Wire.Messages.OffsetForLeaderEpochResponse.OffsetForLeaderTopicResult;

namespace Federation.Gateway.Apis;

/// <summary>OffsetForLeaderEpoch: every partition is answered by its leader, and by the terms of its topic.</summary>
internal sealed class OffsetForLeaderEpochApi
    : LeaderApi<OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse, Topic, Topic.OffsetForLeaderPartition, TopicAnswer>
{
    protected override List<Topic> Topics(OffsetForLeaderEpochRequest request) => request.Topics;

    protected override OffsetForLeaderEpochRequest With(OffsetForLeaderEpochRequest request, List<Topic> topics) =>
        new() { ReplicaId = request.ReplicaId, Topics = topics };

    protected override string Name(Topic topic) => topic.Topic;

    protected override List<Topic.OffsetForLeaderPartition> Partitions(Topic topic) => topic.Partitions;

    protected override Topic With(Topic topic, List<Topic.OffsetForLeaderPartition> partitions) => new() { Topic = topic.Topic, Partitions = partitions };

    protected override int Index(Topic.OffsetForLeaderPartition partition) => partition.Partition;

    protected override List<TopicAnswer> Answers(OffsetForLeaderEpochResponse response) => response.Topics;

    protected override TopicAnswer Refused(Topic topic, ErrorCode error) => new()
    {
        Topic = topic.Topic,
        Partitions = topic.Partitions.ConvertAll(p => new TopicAnswer.EpochEndOffset { Partition = p.Partition, ErrorCode = (short)error }),
    };

    protected override (string Name, Guid Id) TopicOf(TopicAnswer answer) => (answer.Topic, Guid.Empty);

    protected override bool HasMoved(TopicAnswer answer) => answer.Partitions.Exists(static p => IsElsewhere(p.ErrorCode));

    protected override void AddPartitions(TopicAnswer into, TopicAnswer more) => into.Partitions.AddRange(more.Partitions);

    /// <summary>Sends a copy, because <see cref="Clean"/> needs the epochs that the consumer has named.</summary>
    protected override OffsetForLeaderEpochRequest WithIdsOf(GatewayRequest r, UpstreamBroker broker, OffsetForLeaderEpochRequest part) =>
        With(part, part.Topics.ConvertAll(topic => ToCluster(r, topic)));

    protected override void Clean(GatewayRequest r, OffsetForLeaderEpochResponse response)
    {
        var asked = ((OffsetForLeaderEpochRequest)r.Message!).Topics
            .SelectMany(static topic => topic.Partitions, static (topic, p) => (Key: (topic.Topic, p.Partition), Asked: p))
            .ToLookup(static one => one.Key, static one => one.Asked.LeaderEpoch);
        foreach (var topic in response.Topics)
        {
            // If the gateway has missed the end of a switch, the consumer has read on elsewhere.
            var mayBeAhead = r.Connection.Route.Place is { IsLeaving: true } && r.Tenant.HomeOfCopy(topic.Topic) is not null;
            foreach (var answer in topic.Partitions.Where(static partition => partition.ErrorCode == 0))
            {
                r.EpochTranslation.Complete(topic.Topic, answer, asked[(topic.Topic, answer.Partition)].FirstOrDefault(-1), mayBeAhead);
            }
        }
    }

    protected override void Merge(OffsetForLeaderEpochResponse into, OffsetForLeaderEpochResponse part) =>
        into.ThrottleTimeMs = Throttle(into.ThrottleTimeMs, part.ThrottleTimeMs);

    private Topic ToCluster(GatewayRequest r, Topic topic) => With(topic, topic.Partitions.ConvertAll(p => new Asked
    {
        Partition = p.Partition,
        CurrentLeaderEpoch = p.CurrentLeaderEpoch,
        LeaderEpoch = r.EpochTranslation.ToQuestion(topic.Topic, p.LeaderEpoch),
    }));
}

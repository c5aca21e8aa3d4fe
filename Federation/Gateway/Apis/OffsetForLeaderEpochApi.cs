using Federation.Core.Clients;
using Federation.Core.Groups;
using Federation.Core.TenantMoves;
using Federation.Gateway.Connections;
using Federation.Gateway.Upstream;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Topic = Protocol.Wire.Messages.OffsetForLeaderEpochRequest.OffsetForLeaderTopic;
using TopicAnswer = Protocol.Wire.Messages.OffsetForLeaderEpochResponse.OffsetForLeaderTopicResult;

namespace Federation.Gateway.Apis;

/// <summary>OffsetForLeaderEpoch: every partition is answered by its leader.</summary>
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
        With(part, part.Topics.ConvertAll(topic => EndsOf(r, topic.Topic) is { } ends ? ToCluster(topic, ends) : topic));

    protected override void Clean(GatewayRequest r, OffsetForLeaderEpochResponse response)
    {
        var asked = ((OffsetForLeaderEpochRequest)r.Message!).Topics
            .SelectMany(static topic => topic.Partitions, static (topic, p) => (Key: (topic.Topic, p.Partition), Asked: p))
            .ToLookup(static one => one.Key, static one => (one.Asked.LeaderEpoch, one.Asked.CurrentLeaderEpoch));
        foreach (var topic in response.Topics)
        {
            var ends = EndsOf(r, topic.Topic);
            foreach (var partition in topic.Partitions.Where(static partition => partition.ErrorCode == 0))
            {
                var (epoch, leaderEpoch) = asked[(topic.Topic, partition.Partition)].FirstOrDefault((-1, -1));
                if (ends?.Correct(partition, epoch, leaderEpoch) != true)
                {
                    MovedEpochs.KeepPosition(r.Arrival, partition);
                }
            }
        }
    }

    protected override void Merge(OffsetForLeaderEpochResponse into, OffsetForLeaderEpochResponse part) =>
        into.ThrottleTimeMs = Throttle(into.ThrottleTimeMs, part.ThrottleTimeMs);

    /// <summary>Null unless the topic is federated, and the ledger has routes or shifts for the tenant's clients.</summary>
    private static EpochEnds? EndsOf(GatewayRequest r, string clusterName) =>
        r.Connection is { Route.Place: { } place, Image: { } image } && image.Topics.TryGetValue(clusterName, out var topic)
            ? new(place.Routing, image.AsReadBy(topic, r.Tenant.Names.Tenant.Name), r.Tenant.View.Region)
            {
                IsLeaving = place.IsLeaving,
                Replaced = r.ReplacementOf(clusterName, Guid.Empty),
            }
            : null;

    private Topic ToCluster(Topic topic, EpochEnds ends) => With(topic, topic.Partitions.ConvertAll(p => new Topic.OffsetForLeaderPartition
    {
        Partition = p.Partition,
        CurrentLeaderEpoch = p.CurrentLeaderEpoch,
        LeaderEpoch = ends.ToCluster(p.Partition, p.LeaderEpoch),
    }));
}

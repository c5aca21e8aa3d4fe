using Federation.Core.Homes;
using Federation.Gateway.Connections;
using Federation.Gateway.Upstream;
using Protocol.Wire;
using Protocol.Wire.Messages;
using static Protocol.Wire.SpecialTimestamps;
using Topic = Protocol.Wire.Messages.ListOffsetsRequest.ListOffsetsTopic;
using TopicAnswer = Protocol.Wire.Messages.ListOffsetsResponse.ListOffsetsTopicResponse;

namespace Federation.Gateway.Apis;

/// <summary>
/// ListOffsets: every partition is answered by its leader in this region. But the latest offset of a bundle's topic comes from its home, as the offsets of its groups do:
/// an application that restored its state only to the end of a mirror would miss changes that it has committed.
/// </summary>
internal sealed class ListOffsetsApi : LeaderApi<ListOffsetsRequest, ListOffsetsResponse, Topic, Topic.ListOffsetsPartition, TopicAnswer>
{
    protected override bool IsForHome(GatewayRequest r, Topic topic) => r.Tenant.Names.Owns(topic.Name) && AsksBundle(r, r.Tenant.Names.ToTenant(topic.Name), topic);

    protected override bool Knows(GatewayRequest r, ListOffsetsRequest request) => base.Knows(r, request) && !RemoteTopics(r, request).Any();

    protected override async ValueTask LookUpAsync(GatewayRequest r, ListOffsetsRequest request)
    {
        await base.LookUpAsync(r, request).ConfigureAwait(false);
        await LookUpInHomesAsync(r, RemoteTopics(r, request)).ConfigureAwait(false);
    }

    /// <summary>The client knows the leader epochs of this region's cluster, which differ from the home's.</summary>
    protected override bool Sends(GatewayRequest r, UpstreamBroker? broker, ListOffsetsRequest part)
    {
        if (broker is not null && broker.Region != r.Tenant.View.Region)
        {
            part.Topics.ForEach(static topic => topic.Partitions.ForEach(static partition => partition.CurrentLeaderEpoch = -1));
        }

        return true;
    }

    protected override ValueTask<UpstreamReply<ListOffsetsResponse>?> AskLeaderAsync(
        GatewayRequest r, UpstreamBroker broker, ListOffsetsRequest part) =>
        TimeSearches.AreNeeded(r, part) ? new TimeSearches(r, broker, part).AskAsync() : base.AskLeaderAsync(r, broker, part);

    protected override void Clean(GatewayRequest r, ListOffsetsResponse response)
    {
        foreach (var topic in response.Topics.Where(topic => r.ForwardedTo?.Find(topic.Name, Guid.Empty) is not null))
        {
            topic.Partitions.ForEach(static partition => partition.LeaderEpoch = -1);
        }
    }

    protected override List<Topic> Topics(ListOffsetsRequest request) => request.Topics;

    protected override ListOffsetsRequest With(ListOffsetsRequest request, List<Topic> topics) =>
        new() { ReplicaId = request.ReplicaId, IsolationLevel = request.IsolationLevel, Topics = topics, TimeoutMs = request.TimeoutMs };

    protected override string Name(Topic topic) => topic.Name;

    protected override List<Topic.ListOffsetsPartition> Partitions(Topic topic) => topic.Partitions;

    protected override Topic With(Topic topic, List<Topic.ListOffsetsPartition> partitions) => new() { Name = topic.Name, Partitions = partitions };

    protected override int Index(Topic.ListOffsetsPartition partition) => partition.PartitionIndex;

    protected override List<TopicAnswer> Answers(ListOffsetsResponse response) => response.Topics;

    protected override TopicAnswer Refused(Topic topic, ErrorCode error) => new()
    {
        Name = topic.Name,
        Partitions = topic.Partitions.ConvertAll(p => new TopicAnswer.ListOffsetsPartitionResponse { PartitionIndex = p.PartitionIndex, ErrorCode = (short)error }),
    };

    protected override (string Name, Guid Id) TopicOf(TopicAnswer answer) => (answer.Name, Guid.Empty);

    protected override bool HasMoved(TopicAnswer answer) => answer.Partitions.Exists(static p => IsElsewhere(p.ErrorCode));

    protected override void AddPartitions(TopicAnswer into, TopicAnswer more) => into.Partitions.AddRange(more.Partitions);

    protected override void Merge(ListOffsetsResponse into, ListOffsetsResponse part) => into.ThrottleTimeMs = Throttle(into.ThrottleTimeMs, part.ThrottleTimeMs);

    private static bool AsksBundle(GatewayRequest r, string name, Topic topic) =>
        BundleRoutes.OfTopic(r, name) is not null && topic.Partitions.Exists(static partition => partition.Timestamp == Latest);

    /// <summary>The topics that another region answers. The request has the tenant's names.</summary>
    private static IEnumerable<FederatedTopic> RemoteTopics(GatewayRequest r, ListOffsetsRequest request) => !BundleRoutes.Exist(r) ? []
        : request.Topics.Where(topic => AsksBundle(r, topic.Name, topic))
            .Select(topic => r.Connection.Homes.Topics.Find(r.Connection.View.Names.TopicToCluster(topic.Name), Guid.Empty)).OfType<FederatedTopic>();
}

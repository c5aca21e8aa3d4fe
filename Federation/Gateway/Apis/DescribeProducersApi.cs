using Federation.Gateway.Connections;
using Federation.Gateway.Upstream;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Topic = Protocol.Wire.Messages.DescribeProducersRequest.TopicRequest;
using TopicAnswer = Protocol.Wire.Messages.DescribeProducersResponse.TopicResponse;

namespace Federation.Gateway.Apis;

/// <summary>
/// DescribeProducers: every partition is answered by its leader in this region, also that of a mirror. Only the search for an idempotency
/// key goes to the home, because a mirror may lack the first attempt.
/// </summary>
internal sealed class DescribeProducersApi : LeaderApi<DescribeProducersRequest, DescribeProducersResponse, Topic, int, TopicAnswer>
{
    protected override ErrorCode InternalTopicError => ErrorCode.UnknownTopicOrPartition;

    protected override bool GoesToHome => true;

    protected override bool IsForHome(GatewayRequest r, Topic topic) => IsKeyed(topic);

    protected override async ValueTask<UpstreamReply<DescribeProducersResponse>?> AskLeaderAsync(
        GatewayRequest r, UpstreamBroker broker, DescribeProducersRequest part)
    {
        var keyed = part.Topics.Where(IsKeyed).Select(static topic => topic.Name).ToHashSet();
        var reply = await base.AskLeaderAsync(r, broker, part).ConfigureAwait(false);

        // Other brokers ignore the key and list all producers, for which the client may have no permission.
        foreach (var topic in (reply?.Message.Topics ?? []).Where(topic => keyed.Contains(topic.Name)))
        {
            topic.Partitions.ForEach(static partition => partition.ActiveProducers = []);
        }

        return reply;
    }

    protected override List<Topic> Topics(DescribeProducersRequest request) => request.Topics;

    protected override DescribeProducersRequest With(DescribeProducersRequest request, List<Topic> topics) => new() { Topics = topics };

    protected override string Name(Topic topic) => topic.Name;

    protected override List<int> Partitions(Topic topic) => topic.PartitionIndexes;

    protected override Topic With(Topic topic, List<int> partitions) =>
        new() { Name = topic.Name, PartitionIndexes = partitions, KeyedProducerId = topic.KeyedProducerId };

    protected override int Index(int partition) => partition;

    protected override List<TopicAnswer> Answers(DescribeProducersResponse response) => response.Topics;

    protected override TopicAnswer Refused(Topic topic, ErrorCode error) => new()
    {
        Name = topic.Name,
        Partitions = topic.PartitionIndexes.ConvertAll(index => new TopicAnswer.PartitionResponse { PartitionIndex = index, ErrorCode = (short)error }),
    };

    protected override (string Name, Guid Id) TopicOf(TopicAnswer answer) => (answer.Name, Guid.Empty);

    protected override bool HasMoved(TopicAnswer answer) => answer.Partitions.Exists(static p => IsElsewhere(p.ErrorCode));

    protected override void AddPartitions(TopicAnswer into, TopicAnswer more) => into.Partitions.AddRange(more.Partitions);

    protected override void Merge(DescribeProducersResponse into, DescribeProducersResponse part) => into.ThrottleTimeMs = Throttle(into.ThrottleTimeMs, part.ThrottleTimeMs);

    private static bool IsKeyed(Topic topic) => KeyedProducerIds.Has(topic.KeyedProducerId);
}

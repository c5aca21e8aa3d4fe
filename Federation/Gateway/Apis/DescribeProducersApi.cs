using Protocol.Wire;
using Protocol.Wire.Messages;
using Topic = Protocol.Wire.Messages.DescribeProducersRequest.TopicRequest;
using TopicAnswer = Protocol.Wire.Messages.DescribeProducersResponse.TopicResponse;

namespace Federation.Gateway.Apis;

/// <summary>DescribeProducers: every partition is answered by its leader in this region, also that of a mirror.</summary>
internal sealed class DescribeProducersApi : LeaderApi<DescribeProducersRequest, DescribeProducersResponse, Topic, int, TopicAnswer>
{
    protected override ErrorCode InternalTopicError => ErrorCode.UnknownTopicOrPartition;

    protected override List<Topic> Topics(DescribeProducersRequest request) => request.Topics;

    protected override DescribeProducersRequest With(DescribeProducersRequest request, List<Topic> topics) => new() { Topics = topics };

    protected override string Name(Topic topic) => topic.Name;

    protected override List<int> Partitions(Topic topic) => topic.PartitionIndexes;

    protected override Topic With(Topic topic, List<int> partitions) => new() { Name = topic.Name, PartitionIndexes = partitions };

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
}

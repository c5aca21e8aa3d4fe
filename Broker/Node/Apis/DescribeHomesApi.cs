using Broker.Core.Metadata;
using Broker.Node.Metadata;
using Broker.Node.Partitions;
using Protocol.Wire.Messages;

namespace Broker.Node.Apis;

/// <summary>DescribeHomes (private key 20007): the homes and log end offsets of federated topics. See <see cref="DescribeHomesRequest"/>.</summary>
internal sealed class DescribeHomesApi(MetadataStore metadata, PartitionTable partitions) : Api<DescribeHomesRequest, DescribeHomesResponse>
{
    /// <summary>The answer of a broker with this metadata and these logs.</summary>
    internal static DescribeHomesResponse Describe(ClusterImage image, PartitionTable partitions, IEnumerable<Guid> topics) => new()
    {
        Topics =
        [
            .. topics.Distinct().Select(id => image.Find(id)).OfType<TopicImage>().Select(topic => new DescribeHomesResponse.TopicHome
            {
                TopicId = topic.Id,
                HomeRegion = topic.Mirror?.Region,
                FencingEpoch = topic.FencingEpoch,
                LogEndOffsets =
                    [.. Enumerable.Range(0, topic.PartitionCount).Select(i => partitions.Find(topic.Id, i) is { IsLeader: true, HasLog: true } log ? log.LogEndOffset : -1)],
            }),
        ],
    };

    protected override ValueTask<DescribeHomesResponse?> HandleAsync(RequestContext context, DescribeHomesRequest request) =>
        new(Describe(metadata.Image, partitions, request.Topics));
}

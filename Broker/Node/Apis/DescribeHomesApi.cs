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
                LogEndOffsets = [.. Enumerable.Range(0, topic.PartitionCount).Select(i => EndOf(partitions.Find(topic.Id, i)))],
                LogStartOffsets = [.. Enumerable.Range(0, topic.PartitionCount).Select(i => StartOf(partitions.Find(topic.Id, i)))],
                HasContinued = Enumerable.Range(0, topic.PartitionCount).Any(i => partitions.Find(topic.Id, i)?.Home.HasContinued == true),
                SettingsChangedMs = topic.SettingsChangedMs,
            }),
        ],
    };

    protected override ValueTask<DescribeHomesResponse?> HandleAsync(RequestContext context, DescribeHomesRequest request)
    {
        var answer = Describe(metadata.Image, partitions, request.Topics);
        answer.ControllerIncarnationId = metadata.Image.Brokers.GetValueOrDefault(metadata.ControllerId)?.IncarnationId ?? default;
        foreach (var topic in request.ChecksStore ? answer.Topics : [])
        {
            topic.CompletePartitions =
                [.. Enumerable.Range(0, topic.LogEndOffsets.Count).Where(i => IsComplete(partitions.Find(topic.TopicId, i)))];
        }

        return new(answer);
    }

    private static bool IsComplete(Partition? log) =>
        log is { IsLeader: true, HasLog: true } && (log.LocalStartOffset <= log.LogStartOffset || log.History.Tier?.CheckObjects() == true);

    private static long StartOf(Partition? log) => log is { IsLeader: true, HasLog: true } ? log.LogStartOffset : -1;

    private static long EndOf(Partition? log) =>
        log is { IsLeader: true, HasLog: true, History.IsEndUnknown: false } ? log.LogEndOffset : -1;
}

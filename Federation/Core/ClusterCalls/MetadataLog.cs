using Federation.Core.ApacheKafka;
using Federation.Core.RegionControl;
using Federation.Core.Tenancy;
using Protocol.Wire.Messages;

namespace Federation.Core.ClusterCalls;

/// <summary>Asks a cluster of either kind how far its metadata log is. An old disk has an earlier end.</summary>
internal static class MetadataLog
{
    private static readonly TimeSpan AnswerLimit = TimeSpan.FromSeconds(1);

    /// <summary>The call that reports the leader epoch and the high watermark. It reports nothing if the cluster does not tell.</summary>
    public static RegionCall Read(Action<int, long> result) => RegionCall.All.One(Describe(result)) with { MayFail = true };

    private static IEnumerable<RegionCall> Describe(Action<int, long> result)
    {
        var request = new DescribeQuorumRequest { Topics = [new() { TopicName = TenantNames.MetadataTopic, Partitions = [new()] }] };
        var describe = new KafkaCall<DescribeQuorumRequest, DescribeQuorumResponse>(null, request, 0) { Limit = AnswerLimit };
        yield return describe;
        if (describe.Answer.Topics is [{ Partitions: [{ ErrorCode: 0, HighWatermark: >= 0 } log] }])
        {
            result(log.LeaderEpoch, log.HighWatermark);
        }
    }
}

using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.RegionControl;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Core.ClusterCalls;

/// <summary>Procedures that create, fill and delete a replica on Federation's brokers.</summary>
internal static class ReplicaChanges
{
    /// <summary>A broker's error in words; null for no error.</summary>
    public static string? RefusalOf(short error, string? message) => error == 0 ? null : message ?? $"{(ErrorCode)error}";

    /// <summary>See <see cref="RegionCall.OpenReplica"/>.</summary>
    public static IEnumerable<RegionCall> Open(FederatedTopic topic, int partitions, Action<string?> refusal)
    {
        var configs = MirroredConfigs.Of(topic);
        var request = new MirrorOpenRequest
        {
            Name = topic.ClusterName,
            TopicId = topic.HomeId!.Value,
            PartitionCount = partitions,
            SourceRegion = topic.Home.Name,
            FencingEpoch = topic.FencingEpoch,
            Configs = [.. configs.Select(static config => new MirrorOpenRequest.ConfigEntry { Name = config.Key, Value = config.Value })],
        };
        return Open(request, refusal);
    }

    /// <summary>Creates or finds a topic that producers cannot write to.</summary>
    public static IEnumerable<RegionCall> Open(MirrorOpenRequest request, Action<string?> refusal)
    {
        var open = new KafkaCall<MirrorOpenRequest, MirrorOpenResponse>(null, request, 0);
        yield return open;
        refusal(RefusalOf(open.Answer.ErrorCode, open.Answer.ErrorMessage));
    }

    /// <summary>See <see cref="RegionCall.AppendRecords"/>.</summary>
    public static IEnumerable<RegionCall> Append(RegionMachine machine, RegionCall.AppendRecords append, Action<AppendAnswer> result)
    {
        var batches = new MirrorAppendRequest.PartitionBatches
        {
            Index = append.Partition,
            SourceLogStartOffset = append.LogStart,
            CompleteFrom = append.CompleteFrom,
            Records = new(append.Records.ToArray()),
        };
        return new TopicLogs(machine, append.Topic.ClusterName).Append(
            new() { TopicId = append.Topic.HomeId!.Value, FencingEpoch = append.Topic.FencingEpoch, Partitions = [batches] },
            answer => result(new((ErrorCode)answer.ErrorCode, answer.ErrorMessage, answer.LogEndOffset)));
    }

    /// <summary>Deletes the topic with an id from a cluster of either kind. It is no refusal if the cluster lacks the topic.</summary>
    public static IEnumerable<RegionCall> Delete(Guid topicId, Action<string?> refusal)
    {
        const short Version = 6;
        var request = new DeleteTopicsRequest { TimeoutMs = KafkaTopic.TimeoutMs, Topics = [new() { TopicId = topicId }] };
        var delete = new KafkaCall<DeleteTopicsRequest, DeleteTopicsResponse>(null, request, Version);
        yield return delete;
        var answer = delete.Answer.Responses[0];
        refusal(answer.ErrorCode == (short)ErrorCode.UnknownTopicId ? null : RefusalOf(answer.ErrorCode, answer.ErrorMessage));
    }
}

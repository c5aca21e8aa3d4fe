using Federation.Core.ApacheKafka;
using Federation.Core.LogCopies;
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
        var (topic, partition, records, logStart, completeFrom) = append;
        var target = new TopicLogs(machine, topic.ClusterName).Target(topic.HomeId!.Value, topic.FencingEpoch, partition);
        return target(records, logStart, completeFrom, result);
    }

    /// <summary>See <see cref="RegionCall.KeepFork"/>. It continues where an interrupted attempt ended.</summary>
    public static IEnumerable<RegionCall> KeepFork(RegionMachine machine, FederatedTopic topic, TopicFork fork, Action<string?> result)
    {
        var (replica, kept) = (new TopicLogs(machine, topic.ClusterName), new TopicLogs(machine, fork.ClusterNameOf(topic.Tenant)));
        var open = new MirrorOpenRequest
        {
            Name = kept.Name,
            TopicId = fork.IdOf(topic),
            PartitionCount = Math.Max(topic.Partitions, fork.Ranges.Max(static range => range.Partition) + 1),
            SourceRegion = fork.Region.Name,

            // Nothing else writes to a fork, so its epoch never changes.
            FencingEpoch = 1,
            Configs =
            [
                new() { Name = "cleanup.policy", Value = "delete" },
                new() { Name = "retention.ms", Value = "-1" },
                new() { Name = "retention.bytes", Value = "-1" },
            ],
        };
        string? refusal = null;
        yield return RegionCall.All.One(Open(open, why => refusal = why));
        foreach (var (partition, from, to) in fork.Ranges.TakeWhile(_ => refusal is null))
        {
            // An empty append returns the log end offset.
            var (target, end) = (kept.Target(open.TopicId, open.FencingEpoch, partition), 0L);
            yield return RegionCall.All.One(
                target(default, 0, -1, answer => (end, refusal) = (answer.LogEnd, RefusalOf((short)answer.Error, answer.Message))));
            var source = replica.Reader(partition, Math.Max(from, end), to);
            var copy = new LogCopy(source, target, end) { ForkStart = from };
            yield return RegionCall.All.One(refusal is null ? copy.Run() : []);
            refusal ??= copy.Refusal?.Message;
            refusal ??= source.IsComplete ? null : $"partition {partition} has no records from offset {source.Next} on";
        }

        result(refusal);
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

using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.ClusterCalls;

/// <summary>
/// Appends a fork's batches to one partition of a home on Apache Kafka. Kafka would refuse their producers' old sequences, so they lose
/// their producers. Pure; not thread-safe.
/// </summary>
/// <param name="stored">The batches that the partition has got since the failover.</param>
internal sealed class KafkaForkAppends(TopicLogs log, int partition, IReadOnlySet<BatchIdentity> stored)
{
    private const short ProduceVersion = 12;

    public ReconciledRange Result { get; private set; } = new(partition, 0, 0);

    /// <summary>Appends a batch, unless its producer has sent it again, or an interrupted run has appended it.</summary>
    public IEnumerable<RegionCall> Append(ReadOnlyMemory<byte> batch, BatchIdentity identity)
    {
        var batches = new Queue<ReadOnlyMemory<byte>>([batch]);
        for (var from = 0L; ConsecutiveRecords.Next(batches, from) is { } next;)
        {
            using var run = next;
            from = run.Offset + run.Count;
            var records = run.BatchOf(-1, -1, -1);
            if (stored.Contains(identity) || stored.Contains(BatchIdentity.Of(new RecordBatchHeader(records.Span))))
            {
                Result = Result with { Present = Result.Present + run.Count };
                continue;
            }

            var request = new ProduceRequest
            {
                Acks = -1,
                TimeoutMs = KafkaTopic.TimeoutMs,
                TopicData = [new() { Name = log.Name, PartitionData = [new() { Index = partition, Records = new(records) }] }],
            };
            ProduceResponse response = null!;
            yield return All.One(log.Call<ProduceRequest, ProduceResponse>(partition, request, ProduceVersion, got => response = got));
            var answer = response.Responses[0].PartitionResponses[0];
            if (ReplicaChanges.RefusalOf(answer.ErrorCode, answer.ErrorMessage) is { } refusal)
            {
                yield return new Fail($"the home refuses the records of partition {partition}: {refusal}");
            }

            Result = Result with { Appended = Result.Appended + run.Count };
        }
    }
}

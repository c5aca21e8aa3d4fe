using System.Net;
using Federation.Core.Homes;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;

namespace Federation.Control.Moves;

/// <summary>
/// Appends a fork's batches to one partition of a home on Apache Kafka. Kafka would refuse their producers' old sequences, so they lose their producers. Throws
/// <see cref="IOException"/> if the cluster cannot be reached, or refuses. Not thread-safe.
/// </summary>
/// <param name="stored">The batches that the partition has got since the failover.</param>
internal sealed class KafkaForkAppends(ClusterClient calls, string topic, int partition, IReadOnlySet<BatchIdentity> stored)
{
    private const short ProduceVersion = 12;
    private const short ListOffsetsVersion = 7;
    private const int TimeoutMs = 8_000;

    public ReconciledRange Result { get; private set; } = new(partition, 0, 0);

    /// <summary>The partition's high watermark.</summary>
    public async Task<long> EndAsync(CancellationToken cancel)
    {
        var question = new ListOffsetsRequest { ReplicaId = -1, Topics = [new() { Name = topic, Partitions = [new() { PartitionIndex = partition, Timestamp = -1 }] }] };
        var leader = await LeaderAsync(cancel).ConfigureAwait(false);
        using var reply = await calls.CallAsync<ListOffsetsRequest, ListOffsetsResponse>(leader, question, ListOffsetsVersion, cancel).ConfigureAwait(false);
        return reply.Message.Topics[0].Partitions[0] is { ErrorCode: 0 } found ? found.Offset : throw new IOException($"partition {partition} does not say where it ends");
    }

    /// <summary>Appends a batch, unless its producer has sent it again, or an interrupted run has appended it.</summary>
    public async Task AppendAsync(ReadOnlyMemory<byte> batch, BatchIdentity identity, CancellationToken cancel)
    {
        var batches = new Queue<ReadOnlyMemory<byte>>([batch]);
        for (var from = 0L; Next(batches, from) is { } next;)
        {
            using var run = next;
            from = run.Offset + run.Count;
            var records = run.BatchOf(-1, -1, -1);
            if (stored.Contains(identity) || stored.Contains(BatchIdentity.Of(new RecordBatchHeader(records.Span))))
            {
                Result = Result with { Present = Result.Present + run.Count };
                continue;
            }

            var request = new ProduceRequest { Acks = -1, TimeoutMs = TimeoutMs, TopicData = [new() { Name = topic, PartitionData = [new() { Index = partition, Records = new(records) }] }] };
            var leader = await LeaderAsync(cancel).ConfigureAwait(false);
            using var reply = await calls.CallAsync<ProduceRequest, ProduceResponse>(leader, request, ProduceVersion, cancel).ConfigureAwait(false);
            var answer = reply.Message.Responses[0].PartitionResponses[0];
            Result = answer.ErrorCode == 0 ? Result with { Appended = Result.Appended + run.Count }
                : throw new IOException($"the home refuses the records of partition {partition}: {answer.ErrorMessage ?? $"{(ErrorCode)answer.ErrorCode}"}");
        }
    }

    private static ConsecutiveRecords? Next(Queue<ReadOnlyMemory<byte>> batches, long from)
    {
        try
        {
            return ConsecutiveRecords.Next(batches, from);
        }
        catch (InvalidDataException e)
        {
            throw new IOException(e.Message, e);
        }
    }

    private async Task<DnsEndPoint> LeaderAsync(CancellationToken cancel) =>
        await calls.LeaderAsync(topic, partition, cancel).ConfigureAwait(false) ?? throw new IOException($"partition {partition} has no leader");
}

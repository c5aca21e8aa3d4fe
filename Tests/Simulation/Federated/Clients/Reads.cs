using System.Text;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using Tests.Simulation.Federated.Checks;

namespace Tests.Simulation.Federated.Clients;

/// <summary>A record as a consumer gets it.</summary>
/// <param name="Id">See <see cref="Write.Id"/>.</param>
internal sealed record Stored(int Partition, long Offset, int Id, long TimestampMs);

/// <param name="Next">The offset after the last batch.</param>
/// <param name="Epoch">The leader epoch of that batch; null without one.</param>
internal sealed record Fetched(List<Stored> Records, long Next, int? Epoch, long HighWatermark);

/// <summary>The requests with which clients and checks read.</summary>
internal static class Reads
{
    public const long Latest = -1;
    public const long Earliest = -2;

    private const int MaxBytes = 1 << 20;

    /// <param name="epoch">The leader epoch that the consumer knows.</param>
    public static async Task<Fetched> FetchAsync(
        this KafkaClient client, string topic, int partition, long offset, bool isCommitted, int epoch = -1) =>
        Parse(await client.FetchBatchesAsync(topic, partition, offset, isCommitted, epoch), offset);

    public static async Task<FetchResponse.FetchableTopicResponse.PartitionData> FetchBatchesAsync(
        this KafkaClient client, string topic, int partition, long offset, bool isCommitted, int epoch = -1)
    {
        var request = new FetchRequest
        {
            MaxWaitMs = 100, MinBytes = 1, IsolationLevel = (sbyte)(isCommitted ? 1 : 0), Topics = [new() { Topic = topic }],
        };
        request.Topics[0].Partitions.Add(
            new() { Partition = partition, FetchOffset = offset, CurrentLeaderEpoch = epoch, PartitionMaxBytes = MaxBytes });
        var answer = await client.CallAsync(request, 12, static (FetchResponse answer) =>
            answer.Responses is [{ Partitions: [var one] }] ? one.ErrorCode : (short)ErrorCode.RequestTimedOut);
        return answer.Responses[0].Partitions[0];
    }

    public static async Task<long> OffsetOfAsync(this KafkaClient client, string topic, int partition, long timestamp)
    {
        var request = new ListOffsetsRequest { ReplicaId = -1, Topics = [new() { Name = topic }] };
        request.Topics[0].Partitions.Add(new() { PartitionIndex = partition, Timestamp = timestamp });
        var answer = await client.CallAsync(request, 7, static (ListOffsetsResponse answer) => answer.Topics[0].Partitions[0].ErrorCode);
        return answer.Topics[0].Partitions[0].Offset;
    }

    /// <summary>All records up to the high watermark. So it waits for open transactions, and for the bucket.</summary>
    public static async Task<List<Stored>> ReadAllAsync(this KafkaClient client, string topic, bool isCommitted)
    {
        var (records, endMs) = (new List<Stored>(), World.NowMs + 10_000);
        for (var partition = 0; partition < TopicPlan.Partitions; partition++)
        {
            var last = new Fetched([], await client.OffsetOfAsync(topic, partition, Earliest), null, long.MaxValue);
            while (last.Next < last.HighWatermark || last.HighWatermark < 0)
            {
                last = World.NowMs < endMs ? await client.FetchAsync(topic, partition, last.Next, isCommitted)
                    : throw new RequestFailedException(ApiKey.Fetch, ErrorCode.OffsetNotAvailable);
                records.AddRange(last.Records);
            }
        }

        return records;
    }

    /// <summary>A group's offset in the first partition; -1 if it has none.</summary>
    public static async Task<long> CommittedAsync(this KafkaClient client, string group, TopicPlan topic) =>
        (await client.CommittedAsync(group, topic.Name, partition: 0)).Offset;

    public static async Task<(long Offset, int Epoch)> CommittedAsync(this KafkaClient client, string group, string topic, int partition)
    {
        var request = new OffsetFetchRequest
        {
            GroupId = group, RequireStable = true, Topics = [new() { Name = topic, PartitionIndexes = [partition] }],
        };
        var answer = await client.CallAsync(request, 7, static (OffsetFetchResponse answer) =>
            answer.ErrorCode != 0 ? answer.ErrorCode : answer.Topics[0].Partitions[0].ErrorCode);
        return (answer.Topics[0].Partitions[0].CommittedOffset, answer.Topics[0].Partitions[0].CommittedLeaderEpoch);
    }

    /// <summary>Where the records of a leader epoch end, or those of the last one before it.</summary>
    public static async Task<(long Offset, int Epoch)> EndOfEpochAsync(
        this KafkaClient client, string topic, int partition, int epoch, int currentEpoch)
    {
        var request = new OffsetForLeaderEpochRequest { ReplicaId = -1, Topics = [new() { Topic = topic }] };
        request.Topics[0].Partitions.Add(new() { Partition = partition, CurrentLeaderEpoch = currentEpoch, LeaderEpoch = epoch });
        var ends = await client.CallAsync(request, 4, static (OffsetForLeaderEpochResponse ends) => ends.Topics[0].Partitions[0].ErrorCode);
        return (ends.Topics[0].Partitions[0].EndOffset, ends.Topics[0].Partitions[0].LeaderEpoch);
    }

    public static Fetched Parse(FetchResponse.FetchableTopicResponse.PartitionData data, long offset)
    {
        var (fetched, aborted) = (new Fetched([], offset, null, data.HighWatermark), new AbortedRecords(data.AbortedTransactions));
        var batches = new RecordBatchReader(data.Records.Memory.Span);
        while (batches.MoveNext())
        {
            fetched = fetched with { Next = Math.Max(offset, batches.Header.NextOffset), Epoch = batches.Header.PartitionLeaderEpoch };
            var isHidden = aborted.Contains(batches.Current) || batches.Header.IsControl;
            using var record = new RecordReader(batches.Current);
            while (!isHidden && record.MoveNext())
            {
                if (record.Offset >= offset)
                {
                    var id = Write.IdsIn(Encoding.ASCII.GetString(record.Value.Span)).Single();
                    fetched.Records.Add(new(data.PartitionIndex, record.Offset, id, record.Timestamp));
                }
            }
        }

        return fetched;
    }
}

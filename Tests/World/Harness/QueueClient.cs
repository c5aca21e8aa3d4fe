using Protocol.Transport;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;

namespace Tests.World.Harness;

/// <summary>A producer and a share group for partition 0 of a topic, with single requests to a region's only gateway.</summary>
internal sealed class QueueClient(string gateway, string topic)
{
    private const string Group = "workers";
    private const string Member = "AAAAAAAAAAAAAAAAAAAAAQ";

    private readonly Uri _address = new($"kafka://{gateway}");

    public async Task<long> InitProducerAsync() => (await CallAsync(
        new InitProducerIdRequest { TransactionalId = null }, 4, static (InitProducerIdResponse answer) => answer.ErrorCode)).ProducerId;

    /// <summary>Repeats a batch until it is acknowledged, and returns its offset.</summary>
    public async Task<long> WriteAsync(long producerId, int sequence, int records)
    {
        var batch = new RecordBatchBuilder { ProducerId = producerId, ProducerEpoch = 0, BaseSequence = sequence };
        for (var i = 0; i < records; i++)
        {
            batch.Append(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), NullableBytes.Null, new byte[] { (byte)(sequence + i) });
        }

        var request = new ProduceRequest
        {
            Acks = -1, TimeoutMs = 30_000, TopicData = [new() { Name = topic, PartitionData = [new() { Records = new(batch.Build()) }] }],
        };
        var written = await CallAsync(request, 9, static (ProduceResponse answer) => answer.Responses[0].PartitionResponses[0].ErrorCode);
        return written.Responses[0].PartitionResponses[0].BaseOffset;
    }

    public Task SetStartOffsetAsync(long offset) => CallAsync(
        new AlterShareGroupOffsetsRequest
        {
            GroupId = Group, Topics = [new() { TopicName = topic, Partitions = [new() { StartOffset = offset }] }],
        },
        0,
        static (AlterShareGroupOffsetsResponse answer) => answer.Responses is [{ Partitions: [var only] }] && answer.ErrorCode == 0
            ? only.ErrorCode
            : (short)-1);

    /// <summary>-1 if the group has none.</summary>
    public async Task<long> ReadStartOffsetAsync()
    {
        var request = new DescribeShareGroupOffsetsRequest
        {
            Groups = [new() { GroupId = Group, Topics = [new() { TopicName = topic, Partitions = [0] }] }],
        };
        var described = await CallAsync(request, 0, static (DescribeShareGroupOffsetsResponse answer) => answer.Groups[0].ErrorCode);
        return described.Groups[0].Topics[0].Partitions[0].StartOffset;
    }

    /// <summary>Joins the group, and returns the offset of the first record that it gets.</summary>
    public async Task<long> FirstDeliveredAsync()
    {
        var describe = new MetadataRequest { Topics = [new() { Name = topic }] };
        var id = (await CallAsync(describe, 12, static (MetadataResponse answer) => answer.Topics[0].ErrorCode)).Topics[0].TopicId;
        var join = new ShareGroupHeartbeatRequest { GroupId = Group, MemberId = Member, SubscribedTopicNames = [topic] };
        await CallAsync(join, 1, static (ShareGroupHeartbeatResponse answer) => answer.ErrorCode);
        var fetch = new ShareFetchRequest
        {
            GroupId = Group, MemberId = Member, MaxWaitMs = 5_000, MinBytes = 1, MaxRecords = 100, BatchSize = 100,
            Topics = [new() { TopicId = id, Partitions = [new()] }],
        };
        var fetched = await CallAsync(
            fetch,
            1,
            static (ShareFetchResponse answer) => (short)(answer.Responses is [{ Partitions: [{ AcquiredRecords: [_, ..] }] }] ? 0 : -1));
        return fetched.Responses[0].Partitions[0].AcquiredRecords[0].FirstOffset;
    }

    /// <summary>Sends a request over new connections until its answer has no error.</summary>
    private async Task<TResponse> CallAsync<TRequest, TResponse>(TRequest request, short version, Func<TResponse, short> errorOf)
        where TRequest : IWireMessage<TRequest>, new()
        where TResponse : class, IWireMessage<TResponse>, new()
    {
        TResponse? answer = null;
        await Wait.UntilAsync(
            async () =>
            {
                await using var client = await FrameClient.ConnectAsync(_address.Host, _address.Port, "queue");
                using var reply = await client.CallAsync<TRequest, TResponse>(request, version);
                return errorOf(answer = reply.Message) == 0;
            },
            () => $"{typeof(TRequest).Name} gets error {(answer is null ? null : errorOf(answer))}");
        return answer!;
    }
}

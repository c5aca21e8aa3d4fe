using Broker.Node;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;

namespace Tests.Unit.Cluster;

/// <summary>
/// An idempotent producer with acks=all for one partition, one batch at a time: it asks for the leader after every failure, and sends a batch again until it is
/// acknowledged.
/// </summary>
internal sealed class ClusterProducer(IEnumerable<int> ports, string topic, long producerId) : IAsyncDisposable
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(2);

    private readonly int[] _ports = [.. ports];
    private FrameClient? _leader;
    private int _sequence;
    private string _last = "";

    /// <summary>Offsets of the batches that were acknowledged, in the order in which they were sent.</summary>
    public List<long> Offsets { get; } = [];

    public async Task SendAsync(TimeSpan within)
    {
        using var limit = new CancellationTokenSource(within);
        while (true)
        {
            try
            {
                if (await TrySendAsync() is >= 0 and var offset)
                {
                    Offsets.Add(offset);
                    _sequence++;
                    return;
                }
            }
            catch (Exception e) when (e is IOException or System.Net.Sockets.SocketException or OperationCanceledException or TimeoutException)
            {
                _last = e.Message;
                await ForgetLeaderAsync();
            }

            Assert.False(limit.IsCancellationRequested, $"nothing was acknowledged within {within}: {_last}");
            await Task.Delay(10, CancellationToken.None);
        }
    }

    public async ValueTask DisposeAsync() => await ForgetLeaderAsync();

    private async Task<long> TrySendAsync()
    {
        using var limit = new CancellationTokenSource(Limit);
        var leader = _leader ??= await FindLeaderAsync(limit.Token);
        if (leader is null)
        {
            return -1;
        }

        var batch = new RecordBatchBuilder(CompressionType.None) { ProducerId = producerId, ProducerEpoch = 0, BaseSequence = _sequence };
        batch.Append(1000, NullableBytes.Null, BitConverter.GetBytes(_sequence));
        using var reply = await leader.CallAsync<ProduceRequest, ProduceResponse>(
            new()
            {
                Acks = -1,
                TimeoutMs = 1000,
                TopicData = [new() { Name = topic, PartitionData = [new() { Index = 0, Records = new(batch.Build()) }] }],
            },
            12,
            limit.Token);
        var answer = reply.Message.Responses[0].PartitionResponses[0];
        if ((ErrorCode)answer.ErrorCode == ErrorCode.None)
        {
            return answer.BaseOffset;
        }

        _last = $"{(ErrorCode)answer.ErrorCode} {answer.ErrorMessage}";
        Assert.NotEqual(ErrorCode.OutOfOrderSequenceNumber, (ErrorCode)answer.ErrorCode);
        await ForgetLeaderAsync();
        return -1;
    }

    private async Task<FrameClient?> FindLeaderAsync(CancellationToken cancel)
    {
        foreach (var port in _ports)
        {
            try
            {
                await using var client = await FrameClient.ConnectAsync("127.0.0.1", port, "test", cancel);
                using var reply = await client.CallAsync<MetadataRequest, MetadataResponse>(new() { Topics = [new() { Name = topic }] }, 9, cancel);
                var leader = reply.Message.Topics[0].Partitions is [var partition, ..] ? partition.LeaderId : -1;
                if (reply.Message.Brokers.Find(b => b.NodeId == leader) is { } broker)
                {
                    return await FrameClient.ConnectAsync(broker.Host, broker.Port, "test", cancel);
                }
            }
            catch (Exception e) when (e is IOException or System.Net.Sockets.SocketException)
            {
                // The next broker may know the leader.
            }
        }

        return null;
    }

    private async Task ForgetLeaderAsync()
    {
        if (_leader is { } leader)
        {
            _leader = null;
            await leader.DisposeAsync();
        }
    }
}

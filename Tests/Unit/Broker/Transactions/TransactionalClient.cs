using System.Text;
using Broker.Core.Metadata;
using Broker.Core.Transactions;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using Tests.Unit.Cluster;

namespace Tests.Unit.Transactions;

/// <summary>A transactional producer of the topic "t". It repeats requests after the errors after which Kafka's clients do.</summary>
/// <param name="version">The transaction version: 1 or 2.</param>
internal sealed class TransactionalClient(BrokerCluster cluster, string id, int version)
{
    public const string Topic = "t";

    private readonly Dictionary<(ProducerSession, int), int> _sequences = [];

    public ProducerSession Producer { get; private set; }

    private ClusterImage Image => cluster.Nodes.Values.First().Metadata.Image;

    public async Task InitAsync(int timeoutMs = 60_000)
    {
        var response = await AskCoordinatorAsync<InitProducerIdRequest, InitProducerIdResponse>(new() { TransactionalId = id, TransactionTimeoutMs = timeoutMs }, 4, r => r.ErrorCode);
        Assert.Equal(0, response.ErrorCode);
        Producer = new(response.ProducerId, response.ProducerEpoch);
    }

    public async Task<ErrorCode[]> AddAsync(params int[] partitions)
    {
        var request = new AddPartitionsToTxnRequest
        {
            V3AndBelowTransactionalId = id, V3AndBelowProducerId = Producer.Id, V3AndBelowProducerEpoch = Producer.Epoch,
            V3AndBelowTopics = [new() { Name = Topic, Partitions = [.. partitions] }],
        };
        var response = await AskCoordinatorAsync<AddPartitionsToTxnRequest, AddPartitionsToTxnResponse>(
            request, 3, r => r.ResultsByTopicV3AndBelow[0].ResultsByPartition[0].PartitionErrorCode);
        return [.. response.ResultsByTopicV3AndBelow[0].ResultsByPartition.Select(p => (ErrorCode)p.PartitionErrorCode)];
    }

    /// <summary>Writes one record to each of the three partitions.</summary>
    public async Task WriteAsync(string value)
    {
        for (var partition = 0; partition < 3; partition++)
        {
            Assert.Equal([ErrorCode.None], version == 1 ? await AddAsync(partition) : [ErrorCode.None]);
            Assert.Equal(ErrorCode.None, await ProduceAsync(partition, value));
        }
    }

    public async Task<ErrorCode> ProduceAsync(int partition, string value)
    {
        var sequence = _sequences.GetValueOrDefault((Producer, partition));
        var batch = new RecordBatchBuilder { ProducerId = Producer.Id, ProducerEpoch = Producer.Epoch, BaseSequence = sequence, IsTransactional = true };
        batch.Append(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), NullableBytes.Null, Encoding.UTF8.GetBytes(value));
        var request = new ProduceRequest
        {
            TransactionalId = id, Acks = -1, TimeoutMs = 10_000, TopicData = [new() { Name = Topic, PartitionData = [new() { Index = partition, Records = new(batch.Build()) }] }],
        };
        var error = await AskLeaderAsync<ProduceRequest, ProduceResponse>(partition, request, (short)(version == 1 ? 11 : 12), r => r.Responses[0].PartitionResponses[0].ErrorCode);
        _sequences[(Producer, partition)] = sequence + (error == ErrorCode.None ? 1 : 0);
        return error;
    }

    public async Task<ErrorCode> EndAsync(bool isCommit)
    {
        var response = await AskCoordinatorAsync<EndTxnRequest, EndTxnResponse>(
            new() { TransactionalId = id, ProducerId = Producer.Id, ProducerEpoch = Producer.Epoch, Committed = isCommit }, (short)(version == 1 ? 3 : 5), r => r.ErrorCode);
        Producer = response.ProducerId >= 0 ? new(response.ProducerId, response.ProducerEpoch) : Producer;
        return (ErrorCode)response.ErrorCode;
    }

    public async Task<DescribeTransactionsResponse.DescribedTransaction> DescribeAsync() => (await AskCoordinatorAsync<DescribeTransactionsRequest, DescribeTransactionsResponse>(
        new() { TransactionalIds = [id] }, 0, r => r.TransactionStates[0].ErrorCode)).TransactionStates[0];

    public Task UntilStateAsync(string state) => Wait.UntilAsync(async () => (await DescribeAsync()).TransactionState == state, $"the transaction has not become {state}");

    /// <summary>What a consumer with read_committed gets from a partition.</summary>
    public async Task<List<string>> ReadAsync(int partition)
    {
        List<string> values = [];
        var request = new FetchRequest
        {
            IsolationLevel = 1, MaxBytes = 1 << 20, Topics = [new() { Topic = Topic, Partitions = [new() { Partition = partition, PartitionMaxBytes = 1 << 20 }] }],
        };
        Assert.Equal(ErrorCode.None, await AskLeaderAsync<FetchRequest, FetchResponse>(partition, request, 12, response =>
        {
            var answer = response.Responses[0].Partitions[0];
            HashSet<long> aborted = [];
            for (var bytes = answer.Records.Memory.Span; bytes.Length > 0; bytes = bytes[(int)new RecordBatchHeader(bytes).BatchLengthBytes..])
            {
                var header = new RecordBatchHeader(bytes);
                var (producerId, offset) = (header.ProducerId, header.BaseOffset);
                aborted.UnionWith(answer.AbortedTransactions!.Where(a => a.FirstOffset == offset).Select(a => a.ProducerId));
                if (header.IsControl)
                {
                    aborted.Remove(producerId);
                }
                else if (!aborted.Contains(producerId))
                {
                    using var record = new RecordReader(bytes[..(int)header.BatchLengthBytes]);
                    Assert.True(record.MoveNext());
                    values.Add(Encoding.UTF8.GetString(record.Value.Span));
                }
            }

            return answer.ErrorCode;
        }));
        return values;
    }

    /// <summary>The node id that FindCoordinator returns; -1 after an error.</summary>
    public async Task<int> FindCoordinatorAsync()
    {
        var found = -1;
        await TryAsync<FindCoordinatorRequest, FindCoordinatorResponse>(cluster.Nodes.Keys.First(), new() { KeyType = 1, Key = id }, 3, response =>
        {
            found = response.NodeId;
            return response.ErrorCode;
        });
        return found;
    }

    public async Task<TResponse> AskCoordinatorAsync<TRequest, TResponse>(TRequest request, short apiVersion, Func<TResponse, short> errorOf)
        where TRequest : IWireMessage<TRequest>, new()
        where TResponse : IWireMessage<TResponse>, new()
    {
        TResponse last = default!;
        await Wait.UntilAsync(async () => await TryAsync<TRequest, TResponse>(await FindCoordinatorAsync(), request, apiVersion, r => errorOf(last = r)) is not null);
        return last;
    }

    private async Task<ErrorCode> AskLeaderAsync<TRequest, TResponse>(int partition, TRequest request, short apiVersion, Func<TResponse, short> errorOf)
        where TRequest : IWireMessage<TRequest>, new()
        where TResponse : IWireMessage<TResponse>, new()
    {
        ErrorCode? error = null;
        await Wait.UntilAsync(async () => (error = await TryAsync(Image.Find(Topic)?.Partitions[partition].Leader ?? -1, request, apiVersion, errorOf)) is not null);
        return error!.Value;
    }

    /// <summary>Returns null if the request has to be repeated.</summary>
    private async Task<ErrorCode?> TryAsync<TRequest, TResponse>(int nodeId, TRequest request, short apiVersion, Func<TResponse, short> errorOf)
        where TRequest : IWireMessage<TRequest>, new()
        where TResponse : IWireMessage<TResponse>, new()
    {
        if (!cluster.Nodes.TryGetValue(nodeId, out var node))
        {
            return null;
        }

        await using var client = await FrameClient.ConnectAsync("127.0.0.1", node.EndPoints[0].Port, "test");
        using var reply = await client.CallAsync<TRequest, TResponse>(request, apiVersion);
        var error = (ErrorCode)errorOf(reply.Message);
        return error is ErrorCode.CoordinatorLoadInProgress or ErrorCode.CoordinatorNotAvailable or ErrorCode.NotCoordinator or ErrorCode.ConcurrentTransactions
            or ErrorCode.NotLeaderOrFollower or ErrorCode.NotEnoughReplicas or ErrorCode.UnknownTopicOrPartition ? null : error;
    }
}

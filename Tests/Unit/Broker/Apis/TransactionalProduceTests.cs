using Broker.Node.Partitions;
using Broker.Node.Producing;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Unit.Partitions;
using static Tests.Unit.Partitions.LastStableOffsetTests;

namespace Tests.Unit.Apis;

/// <summary>Transactions as the data APIs of a partition's leader show them. The tests play the coordinator.</summary>
public class TransactionalProduceTests
{
    private readonly Coordinator _coordinator = new();

    [Theory]
    [InlineData(11, false)]
    [InlineData(12, true)]
    public async Task The_coordinator_is_asked_once_for_the_partitions_that_are_new_to_the_transaction(short version, bool adds)
    {
        await using var node = new DataNode(verifier: _coordinator);
        var topic = node.Topic("t", 3);
        Assert.Equal([ErrorCode.None], await ProduceAsync(node, topic, version, (0, Batch(7))));
        Assert.Equal([ErrorCode.None, ErrorCode.None, ErrorCode.None], await ProduceAsync(node, topic, version, (0, Batch(7, 1)), (1, Batch(7)), (2, Batch(7))));
        Assert.Equal([ErrorCode.None], await ProduceAsync(node, topic, version, (2, Batch(7, 1))));
        Assert.Equal([("0", adds), ("1,2", adds)], _coordinator.Asked);
    }

    [Theory]
    [InlineData(ErrorCode.TransactionAbortable, 10, ErrorCode.InvalidTxnState)]
    [InlineData(ErrorCode.TransactionAbortable, 11, ErrorCode.TransactionAbortable)]
    [InlineData(ErrorCode.ProducerFenced, 12, ErrorCode.InvalidProducerEpoch)]
    [InlineData(ErrorCode.InvalidProducerIdMapping, 9, ErrorCode.InvalidProducerIdMapping)]
    [InlineData(ErrorCode.ConcurrentTransactions, 11, ErrorCode.NotEnoughReplicas)]
    [InlineData(ErrorCode.ConcurrentTransactions, 12, ErrorCode.ConcurrentTransactions)]
    [InlineData(ErrorCode.NotCoordinator, 12, ErrorCode.NotEnoughReplicas)]
    [InlineData(ErrorCode.NetworkException, 3, ErrorCode.NotEnoughReplicas)]
    public async Task A_refused_batch_is_not_stored_and_gets_the_error_that_its_version_knows(ErrorCode error, short version, ErrorCode expected)
    {
        await using var node = new DataNode(verifier: _coordinator);
        var topic = node.Topic("t");
        _coordinator.Answers.Enqueue(Task.FromResult(error));
        Assert.Equal([expected], await ProduceAsync(node, topic, version, (0, Batch(7))));
        Assert.Equal(0, topic.Find(0)!.LogEndOffset);
    }

    [Fact]
    public async Task A_batch_of_another_producer_is_not_covered_by_the_verification()
    {
        await using var node = new DataNode(verifier: _coordinator);
        Assert.Equal([ErrorCode.None, ErrorCode.InvalidProducerIdMapping], await ProduceAsync(node, node.Topic("t", 2), 11, (0, Batch(7)), (1, Batch(8))));
    }

    [Theory]
    [InlineData(ErrorCode.TransactionAbortable, 1)]
    [InlineData(ErrorCode.None, 2)]
    public async Task After_a_marker_overtakes_a_verification_the_coordinator_is_asked_again(ErrorCode second, long logEnd)
    {
        await using var node = new DataNode(verifier: _coordinator);
        var topic = node.Topic("t");
        var first = new TaskCompletionSource<ErrorCode>();
        _coordinator.Answers.Enqueue(first.Task);
        _coordinator.Answers.Enqueue(Task.FromResult(second));
        var produced = ProduceAsync(node, topic, 11, (0, Batch(7)));
        Assert.True(node.LastContext!.IsUnfinished);
        Assert.Equal(ErrorCode.None, await EndAsync(node, 7, commit: false));
        first.SetResult(ErrorCode.None);
        Assert.Equal([second], await produced);
        Assert.Equal(logEnd, topic.Find(0)!.LogEndOffset);
    }

    [Fact]
    public async Task Read_committed_ends_at_the_last_stable_offset_and_waits_for_the_marker()
    {
        await using var node = new DataNode(verifier: _coordinator);
        var topic = node.Topic("t", settings: new() { SegmentAge = TimeSpan.MaxValue });
        await node.ProduceAsync(topic, 0, DataNode.Batch(timestampMs: 500));
        await ProduceAsync(node, topic, 11, (0, Batch(7)));
        await node.ProduceAsync(topic, 0, DataNode.Batch(timestampMs: 2000));

        var all = await FetchAsync(node, topic, 0, isolation: 0);
        Assert.Equal((3, 1, 3), (all.HighWatermark, all.LastStableOffset, Offsets(all).Count));
        Assert.Equal([0L], Offsets(await FetchAsync(node, topic, 0, isolation: 1)));
        Assert.Empty(Offsets(await FetchAsync(node, topic, 2, isolation: 1)));
        Assert.Equal((3, 1), (await ListAsync(node, -1, isolation: 0), await ListAsync(node, -1, isolation: 1)));
        Assert.Equal((2, -1, 0), (await ListAsync(node, 1500, isolation: 0), await ListAsync(node, 1500, isolation: 1), await ListAsync(node, 0, isolation: 1)));

        var waiting = FetchAsync(node, topic, 1, isolation: 1, maxWaitMs: 600_000);
        await node.ProduceAsync(topic, 0, DataNode.Batch());
        Assert.False(waiting.IsCompleted);
        Assert.Equal(ErrorCode.None, await EndAsync(node, 7, commit: false));
        var rest = await waiting;
        Assert.Equal([1L, 2, 3, 4], Offsets(rest));
        Assert.Equal((5, 7, 1), (rest.LastStableOffset, Assert.Single(rest.AbortedTransactions!).ProducerId, rest.AbortedTransactions![0].FirstOffset));
        Assert.Null((await FetchAsync(node, topic, 0, isolation: 0)).AbortedTransactions);
    }

    [Fact]
    public async Task An_operator_finds_and_aborts_a_hanging_transaction()
    {
        await using var node = new DataNode(verifier: _coordinator);
        var topic = node.Topic("t");
        await EndAsync(node, 7, commit: true, coordinatorEpoch: 4);
        await ProduceAsync(node, topic, 11, (0, Batch(7)));
        var described = await node.AskAsync<DescribeProducersRequest, DescribeProducersResponse>(new() { Topics = [new() { Name = "t", PartitionIndexes = [0] }] });
        var producer = Assert.Single(described.Topics[0].Partitions[0].ActiveProducers);
        Assert.Equal((4, 1), (producer.CoordinatorEpoch, producer.CurrentTxnStartOffset));
        Assert.Equal(ErrorCode.TransactionCoordinatorFenced, await EndAsync(node, 7, commit: false, coordinatorEpoch: 3));
        Assert.Equal(ErrorCode.UnknownTopicOrPartition, await EndAsync(node, 7, commit: false, coordinatorEpoch: 4, partition: 1));
        Assert.Equal(ErrorCode.None, await EndAsync(node, 7, commit: false, coordinatorEpoch: 4));
        Assert.Equal(3, topic.Find(0)!.LastStableOffset);
    }

    private static List<long> Offsets(FetchResponse.FetchableTopicResponse.PartitionData partition) => PartitionWorld.BaseOffsets(partition.Records.Memory.ToArray());

    private static async Task<List<ErrorCode>> ProduceAsync(DataNode node, Topic topic, short version, params (int Index, byte[]? Records)[] partitions)
    {
        var request = DataNode.Produce(topic, -1, partitions);
        request.TransactionalId = "id";
        return (await node.AskAsync(request, version)).Responses[0].PartitionResponses.ConvertAll(static p => (ErrorCode)p.ErrorCode);
    }

    private static async Task<FetchResponse.FetchableTopicResponse.PartitionData> FetchAsync(DataNode node, Topic topic, long offset, sbyte isolation, int maxWaitMs = 0)
    {
        var request = DataNode.Fetch(topic, (0, offset));
        (request.IsolationLevel, request.MaxWaitMs) = (isolation, maxWaitMs);
        return (await node.AskAsync(request)).Responses[0].Partitions[0];
    }

    private static async Task<long> ListAsync(DataNode node, long timestamp, sbyte isolation) => (await node.AskAsync<ListOffsetsRequest, ListOffsetsResponse>(
        new() { ReplicaId = -1, IsolationLevel = isolation, Topics = [new() { Name = "t", Partitions = [new() { Timestamp = timestamp }] }] })).Topics[0].Partitions[0].Offset;

    private static async Task<ErrorCode> EndAsync(DataNode node, long producer, bool commit, int coordinatorEpoch = 0, int partition = 0)
    {
        var response = await node.AskAsync<WriteTxnMarkersRequest, WriteTxnMarkersResponse>(new()
        {
            Markers = [new() { ProducerId = producer, TransactionResult = commit, CoordinatorEpoch = coordinatorEpoch, Topics = [new() { Name = "t", PartitionIndexes = [partition] }] }],
        });
        return (ErrorCode)response.Markers[0].Topics[0].Partitions[0].ErrorCode;
    }

    /// <summary>Gives the prepared answers, and then accepts everything.</summary>
    private sealed class Coordinator : ITransactionVerifier
    {
        public Queue<Task<ErrorCode>> Answers { get; } = new();

        public List<(string Partitions, bool Adds)> Asked { get; } = [];

        public async ValueTask<ErrorCode[]> VerifyAsync(string transactionalId, long producerId, short producerEpoch, IReadOnlyList<TopicPartition> partitions, bool adds)
        {
            Asked.Add((string.Join(',', partitions.Select(static p => p.Partition)), adds));
            var error = Answers.TryDequeue(out var answer) ? await answer : ErrorCode.None;
            return [.. partitions.Select(_ => error)];
        }
    }
}

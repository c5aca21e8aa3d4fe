using Broker.Node.Metadata;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using Tests.Unit.Groups;

namespace Tests.Unit.Transactions;

/// <summary>The home has two records in leader epoch 0, and has then started without an answer from its mirror.</summary>
public sealed class BundleInputTests
{
    private const string Input = "demo.app-input";

    [Theory]
    [InlineData("demo.app-job", 2, 0, ErrorCode.None)]
    [InlineData("demo.app-job", 3, 0, ErrorCode.IllegalGeneration)]
    [InlineData("demo.app-job", 3, 5, ErrorCode.IllegalGeneration)]
    [InlineData("demo.app-job", 3, LeaderEpochGaps.Skipped, ErrorCode.None)]
    [InlineData("demo.app-job", 3, -1, ErrorCode.None)]
    [InlineData("demo.other-job", 3, 0, ErrorCode.None)]
    public async Task A_bundle_refuses_offsets_after_records_that_its_home_lacks(string id, long offset, int epoch, ErrorCode expected)
    {
        await using var broker = await GroupNode.StartAsync();
        await broker.CreateTopic($"demo.{CommitLog.NamePrefix}app-");
        var topic = await broker.CreateTopic(Input);
        var batch = new RecordBatchBuilder();
        batch.Append(1, (byte[]?)null, new byte[1]);
        batch.Append(1, (byte[]?)null, new byte[1]);
        Assert.Equal(ErrorCode.None, broker.Node.Partitions.Find(Input, 0)!.AppendInternal(batch.Build()).Error);
        await LeaderEpochGaps.SkipAsync(broker.Node.Metadata, broker.Node.Partitions, [topic], TestContext.Current.CancellationToken);

        Assert.Equal(expected, await CommitAsync(broker, id, new() { CommittedOffset = offset, CommittedLeaderEpoch = epoch }));
    }

    [Theory]
    [InlineData("ap", 2, ErrorCode.None)]
    [InlineData("ap", 3, ErrorCode.IllegalGeneration)]
    [InlineData("us", 3, ErrorCode.None)]
    public async Task Without_an_epoch_it_refuses_later_offsets_from_that_mirror(string region, long offset, ErrorCode expected)
    {
        var topic = Guid.Empty;
        await using var broker = await GroupNode.StartAsync(
            configure: options => options with { ImportableEnd = (id, _, mirror) => (id, mirror) == (topic, "ap") ? 2 : long.MaxValue });
        await broker.CreateTopic($"demo.{CommitLog.NamePrefix}app-");
        topic = await broker.CreateTopic(Input);
        Assert.Equal(expected, await CommitAsync(broker, "demo.app-job", new() { CommittedOffset = offset }, region));
    }

    private static async Task<ErrorCode> CommitAsync(
        GroupNode broker,
        string id,
        TxnOffsetCommitRequest.TxnOffsetCommitRequestTopic.TxnOffsetCommitRequestPartition offset,
        string region = "")
    {
        var producer = new InitProducerIdResponse();
        await Wait.UntilAsync(
            async () => (producer = await broker.Call<InitProducerIdRequest, InitProducerIdResponse>(
                4, new() { TransactionalId = id, TransactionTimeoutMs = 60_000 })).ErrorCode == 0,
            "the producer gets no id");
        var commit = new TxnOffsetCommitRequest
        {
            TransactionalId = id,
            ProducerId = producer.ProducerId,
            ProducerEpoch = producer.ProducerEpoch,
            MirrorRegion = region,
            GroupId = "demo.app-group",
            Topics = [new() { Name = Input, Partitions = [offset] }],
        };
        var error = ErrorCode.None;
        await Wait.UntilAsync(
            async () =>
            {
                var answer = await broker.Call<TxnOffsetCommitRequest, TxnOffsetCommitResponse>(5, commit);
                error = (ErrorCode)answer.Topics[0].Partitions[0].ErrorCode;
                return error is not (ErrorCode.CoordinatorLoadInProgress or ErrorCode.NotCoordinator or ErrorCode.CoordinatorNotAvailable);
            },
            "the groups are not loaded");
        return error;
    }
}

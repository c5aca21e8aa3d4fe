using Broker.Core.Transactions;
using Broker.Node.Transactions;
using Kernel.Ids;
using Protocol.Wire.Messages;

namespace Broker.Node.Apis;

/// <summary>
/// AddPartitionsToTxn. Up to version 3, a producer adds partitions to its transaction. From version 4 on, the leader of partitions verifies or adds them for many
/// transactions (KIP-890). The response has their results in the same order.
/// </summary>
internal sealed class AddPartitionsToTxnApi(TransactionCoordinator coordinator) : Api<AddPartitionsToTxnRequest, AddPartitionsToTxnResponse>
{
    private const short FirstFencedVersion = 2;
    private const short FirstBatchedVersion = 4;

    protected override int LargeRequestBytes => 64 * 1024;

    protected override async ValueTask<AddPartitionsToTxnResponse?> HandleAsync(RequestContext context, AddPartitionsToTxnRequest request)
    {
        if (context.Version < FirstBatchedVersion)
        {
            var result = await AddAsync(context.Version, new()
            {
                TransactionalId = request.V3AndBelowTransactionalId,
                ProducerId = request.V3AndBelowProducerId,
                ProducerEpoch = request.V3AndBelowProducerEpoch,
                Topics = request.V3AndBelowTopics,
            }).ConfigureAwait(false);
            return new() { ResultsByTopicV3AndBelow = result.TopicResults };
        }

        return new() { ResultsByTransaction = [.. await Task.WhenAll(request.Transactions.Select(asked => AddAsync(context.Version, asked))).ConfigureAwait(false)] };
    }

    private async Task<AddPartitionsToTxnResponse.AddPartitionsToTxnResult> AddAsync(short version, AddPartitionsToTxnRequest.AddPartitionsToTxnTransaction asked)
    {
        List<TopicPartition> partitions = [.. asked.Topics.SelectMany(static topic => topic.Partitions.Select(index => new TopicPartition(topic.Name, index)))];
        var add = new TransactionCommand.Add(asked.TransactionalId, new(asked.ProducerId, asked.ProducerEpoch), partitions, IsImplicit: version >= FirstBatchedVersion);
        var errors = await coordinator.AddAsync(add, asked.VerifyOnly).ConfigureAwait(false);
        var next = 0;
        return new()
        {
            TransactionalId = asked.TransactionalId,
            TopicResults = asked.Topics.ConvertAll(topic => new AddPartitionsToTxnResponse.AddPartitionsToTxnTopicResult
            {
                Name = topic.Name,
                ResultsByPartition = topic.Partitions.ConvertAll(index => new AddPartitionsToTxnResponse.AddPartitionsToTxnPartitionResult
                {
                    PartitionIndex = index,
                    PartitionErrorCode = TransactionApis.CodeOf(errors[next++], version >= FirstFencedVersion),
                }),
            }),
        };
    }
}

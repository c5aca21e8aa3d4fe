using Broker.Core.Transactions;
using Broker.Node.Transactions;
using Kernel;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Broker.Node.Apis;

/// <summary>DescribeTransactions: the producer and the latest transaction of each id (KIP-664). Ids beyond the size of one response get POLICY_VIOLATION.</summary>
internal sealed class DescribeTransactionsApi(TransactionCoordinator coordinator) : Api<DescribeTransactionsRequest, DescribeTransactionsResponse>
{
    protected override int LargeRequestBytes => 16 * 1024;

    protected override async ValueTask<DescribeTransactionsResponse?> HandleAsync(RequestContext context, DescribeTransactionsRequest request)
    {
        var response = new DescribeTransactionsResponse();
        var budget = new EntryBudget<string>(Limits.MaxDescribedTransactionPartitions);
        foreach (var id in request.TransactionalIds)
        {
            var reply = budget.Allows(id, out var isRepeated)
                ? await coordinator.ExecuteAsync(new TransactionCommand.Describe(id)).ConfigureAwait(false)
                : new TransactionReply.Plain(ErrorCode.PolicyViolation);
            if (reply is not TransactionReply.Found { Transactions: [{ Value: var found }] })
            {
                response.TransactionStates.Add(new() { TransactionalId = id, ErrorCode = (short)reply.Error });
                continue;
            }

            budget.Spend(found.Partitions.Count, isRepeated);
            response.TransactionStates.Add(new()
            {
                TransactionalId = id,
                TransactionState = found.State.ToString(),
                TransactionTimeoutMs = found.TimeoutMs,
                TransactionStartTimeMs = found.StartedMs,
                ProducerId = found.Producer.Id,
                ProducerEpoch = found.Producer.Epoch,
                Topics = [.. found.Partitions.GroupBy(static p => p.Topic, static p => p.Partition).Select(
                    static topic => new DescribeTransactionsResponse.DescribedTransaction.TopicData { Topic = topic.Key, Partitions = [.. topic] })],
            });
        }

        return response;
    }
}

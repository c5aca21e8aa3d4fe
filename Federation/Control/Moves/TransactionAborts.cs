using System.Net;
using Protocol.Transport.Clusters;
using Protocol.Wire.Messages;

namespace Federation.Control.Moves;

/// <summary>
/// Aborts the transactions that hold up a move, and fences their producers. Only a transaction's coordinator may do that: it may already have reported a commit whose
/// markers are still on their way, and the transaction may have records in other topics.
/// </summary>
internal static class TransactionAborts
{
    private const short ListVersion = 0;
    private const short DescribeVersion = 0;
    private const short InitVersion = 4;
    private const string Ongoing = "Ongoing";

    /// <summary>
    /// Asks the coordinators to abort those transactions that are not ending already. Does not report whether they have: the partitions show that. Throws
    /// <see cref="IOException"/> when a broker cannot be reached.
    /// </summary>
    public static async Task BeginAsync(ClusterClient calls, IEnumerable<DnsEndPoint> brokers, List<long> producerIds, CancellationToken cancel)
    {
        foreach (var broker in producerIds.Count == 0 ? [] : brokers)
        {
            var list = new ListTransactionsRequest { StateFilters = [Ongoing], ProducerIdFilters = producerIds };
            using var listed = await calls.CallAsync<ListTransactionsRequest, ListTransactionsResponse>(broker, list, ListVersion, cancel).ConfigureAwait(false);
            if (listed.Message.TransactionStates.Count == 0)
            {
                continue;
            }

            var describe = new DescribeTransactionsRequest { TransactionalIds = listed.Message.TransactionStates.ConvertAll(static state => state.TransactionalId) };
            using var described = await calls.CallAsync<DescribeTransactionsRequest, DescribeTransactionsResponse>(broker, describe, DescribeVersion, cancel)
                .ConfigureAwait(false);
            foreach (var open in described.Message.TransactionStates.Where(static state => state is { ErrorCode: 0, TransactionState: Ongoing }))
            {
                // For the coordinator, this is a new instance of the producer.
                var init = new InitProducerIdRequest { TransactionalId = open.TransactionalId, TransactionTimeoutMs = open.TransactionTimeoutMs };
                using var reply = await calls.CallAsync<InitProducerIdRequest, InitProducerIdResponse>(broker, init, InitVersion, cancel).ConfigureAwait(false);
            }
        }
    }
}

using Federation.Core.Consumers;
using Kernel.Ids;
using Protocol.Transport.Clusters;
using Protocol.Wire.Messages;

namespace Federation.Control.Groups;

/// <summary>Finds the transactions behind which groups wait. Names are the cluster's. Create one for each sample.</summary>
internal sealed class OpenTransactions(ClusterClient calls, ClusterLayout layout)
{
    private const short Version = 0;

    private readonly Dictionary<long, string?> _ids = [];

    /// <summary>The open transaction that begins at an offset; null if there is none, or if the cluster does not say.</summary>
    public async Task<BlockingTransaction?> FindAsync(TopicPartition partition, long offset, CancellationToken cancel)
    {
        try
        {
            var request = new DescribeProducersRequest();
            request.Topics.Add(new() { Name = partition.Topic, PartitionIndexes = [partition.Partition] });
            using var reply = await calls.CallAsync<DescribeProducersRequest, DescribeProducersResponse>(
                layout.Leaders[(partition.Topic, partition.Partition)], request, Version, cancel).ConfigureAwait(false);
            var producers = reply.Message.Topics.SelectMany(static topic => topic.Partitions).SelectMany(static p => p.ActiveProducers);
            if (producers.FirstOrDefault(producer => producer.CurrentTxnStartOffset == offset) is not { ProducerId: var producerId })
            {
                return null;
            }

            if (!_ids.TryGetValue(producerId, out var id))
            {
                id = _ids[producerId] = await IdOfAsync(producerId, cancel).ConfigureAwait(false);
            }

            // A mirrored batch may have the producer id that another tenant has in this cluster.
            var isOwn = id is not null && QualifiedName.IsOf(id, QualifiedName.Parse(partition.Topic).Tenant);
            return new(producerId, isOwn ? QualifiedName.Parse(id!).Name : null);
        }
        catch (IOException)
        {
            return null;
        }
    }

    private async Task<string?> IdOfAsync(long producerId, CancellationToken cancel)
    {
        foreach (var broker in layout.Brokers)
        {
            using var reply = await calls.CallAsync<ListTransactionsRequest, ListTransactionsResponse>(
                broker, new() { ProducerIdFilters = [producerId] }, Version, cancel).ConfigureAwait(false);
            if (reply.Message.TransactionStates is [var transaction, ..])
            {
                return transaction.TransactionalId;
            }
        }

        return null;
    }
}

using System.Net;
using Federation.Core.Tenancy;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Control.Tenants.Removal;

/// <summary>
/// Ends the open transactions of a deleted tenant. They could hold uncommitted offsets in partitions that all tenants share.
/// Its ids become <see cref="RetiredTransactionalIds"/>.
/// </summary>
internal static class TransactionSweep
{
    // The highest versions that this class understands.
    private const short ListTransactionsVersion = 0;
    private const short DescribeTransactionsVersion = 0;
    private const short InitProducerIdVersion = 4;

    /// <summary>Aborts the transactions that a broker coordinates. Throws <see cref="IOException"/> if one has not ended yet: run it again.</summary>
    /// <param name="prefix">The prefix of the tenant's names on the cluster.</param>
    public static async Task RunAsync(ClusterClient calls, DnsEndPoint coordinator, string prefix, CancellationToken cancel)
    {
        var open = await ListUnretiredAsync(calls, coordinator, prefix, cancel).ConfigureAwait(false);
        foreach (var id in open)
        {
            // A new instance of a producer aborts the transaction of the old one. The second list shows whether that has worked.
            var request = new InitProducerIdRequest { TransactionalId = id, TransactionTimeoutMs = RetiredTransactionalIds.TimeoutMs };
            using var fenced = await calls.CallAsync<InitProducerIdRequest, InitProducerIdResponse>(
                coordinator, request, InitProducerIdVersion, cancel).ConfigureAwait(false);
        }

        if (open.Count > 0 && await ListUnretiredAsync(calls, coordinator, prefix, cancel).ConfigureAwait(false) is [var left, ..])
        {
            throw new IOException($"the transaction of '{left[prefix.Length..]}' has not ended yet");
        }
    }

    private static async Task<List<string>> ListUnretiredAsync(
        ClusterClient calls, DnsEndPoint coordinator, string prefix, CancellationToken cancel)
    {
        var left = new List<string>();
        var listed = await ListAsync(calls, coordinator, prefix, cancel).ConfigureAwait(false);
        foreach (var ids in listed.Chunk(RetiredTransactionalIds.PerRequest))
        {
            using var described = await calls.CallAsync<DescribeTransactionsRequest, DescribeTransactionsResponse>(
                coordinator, new() { TransactionalIds = [.. ids] }, DescribeTransactionsVersion, cancel).ConfigureAwait(false);
            left.AddRange(ids.Except(
                described.Message.TransactionStates.Where(RetiredTransactionalIds.IsRetired).Select(static one => one.TransactionalId)));
        }

        return left;
    }

    private static async Task<List<string>> ListAsync(ClusterClient calls, DnsEndPoint coordinator, string prefix, CancellationToken cancel)
    {
        var request = new ListTransactionsRequest();
        using var listed = await calls.CallAsync<ListTransactionsRequest, ListTransactionsResponse>(coordinator, request, ListTransactionsVersion, cancel).ConfigureAwait(false);
        return listed.Message.ErrorCode == 0
            ? [.. listed.Message.TransactionStates.Select(static transaction => transaction.TransactionalId).Where(id => id.StartsWith(prefix, StringComparison.Ordinal))]
            : throw new IOException($"the broker at {coordinator.Host}:{coordinator.Port} does not list its transactions yet: {(ErrorCode)listed.Message.ErrorCode}");
    }
}

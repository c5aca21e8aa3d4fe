using Federation.Control.Groups;
using Federation.Control.Regions;
using Federation.Core.Health;
using Federation.Core.Homes;
using Hosting;
using Kernel.Ids;
using Protocol.Wire.Records;

namespace Federation.Control.Moves;

/// <summary>
/// Refuses to append a fork with committed transactions. An application that commits its offsets in them has lost these too, and has
/// repeated the transactions at the new home. Their records then have other producers and times, so only the operator can tell.
/// </summary>
internal sealed class ForkTransactions(IFederationView ledger, Func<RegionId, IRegionPeer?> peerOf, Clock clock)
{
    private const int MaxAttempts = 5;
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(500);

    /// <summary>Together with the wait of <see cref="ForkDecisions"/>, below the time that the HTTP front end waits.</summary>
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(25);

    /// <summary>Throws <see cref="RefusedException"/> unless the fork is known to have no such transaction.</summary>
    public async Task CheckAsync(string tenant, string name, string key, CancellationToken cancel)
    {
        // Transactions beyond a bundle's cut are never appended.
        if (ledger.Image.Topics.GetValueOrDefault(QualifiedName.Of(tenant, name)) is not { IsSchemaLog: false } topic
            || ForkRules.Find(topic, key) is not { State: ForkState.Kept, IsBeyondCut: false } fork || !ForkRules.IsWaiting(topic, fork))
        {
            return;
        }

        using var late = new CancellationTokenSource(ReadTimeout, clock.Provider);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
        var (arguments, hasCommit) = (Phrases.Arguments(topic, key), false);
        var append = $"`fed moves reconcile {arguments} --with-transactions`";
        try
        {
            var peer = peerOf(fork.Region) ?? throw new IOException("no process of the region is known");
            foreach (var range in fork.Waiting())
            {
                hasCommit = hasCommit
                    || await HasCommitAsync(peer, fork.ClusterNameOf(topic.Tenant), range, limit.Token).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is IOException or OperationCanceledException && !cancel.IsCancellationRequested)
        {
            var why = e is IOException ? e.Message : "reading it takes too long";
            throw RefusedException.Unavailable(
                $"{fork.Region} does not show whether {key} has transactions: {why}. "
                + $"Try again. If no application has repeated transactions to {name} since the failover, use {append}");
        }

        if (hasCommit)
        {
            throw RefusedException.Conflict(
                $"{key} has committed transactions. An application that reads and writes in transactions has repeated them since the "
                + $"failover, so they would be in the topic twice: delete the fork with `fed moves discard {arguments}`. "
                + $"Only if no application has repeated them: {append}, also for the forks of their other topics");
        }
    }

    private async Task<bool> HasCommitAsync(IRegionPeer peer, string fork, OffsetRange range, CancellationToken cancel)
    {
        for (var offset = range.From; offset < range.To;)
        {
            var (records, from) = await ReadAsync(peer, fork, range.Partition, offset, cancel).ConfigureAwait(false);
            var next = from;
            var batches = new RecordBatchReader(records);
            while (batches.MoveNext())
            {
                if (batches.Header.BaseOffset < range.To && batches.Header.IsControl
                    && TransactionMarker.TryRead(batches.Current, out var marker) && marker.IsCommit)
                {
                    return true;
                }

                next = batches.Header.NextOffset;
            }

            offset = next > offset ? next : throw new IOException($"partition {range.Partition} has no records at offset {offset}");
        }

        return false;
    }

    /// <summary>A region that has just returned may still be electing leaders.</summary>
    private async Task<(byte[] Records, long From)> ReadAsync(
        IRegionPeer peer, string fork, int partition, long offset, CancellationToken cancel)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return await peer.ReadForkAsync(fork, partition, offset, cancel).ConfigureAwait(false);
            }
            catch (IOException) when (attempt < MaxAttempts)
            {
                await Task.Delay(RetryDelay, clock.Provider, cancel).ConfigureAwait(false);
            }
        }
    }
}

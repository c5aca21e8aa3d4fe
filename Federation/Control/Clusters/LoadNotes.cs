using Federation.Clusters;
using Federation.Control.Ledger;
using Hosting;
using Microsoft.Extensions.Logging;

namespace Federation.Control.Clusters;

/// <summary>Notes a cluster's load in the ledger, which chooses the clusters of new tenants by it. While the region has only one cluster, it does nothing.</summary>
public sealed class LoadNotes : IAsyncDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(15);

    /// <summary>While the ledger says that the cluster does not answer. Topics' states repeat that.</summary>
    private static readonly TimeSpan SilentInterval = TimeSpan.FromSeconds(2);

    private readonly MemberCluster _cluster;
    private readonly IControlLedger _ledger;
    private readonly ClusterProbe _probe;
    private readonly BackgroundLoop _loop;

    /// <summary>Starts the loop. Disposing it stops that.</summary>
    public LoadNotes(MemberCluster cluster, IControlLedger ledger, Clock clock, ILogger logger)
    {
        (_cluster, _ledger, _probe, _loop) = (cluster, ledger, new(cluster, clock), new("noting the cluster's load", Interval, clock, logger));
        _loop.Start(NoteAsync);
    }

    public ValueTask DisposeAsync() => _loop.DisposeAsync();

    private async Task<TimeSpan> NoteAsync(CancellationToken cancel)
    {
        if (_ledger.Image.HasSeveralClusters(_cluster.Region) && await _probe.ReadAsync(cancel).ConfigureAwait(false) is var facts
            && _ledger.Image.FindCluster(_cluster.Name) is { } entry && facts.ToNote(entry.Load) is var note
            && (note.Load.DiffersFrom(entry.Load) || (entry.IsDefault && note.ClusterId is { } id && id != entry.ClusterId)))
        {
            try
            {
                await _ledger.ExecuteAsync(note, cancel).ConfigureAwait(false);
            }
            catch (IOException)
            {
                // Other findings report a ledger that cannot be changed. No tenant is created meanwhile.
            }
        }

        return _ledger.Image.FindCluster(_cluster.Name) is { Load.IsReachable: false } ? SilentInterval : Interval;
    }
}

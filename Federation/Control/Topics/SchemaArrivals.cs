using Federation.Control.Regions;
using Federation.Core.EncryptionKeys;
using Federation.Core.Homes;
using Hosting;
using Kernel.Ids;

namespace Federation.Control.Topics;

/// <summary>
/// Tells the home of a tenant's schemas when their mirrors have a record. A mirror that is overdue is not waited for again until it has
/// caught up, like a replica that has left the ISR. So an outage delays only the requests of its first seconds. Thread-safe.
/// </summary>
/// <param name="stop">Ends the reading of mirrors that are overdue.</param>
internal sealed class SchemaArrivals(
    TenantId tenant, RegionId region, IFederationView ledger, Func<RegionId, IRegionPeer?> peerOf, Clock clock, CancellationToken stop)
{
    /// <summary>Long enough to create the mirror for a tenant's first schema.</summary>
    public static readonly TimeSpan MirrorTimeout = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan DelayStep = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan OverdueDelay = TimeSpan.FromSeconds(1);

    private readonly Dictionary<RegionId, Arrival> _arrivals = [];

    /// <summary>Null unless this region is the log's home.</summary>
    private FederatedTopic? Log => SchemaCoverage.LogOf(ledger.Image, tenant) is { } log && log.Home == region ? log : null;

    /// <summary>Returns when each mirror has the record at an offset, or is overdue.</summary>
    public Task WaitAsync(long offset, CancellationToken cancel) => offset >= 0 && Log is { } log
        ? Task.WhenAll(log.Mirrors.Select(mirror => HasAsync(mirror, offset, cancel)))
        : Task.CompletedTask;

    /// <summary>Waits for one mirror. False if it is overdue.</summary>
    public async Task<bool> HasAsync(RegionId mirror, long offset, CancellationToken cancel)
    {
        while (!stop.IsCancellationRequested && Log is { } log && log.Mirrors.Contains(mirror))
        {
            var arrival = ArrivalOf(log, mirror, offset);
            await Task.WhenAny(arrival.Reading, arrival.Overdue).WaitAsync(cancel).ConfigureAwait(false);
            if (!arrival.Reading.IsCompletedSuccessfully)
            {
                return false;
            }

            if (arrival.Covers(offset))
            {
                return true;
            }
        }

        return false;
    }

    private static bool IsSame(FederatedTopic one, FederatedTopic other) =>
        (one.HomeId, one.FencingEpoch) == (other.HomeId, other.FencingEpoch);

    private Arrival ArrivalOf(FederatedTopic log, RegionId mirror, long offset)
    {
        lock (_arrivals)
        {
            if (_arrivals.TryGetValue(mirror, out var known) && IsSame(known.Log, log)
                && (!known.Reading.IsCompleted || known.Covers(offset)))
            {
                return known;
            }

            var overdue = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            var timer = clock.Provider.CreateTimer(_ => overdue.TrySetResult(), null, MirrorTimeout, Timeout.InfiniteTimeSpan);
            var reading = Task.Run(() => ReadAsync(log, mirror, offset, overdue, timer), CancellationToken.None);
            return _arrivals[mirror] = new(log, offset, reading, overdue.Task);
        }
    }

    /// <summary>True when the mirror has the record; false when it no longer mirrors this log.</summary>
    private async Task<bool> ReadAsync(FederatedTopic log, RegionId mirror, long offset, TaskCompletionSource overdue, ITimer timer)
    {
        using var _ = timer;
        var attempt = 0;
        while (!stop.IsCancellationRequested && Log is { } now && IsSame(now, log) && now.Mirrors.Contains(mirror))
        {
            // Until it has truncated, a mirror may have another record at the offset.
            var (peer, mayDiffer) = (peerOf(mirror), now.CutOf(mirror) is not null);
            if (peer is not null && !mayDiffer && await HasRecordAsync(peer, log, offset).ConfigureAwait(false))
            {
                return true;
            }

            if (!overdue.Task.IsCompleted && (peer is not { Latest.SilentSinceMs: null } || FingerprintRules.IsLost(ledger.Image, mirror)))
            {
                overdue.TrySetResult();
            }

            var delay = overdue.Task.IsCompleted ? OverdueDelay : DelayStep * ++attempt;
            await Task.Delay(delay, clock.Provider, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return false;
    }

    private async Task<bool> HasRecordAsync(IRegionPeer peer, FederatedTopic log, long offset)
    {
        try
        {
            return await peer.ReadRecordsAsync(log.ClusterName, 0, offset, stop).ConfigureAwait(false) is { Records.Length: > 0 };
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or ObjectDisposedException)
        {
            // The region may be down, creating its mirror, or electing a leader.
            return false;
        }
    }

    /// <summary>The wait for one record in one mirror, which all requests share.</summary>
    private sealed record Arrival(FederatedTopic Log, long Offset, Task<bool> Reading, Task Overdue)
    {
        public bool Covers(long offset) => Offset >= offset && Reading is { IsCompletedSuccessfully: true, Result: true };
    }
}

using System.Net;
using Federation.Control.Ledger;
using Federation.Control.Regions;
using Federation.Core.Homes;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging;

namespace Federation.Control.Tenants.Removal;

/// <summary>
/// Removes the topics and groups of deleted tenants from one region's cluster, and notes in the ledger when none are left. It retries until the cluster has
/// removed them, so a region that was unreachable catches up.
/// </summary>
public sealed class TenantSweeper : IAsyncDisposable
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);
    private readonly RegionId _region;
    private readonly IControlLedger _ledger;
    private readonly IReadOnlyList<DnsEndPoint> _brokers;
    private readonly ILogger _logger;
    private readonly Clock _clock;
    private readonly IRegionPeer? _processes;
    private readonly BackgroundLoop _loop;

    // The sweeps that have begun. They count what all attempts removed.
    private readonly Dictionary<TenantId, ClusterSweep> _sweeps = [];
    private readonly Dictionary<TenantId, string> _logged = [];
    private object? _seen;

    /// <summary>Uses the system's clock.</summary>
    public TenantSweeper(RegionId region, IControlLedger ledger, IReadOnlyList<DnsEndPoint> brokers, ILogger logger)
        : this(region, ledger, brokers, logger, Clock.System)
    {
    }

    /// <summary>For a region with one process.</summary>
    public TenantSweeper(RegionId region, IControlLedger ledger, IReadOnlyList<DnsEndPoint> brokers, ILogger logger, Clock clock)
        : this(region, ledger, brokers, logger, clock, processes: null)
    {
    }

    /// <param name="brokers">Brokers of the region's cluster.</param>
    /// <param name="clock">The clock of pauses and of the calls to the cluster.</param>
    /// <param name="processes">Knows which versions of the ledger the region's processes have; null if it has only this one.</param>
    public TenantSweeper(RegionId region, IControlLedger ledger, IReadOnlyList<DnsEndPoint> brokers, ILogger logger, Clock clock, IRegionPeer? processes)
    {
        (_region, _ledger, _brokers, _logger, _clock, _processes) = (region, ledger, brokers, logger, clock, processes);
        _loop = new("removing deleted tenants from the cluster", RetryAfter, _clock, logger);
        ledger.Changed += OnLedgerChanged;
        _loop.Start(RunAsync);
    }

    public ValueTask DisposeAsync()
    {
        _ledger.Changed -= OnLedgerChanged;
        return _loop.DisposeAsync();
    }

    private void OnLedgerChanged()
    {
        // Changes of topics and leases are frequent. They must not end the pause after a failure.
        var tenants = _ledger.Image.Tenants;
        if (!ReferenceEquals(Interlocked.Exchange(ref _seen, tenants), tenants))
        {
            _loop.Wake();
        }
    }

    private async Task<TimeSpan> RunAsync(CancellationToken cancel)
    {
        var pause = Timeout.InfiniteTimeSpan;
        foreach (var tenant in _ledger.Image.Tenants.Tenants.Values.Where(tenant => tenant.IsSweepDue(_region)))
        {
            if (!await TrySweepAsync(tenant.Id, cancel).ConfigureAwait(false))
            {
                pause = RetryAfter;
            }
        }

        return pause;
    }

    /// <summary>Returns false if it has to be tried again.</summary>
    private async Task<bool> TrySweepAsync(TenantId tenant, CancellationToken cancel)
    {
        if (!_sweeps.TryGetValue(tenant, out var sweep))
        {
            _sweeps[tenant] = sweep = new ClusterSweep(_brokers, $"{tenant}.", _ledger.Image.Leaving.Keys.ToHashSet(StringComparer.Ordinal), _clock);
        }

        using var late = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        late.CancelAfter(Patience);
        try
        {
            // With an old copy of the ledger, this process would delete the topics of a new tenant with the same name. After any command, its copy is current. This one changes nothing.
            await _ledger.ExecuteAsync(new FederationCommand.JoinRegion(_region), late.Token).ConfigureAwait(false);
            var image = _ledger.Image;
            if (image.Tenants.Find(tenant.Name)?.IsSweepDue(_region) != true)
            {
                _sweeps.Remove(tenant);
                return true;
            }

            // A gateway that does not know of the deletion accepts the old credentials. Its clients could create topics after the sweep, and read those of a new tenant.
            var lagging = _processes is null ? [] : await _processes.AwaitLedgerAsync(image.Version, late.Token).ConfigureAwait(false);
            await sweep.RunAsync(late.Token).ConfigureAwait(false);
            if (lagging.Count > 0)
            {
                throw new IOException($"{string.Join(", ", lagging)} has not confirmed the deletion: start it, or run `fed region forget` if it will not return");
            }

            await _ledger.ExecuteAsync(new FederationCommand.NoteTenantRemoved(tenant.Name, _region.Name, sweep.Topics, sweep.Groups), late.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (!cancel.IsCancellationRequested)
        {
            // Try again after every error, and continue with the other deleted tenants until then.
            if (_logged.GetValueOrDefault(tenant) != e.Message)
            {
                _logged[tenant] = e.Message;
                _logger.LogWarning("region {Region} still has topics or groups of the deleted tenant {Tenant}: {Problem}", _region, tenant, e.Message);
            }

            return false;
        }

        _logger.LogInformation("tenant {Tenant} is removed from region {Region}: {Topics} topics, {Groups} groups", tenant, _region, sweep.Topics, sweep.Groups);
        _sweeps.Remove(tenant);
        _logged.Remove(tenant);
        return true;
    }
}

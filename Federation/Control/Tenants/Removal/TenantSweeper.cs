using System.Net;
using Federation.Control.Ledger;
using Federation.Control.Moves;
using Federation.Core.RegionControl;
using Federation.Core.Tenancy.Accounts;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging;
using Protocol.Transport.Clusters;

namespace Federation.Control.Tenants.Removal;

/// <summary>Runs <see cref="TenantSweeps"/> for one region: removes the topics and groups of deleted tenants from its cluster, and notes in the ledger when none are left.</summary>
public sealed class TenantSweeper : IAsyncDisposable
{
    private readonly RegionDriver _driver;

    /// <summary>For a region with one process. Uses the system's clock.</summary>
    public TenantSweeper(RegionId region, IControlLedger ledger, IReadOnlyList<DnsEndPoint> brokers, ILogger logger)
        : this(region, ledger, brokers, logger, Clock.System, awaitLedger: null)
    {
    }

    /// <summary>For a cluster that needs <see cref="Protocol.Transport.BrokerAccess.OfProcess"/>.</summary>
    public TenantSweeper(
        RegionId region, IControlLedger ledger, IReadOnlyList<DnsEndPoint> brokers, ILogger logger, Clock clock, Func<long, CancellationToken, Task<IReadOnlyList<string>>>? awaitLedger)
        : this(region, ledger, ClusterAddress.OfProcess(brokers), logger, clock, awaitLedger)
    {
    }

    /// <param name="clock">The clock of pauses and of the calls to the cluster.</param>
    /// <param name="awaitLedger">See <see cref="RegionCall.AwaitLedger"/>; null if the region has only this process.</param>
    public TenantSweeper(
        RegionId region, IControlLedger ledger, ClusterAddress cluster, ILogger logger, Clock clock, Func<long, CancellationToken, Task<IReadOnlyList<string>>>? awaitLedger)
        : this(new(ledger, clock) { Region = region, SweepTenant = new Sweeps(ledger, cluster, clock).RunAsync, AwaitLedger = awaitLedger, Logger = logger })
    {
    }

    internal TenantSweeper(RegionEffects effects)
    {
        var machine = new RegionMachine(effects.Region, maxCalls: 1);
        _ = new TenantSweeps(machine);
        _driver = new(machine, effects, effects.Clock);
    }

    public ValueTask DisposeAsync() => _driver.DisposeAsync();

    /// <summary>The last sweep of each tenant. It counts what all its attempts have removed.</summary>
    private sealed class Sweeps(IControlLedger ledger, ClusterAddress cluster, Clock clock)
    {
        private readonly Dictionary<TenantId, ClusterSweep> _last = [];

        public async Task<RemovedRemains> RunAsync(RegionCall.SweepTenant call, CancellationToken cancel)
        {
            // All names on an imported cluster are its owner's. A tenant that was deleted there before the import has none.
            if (cluster.ImportedTenant is not null)
            {
                return new(0, 0);
            }

            var sweep = call.IsRepeated ? _last[call.Tenant]
                : _last[call.Tenant] = new(cluster, QualifiedName.PrefixOf(call.Tenant), ledger.Image.Leaving.Keys.ToHashSet(StringComparer.Ordinal), clock);
            await sweep.RunAsync(cancel).ConfigureAwait(false);
            return new(sweep.Topics, sweep.Groups);
        }
    }
}

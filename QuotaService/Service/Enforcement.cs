using Microsoft.Extensions.Logging;
using QuotaService.Core.Leases;
using QuotaService.Core.Quotas;
using QuotaService.Service.Regions;
using QuotaService.Service.Store;

namespace QuotaService.Service;

/// <summary>
/// What the service needs only when there are limits: the store, and the region's parts of the limits. Until it is started, the service sees no limits, and so allows
/// every request. One owner starts and disposes it; the other members are thread-safe.
/// </summary>
internal sealed class Enforcement(QuotaNodeOptions options, UsageBook usage, ILogger log) : IQuotaTableSource, ILeaseStore
{
    private volatile Running? _running;

    public event Action? Changed
    {
        add
        {
            options.Limits.Changed += value;
            Started += value;
        }

        remove
        {
            options.Limits.Changed -= value;
            Started -= value;
        }
    }

    private event Action? Started;

    public bool IsStarted => _running is not null;

    public QuotaTable Table => IsStarted ? options.Limits.Table : QuotaTable.Empty;

    /// <summary>The region's parts of the limits; null if it has the whole limits, and before the start.</summary>
    public RegionShares? Shares => _running?.Shares;

    /// <summary>The region's other instances; null if the store is in this process, and before the start.</summary>
    public UsageExchange? Exchange => _running?.Exchange;

    /// <summary>Starts the store or connects to it. If that throws, it can be called again.</summary>
    /// <param name="waited">See <see cref="LeaseBatcher.Waited"/>.</param>
    public async Task StartAsync(Func<TimeSpan> waited)
    {
        ILeaseStore store = options.Store is { } connection
            ? await RedisLeaseStore.ConnectAsync(RedisAddress.Parse(connection), options.Times, log, options.Regions?.Region).ConfigureAwait(false)
            : await EmbeddedStore.StartAsync(options.Times, log).ConfigureAwait(false);
        var exchange = store is RedisLeaseStore redis ? await redis.ExchangeAsync(tenant => usage.Of(tenant, options.Limits.Table)).ConfigureAwait(false) : null;
        var shares = options.Regions is { } link ? new RegionShares(options, link, usage, waited, log) : null;
        if (shares is not null)
        {
            await shares.StartAsync().ConfigureAwait(false);
        }

        _running = new(store, exchange, shares);
        Started?.Invoke();
    }

    public Task<IReadOnlyList<LeaseAnswer>> TakeAsync(IReadOnlyList<StoreAsk> asks) => _running?.Store.TakeAsync(asks) ?? throw new StoreException("the quota store is not started");

    public async ValueTask DisposeAsync()
    {
        if (_running is not { } running)
        {
            return;
        }

        if (running.Shares is not null)
        {
            await running.Shares.DisposeAsync().ConfigureAwait(false);
        }

        await running.Store.DisposeAsync().ConfigureAwait(false);
    }

    private sealed record Running(ILeaseStore Store, UsageExchange? Exchange, RegionShares? Shares);
}

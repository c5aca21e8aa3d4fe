using System.Collections.Concurrent;
using System.Collections.ObjectModel;
using System.Security.Cryptography;
using System.Text;
using Federation.Control.Quotas;
using Federation.Core.Health;
using Federation.Core.Routing;
using Federation.Gateway.Quotas;
using Federation.Standalone.Regions;
using Hosting;
using Microsoft.Extensions.Logging;
using QuotaService.Holder;
using QuotaService.Service;
using QuotaService.Service.Regions;

namespace Federation.Standalone.Parts;

/// <summary>The region's quota service. It starts when the ledger has a limit. Until then, it uses neither memory nor a port.</summary>
internal sealed class QuotaPart : IRegionPart
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(10);
    private readonly RegionContext _context;
    private readonly QuotaRole _role;
    private readonly ILogger _log;
    private readonly CancellationTokenSource _stop = new();
    private readonly Lock _gate = new();

    // The holders of leases in this process, which know what tenants use of the limits without leases.
    private readonly ConcurrentBag<LeasedQuotas> _holders = [];
    private readonly HeldConnections _connections = new();
    private Task? _starting;
    private volatile QuotaNode? _node;
    private volatile StorageMeter? _storage;
    private volatile string? _trouble;

    public QuotaPart(RegionContext context, QuotaRole role)
    {
        _context = context;
        _role = role;
        _log = context.Logger("quotas");
        Limits = new LedgerQuotas(context.Ledger);
        Allocator = new RegionAllocator(() => [.. context.Federation.Regions().Select(static region => region.Region.Name)], Limits, context.Clock);
        Limits.Changed += StartWhenNeeded;
        StartWhenNeeded();
    }

    /// <summary>The limits in the ledger.</summary>
    public LedgerQuotas Limits { get; }

    /// <summary>Divides the quotas between the regions. All regions use the allocator of the first region.</summary>
    public RegionAllocator Allocator { get; }

    /// <summary>The bytes that tenants with a quota for storage store in the region, as far as they are known.</summary>
    public IReadOnlyDictionary<string, long> Stored => _storage?.Stored ?? ReadOnlyDictionary<string, long>.Empty;

    /// <summary>The service's address for this process; null while it is not running.</summary>
    public Uri? Address => _node is null ? null : _role.Listener.LocalUrl;

    /// <summary>The name of this process for quotas, unique in the region and the same after a restart. Names of nodes may be too long for it.</summary>
    public string Name => _context.Options.Gateways switch
    {
        [{ Number: > 0 and var number }, ..] => $"{_context.Region}-{number}",
        [] when _context.Federation.Node is { } node => $"{_context.Region}-{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(node)))[..12]}",
        _ => _context.Region.Name,
    };

    /// <summary>The tenants' quotas for a part of the region that serves clients. The caller disposes them.</summary>
    /// <param name="holder">The part's name, see <see cref="LeasedQuotasOptions.Gateway"/>.</param>
    public LeasedQuotas Open(string holder)
    {
        var quotas = new LeasedQuotas(new LeasedQuotasOptions
        {
            Gateway = holder,
            Limits = Limits,
            Connections = _connections,
            Service = () => Address,
            SecureConnections = _context.Federation.SecureConnections,
            Stored = () => Stored,
            Partitions = () => _storage?.Partitions ?? ReadOnlyDictionary<string, long>.Empty,
            Topics = () => _storage?.Topics ?? ReadOnlyDictionary<string, long>.Empty,
            Clock = _context.Clock,
            Logger = _context.Logger("gateway"),
        });
        _holders.Add(quotas);
        return quotas;
    }

    public IReadOnlyList<Finding> Findings() =>
        _trouble is { } problem ? [FindingKind.QuotaServiceDown.About(FindingSubject.OwnRegion, problem)]
        : _node is { IsReady: false } ? [FindingKind.QuotaStoreDown.About(FindingSubject.OwnRegion, "the quota store does not answer; gateways use their shares of the quotas")]
        : [];

    public void WriteMetrics(TextWriter writer, string labels)
    {
        if (!Limits.Table.IsEmpty)
        {
            new MetricWriter(writer, labels).Write("fed_quota_service_up", "gauge", "1 while the quota service runs.", _node is null ? 0 : 1);
        }

        _node?.WriteMetrics(writer, labels);
    }

    public async ValueTask DisposeAsync()
    {
        Limits.Changed -= StartWhenNeeded;
        Limits.Dispose();
        await _stop.CancelAsync().ConfigureAwait(false);
        if (_starting is { } starting)
        {
            await starting.ConfigureAwait(false);
        }

        if (_storage is { } storage)
        {
            await storage.DisposeAsync().ConfigureAwait(false);
        }

        if (_node is { } node)
        {
            await node.DisposeAsync().ConfigureAwait(false);
        }

        _stop.Dispose();
    }

    private void StartWhenNeeded()
    {
        lock (_gate)
        {
            if (!Limits.Table.IsEmpty && !_stop.IsCancellationRequested)
            {
                _starting ??= Task.Run(StartAsync);
                _storage ??= new StorageMeter(_context.Options.Cluster, Limits, _context.Ledger, _context.Clock, _log);
            }
        }
    }

    private Task<byte[]> AskAsync(byte[] request, CancellationToken cancel)
    {
        var first = _context.Federation.Regions()[0].Region;
        return _context.Federation.Peers.Find(first)?.ShareQuotasAsync(request, cancel) ?? throw new IOException($"region {first} does not run");
    }

    private async Task StartAsync()
    {
        while (!await TryStartAsync().ConfigureAwait(false) && !_stop.IsCancellationRequested)
        {
            await Task.Delay(RetryDelay, _context.Clock.Provider, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Whether the service runs.</summary>
    private async Task<bool> TryStartAsync()
    {
        try
        {
            _node = await QuotaNode.StartAsync(
                new QuotaNodeOptions
                {
                    Name = Name,
                    Bind = _role.Listener.Bind,
                    Secure = _role.Listener.Secure(_log),
                    Limits = Limits,
                    Store = _role.Store,
                    Connections = _connections,

                    // The gateways of this process count their connections together, so each of them reports all.
                    Amounts = () => _holders.SelectMany(static holder => holder.Amounts()).GroupBy(static amount => amount.Key, static amount => amount.Used)
                        .Select(static amount => (amount.Key, amount.Max())),
                    Gateways = () => Math.Max(_context.Options.Gateways.Count, GatewayAddresses.Of(_context.Ledger.Image, _context.Region).Count),
                    Regions = new RegionLink(_context.Region.Name, () => _context.Federation.Regions().Count, AskAsync),
                    Clock = _context.Clock,
                    Loggers = _context.Federation.Loggers,
                },
                _stop.Token).ConfigureAwait(false);
            if (_trouble is not null)
            {
                _trouble = null;
                _log.LogInformation("the quota service has started: the gateways in region {Region} share the quotas", _context.Region);
            }

            return true;
        }
        catch (Exception e) when (_stop.IsCancellationRequested)
        {
            _log.LogDebug("the quota service was stopped while it started: {Problem}", e.Message);
        }
        catch (Exception e)
        {
            _trouble = $"each gateway applies the quotas alone, their service cannot start: {e.Message}";
            _log.LogError(
                e, "the quota service cannot start: each gateway in region {Region} applies the quotas alone; trying again in {Seconds} s", _context.Region, RetryDelay.TotalSeconds);
        }

        return false;
    }
}

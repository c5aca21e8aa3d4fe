using System.Collections.Concurrent;
using System.Collections.ObjectModel;
using System.Security.Cryptography;
using System.Text;
using Federation.Control.Quotas;
using Federation.Core.Health;
using Federation.Core.Removal;
using Federation.Core.Routing;
using Federation.Gateway.Quotas;
using Federation.Standalone.Regions;
using Hosting;
using Microsoft.Extensions.Logging;
using QuotaService.Holder;
using QuotaService.Service;
using QuotaService.Service.Regions;

namespace Federation.Standalone.Parts;

/// <summary>
/// The quotas in a process with the role quota or control. Both measure the tenants' storage, and the control process divides the quotas between the regions. The role
/// quota adds the quota service, whose store starts when the ledger has a limit.
/// </summary>
internal sealed class QuotaPart : IRegionPart
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(10);
    private readonly RegionContext _context;
    private readonly QuotaRole? _role;
    private readonly ILogger _log;
    private readonly CancellationTokenSource _stop = new();
    private readonly Lock _gate = new();

    // The holders of leases in this process, which know what tenants use of the limits without leases.
    private readonly ConcurrentBag<LeasedQuotas> _holders = [];
    private readonly HeldConnections _connections = new();
    private readonly TaskCompletionSource _needed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Task _starting;
    private volatile RegionAllocator _allocator;
    private IReadOnlyDictionary<string, RemovedRegion> _removedRegions;
    private volatile QuotaNode? _node;
    private volatile RegionStorage? _storage;
    private volatile string? _trouble;

    /// <param name="role">Null: the process has no quota service.</param>
    public QuotaPart(RegionContext context, QuotaRole? role)
    {
        _context = context;
        _role = role;
        _log = context.Logger("quotas");
        Limits = new LedgerQuotas(context.Ledger);
        (_allocator, _removedRegions) = (NewAllocator(), context.Ledger.Image.RemovedRegions);
        Limits.Changed += StartWhenNeeded;
        StartWhenNeeded();
        _starting = role is null ? Task.CompletedTask : Task.Run(() => StartAsync(role));
    }

    /// <summary>The limits in the ledger.</summary>
    public LedgerQuotas Limits { get; }

    /// <summary>Divides the quotas between the regions. All regions use the allocator of the first region's active control node.</summary>
    public RegionAllocator Allocator
    {
        get
        {
            // If a region was removed or has joined again, another region's allocator may have divided the quotas until now.
            var removed = _context.Ledger.Image.RemovedRegions;
            if (!Interlocked.Exchange(ref _removedRegions, removed).Keys.SequenceEqual(removed.Keys))
            {
                RestartAllocator();
            }

            return _allocator;
        }
    }

    /// <summary>The bytes that tenants with a quota for storage store in the region, as far as they are known.</summary>
    public IReadOnlyDictionary<string, long> Stored => _storage?.Stored ?? ReadOnlyDictionary<string, long>.Empty;

    /// <summary>The service's address for this process; null while it does not apply the limits.</summary>
    public Uri? Address => _node is { IsEnforcing: true } ? _role?.Listener.LocalUrl : null;

    /// <summary>Whether the process has the role quota.</summary>
    public bool HasService => _role is not null;

    /// <summary>The name of this process for quotas, unique in the region and the same after a restart. Names of nodes may be too long for it.</summary>
    public string Name => _context.Options.Gateways switch
    {
        [{ Number: > 0 and var number }, ..] => $"{_context.Region}-{number}",
        [] when _context.Federation.Node is { } node => $"{_context.Region}-{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(node)))[..12]}",
        _ => _context.Region.Name,
    };

    /// <summary>The tenants' quotas for a part of the region that serves clients. The caller disposes them. Null without the role quota.</summary>
    /// <param name="holder">The part's name, see <see cref="LeasedQuotasOptions.Gateway"/>.</param>
    public LeasedQuotas? Open(string holder)
    {
        if (!HasService)
        {
            return null;
        }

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

    /// <summary>Another process may have divided the quotas until now. A new allocator first learns which parts the regions have, so that it gives none away twice.</summary>
    public void RestartAllocator() => _allocator = NewAllocator();

    public IReadOnlyList<Finding> Findings() =>
    [
        .. new (FindingKind Kind, string? Evidence)[]
        {
            (FindingKind.QuotaServiceDown, _trouble),
            (FindingKind.QuotaStoreDown, _node is { IsReady: false } ? "the quota store does not answer; gateways use their shares of the quotas" : null),
        }.Where(static check => check.Evidence is not null).Select(static check => check.Kind.About(FindingSubject.OwnRegion, check.Evidence!)),
        .. _storage?.Findings() ?? [],
    ];

    public void WriteMetrics(TextWriter writer, string labels)
    {
        if (HasService && !Limits.Table.IsEmpty)
        {
            new MetricWriter(writer, labels).Write("fed_quota_service_up", "gauge", "1 while the quota service runs.", Address is null ? 0 : 1);
        }

        if (_node is { IsEnforcing: true } node)
        {
            node.WriteMetrics(writer, labels);
        }
    }

    public async ValueTask DisposeAsync()
    {
        Limits.Changed -= StartWhenNeeded;
        Limits.Dispose();
        await _stop.CancelAsync().ConfigureAwait(false);
        await _starting.ConfigureAwait(false);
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

    private RegionAllocator NewAllocator() => new(() => [.. _context.Federation.Regions().Select(static region => region.Region.Name)], Limits, _context.Clock);

    private void StartWhenNeeded()
    {
        lock (_gate)
        {
            if (!Limits.Table.IsEmpty && !_stop.IsCancellationRequested)
            {
                _needed.TrySetResult();
                _storage ??= new RegionStorage(_context, Limits);
            }
        }
    }

    private Task<byte[]> AskAsync(byte[] request, CancellationToken cancel)
    {
        var first = _context.Federation.Regions()[0].Region;
        return _context.Federation.Peers.Find(first)?.ShareQuotasAsync(request, cancel) ?? throw new IOException($"region {first} does not run");
    }

    /// <summary>Opens the port at once, so that Envoy gets answers also without limits. The store starts with the first limit.</summary>
    private async Task StartAsync(QuotaRole role)
    {
        while (!_stop.IsCancellationRequested)
        {
            var isNeeded = _needed.Task.IsCompleted;
            var hasStarted = await TryStartAsync(role, isNeeded).ConfigureAwait(false);
            if (hasStarted && isNeeded)
            {
                return;
            }

            var pause = hasStarted ? Task.Delay(Timeout.Infinite, _stop.Token) : Task.Delay(RetryDelay, _context.Clock.Provider, _stop.Token);
            await (isNeeded ? Task.WhenAny(pause) : Task.WhenAny(pause, _needed.Task)).ConfigureAwait(false);
        }
    }

    /// <summary>Whether the service listens, and applies the limits if there are any.</summary>
    private async Task<bool> TryStartAsync(QuotaRole role, bool isNeeded)
    {
        try
        {
            _node ??= await (isNeeded ? QuotaNode.StartAsync(OptionsOf(role), _stop.Token) : QuotaNode.ListenAsync(OptionsOf(role), _stop.Token)).ConfigureAwait(false);
            if (isNeeded)
            {
                await _node.EnforceAsync().ConfigureAwait(false);
            }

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
        catch (Exception e) when (!isNeeded)
        {
            _log.LogDebug("the quota service cannot listen; no quota is set, so the gateways do not need it: {Problem}", e.Message);
        }
        catch (Exception e)
        {
            _trouble = $"each gateway applies the quotas alone, their service cannot start: {e.Message}";
            _log.LogError(
                e, "the quota service cannot start: each gateway in region {Region} applies the quotas alone; trying again in {Seconds} s", _context.Region, RetryDelay.TotalSeconds);
        }

        return false;
    }

    private QuotaNodeOptions OptionsOf(QuotaRole role) => new()
    {
        Name = Name,
        Bind = role.Listener.Bind,
        Secure = role.Listener.Secure(_log),
        Limits = Limits,
        Store = role.Store,
        Connections = _connections,

        // The gateways of this process count their connections together, so each of them reports all.
        Amounts = () => _holders.SelectMany(static holder => holder.Amounts()).GroupBy(static amount => amount.Key, static amount => amount.Used)
            .Select(static amount => (amount.Key, amount.Max())),
        Gateways = () => Math.Max(_context.Options.Gateways.Count, GatewayAddresses.Of(_context.Ledger.Image, _context.Region).Count),
        Regions = new RegionLink(_context.Region.Name, () => _context.Federation.Regions().Count, AskAsync),
        Clock = _context.Clock,
        Loggers = _context.Federation.Loggers,
    };
}

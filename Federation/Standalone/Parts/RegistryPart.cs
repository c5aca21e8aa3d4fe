using System.Collections.Concurrent;
using System.Threading.Channels;
using Federation.Control.Topics;
using Federation.Core.Grants;
using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Policies;
using Federation.Standalone.Regions;
using Kernel.Ids;
using Microsoft.Extensions.Logging;
using SchemaRegistry.Service;
using SchemaRegistry.Service.Log;
using SchemaRegistry.Service.State;
using SchemaRegistry.Service.Tenants;

namespace Federation.Standalone.Parts;

/// <summary>
/// The region's schema registry, and a loop that creates or mirrors the schema logs of new tenants in the tenants file. The federation's other tenants get a log with their
/// first schema. If a tenant's log is not available, only this tenant has no registry, and /health reports it.
/// </summary>
internal sealed class RegistryPart : IRegionPart
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(5);
    private readonly RegionContext _context;
    private readonly SchemaLogs _logs;
    private readonly SharedSchemas _shared;
    private readonly Channel<bool> _changes = Channel.CreateBounded<bool>(new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });
    private readonly CancellationTokenSource _stop = new();
    private readonly HashSet<string> _present = [];
    private readonly ConcurrentDictionary<string, SchemaArrivals> _arrivals = new(StringComparer.Ordinal);
    private readonly SchemaMirrors _mirrors;

    // By name: the schemas of this many deleted tenants are no longer on this machine.
    private readonly Dictionary<string, int> _removed = [];

    // The same for tenants that were taken out of this region.
    private readonly HashSet<string> _left = [];
    private FederationImage _seen = FederationImage.Empty;
    private RegistryNode? _registry;
    private SchemaForks? _forks;
    private Task _following = Task.CompletedTask;

    private RegistryPart(RegionContext context, SchemaLogs logs)
    {
        _context = context;
        _logs = logs;
        _shared = new(context);
        _mirrors = new(context.Region, context.Ledger, logs, context.Logger("registry"));
    }

    /// <summary>Returns when the registry has read the logs up to the end that they had at its start. Waits only <see cref="Patience"/> for a log that cannot be read.</summary>
    public static async Task<RegistryPart> StartAsync(RegionContext context, RegistryRole role, CancellationToken cancel)
    {
        var federation = context.Federation;
        var logs = new SchemaLogs(
            context.Region, federation.Control, context.Ledger, federation.Regions, federation.Peers.Find, KafkaSchemaLogOptions.TopicSettings, Patience, context.Logger("registry"))
        {
            FallbackSettings = KafkaSchemaLogOptions.FallbackSettings,
            Clock = context.Clock,
        };
        var part = new RegistryPart(context, logs);
        try
        {
            await part.StartAsync(role, cancel).ConfigureAwait(false);
            return part;
        }
        catch
        {
            await part.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    public IReadOnlyList<Finding> Findings() =>
    [
        .. _registry!.OldLogs.SelectMany(static one => OldRegistries.FindingsOf(one.Tenant, one.Follower.Report)),
        .. _registry.Opened.Where(one => HomeOf(one.Tenant).IsHere)
            .SelectMany(static one => ExposedSecrets.FindingsOf(one.Tenant, one.Image.Keys)),
        .. _shared.Findings(_registry),
        .. _mirrors.Findings,
        .. _forks!.Findings,
    ];

    public async ValueTask DisposeAsync()
    {
        _context.Ledger.Changed -= OnLedgerChanged;
        if (Watched is { } watched)
        {
            watched.Changed -= Wake;
        }

        await _stop.CancelAsync().ConfigureAwait(false);
        await _following.ConfigureAwait(false);
        await _mirrors.DisposeAsync().ConfigureAwait(false);
        await (_forks?.DisposeAsync() ?? default).ConfigureAwait(false);
        if (_registry is { } registry)
        {
            await registry.DisposeAsync().ConfigureAwait(false);
        }

        _stop.Dispose();
    }

    private async Task StartAsync(RegistryRole role, CancellationToken cancel)
    {
        // All at the same time: while the home of the logs is down, a new region waits for each of them in vain.
        var tenants = _context.Federation.Tenants.Names.Where(name => !_logs.IsKeptElsewhere(name)).ToList();
        var isPresent = await Task.WhenAll(tenants.Select(tenant => _logs.EnsureAsync(tenant, isFirstUse: false, cancel))).ConfigureAwait(false);
        var with = tenants.Where((_, i) => isPresent[i]).ToList();
        var without = tenants.Except(with).ToList();
        _present.UnionWith(with);
        _registry = await RegistryNode.StartAsync(OptionsOf(role) with { Tenants = with }, cancel).ConfigureAwait(false);
        _forks = new(_context, _registry.Registry);

        // Open these registries too, without waiting for their logs, so that /health reports them as unavailable.
        without.ForEach(tenant => _registry.Registry(tenant));
        await RemoveDeletedAsync().ConfigureAwait(false);
        _context.Ledger.Changed += OnLedgerChanged;
        if (Watched is { } watched)
        {
            watched.Changed += Wake;
        }

        // Tenants that were added before the subscription raised no event: check once now.
        Wake();
        _following = Task.Run(FollowAsync, CancellationToken.None);
        await UntilReadAsync(with.ConvertAll(tenant => _registry.Registry(tenant)), cancel).ConfigureAwait(false);
    }

    /// <summary>Waits until the registries have read their logs, but not for one that cannot be read: it would keep the whole region from starting.</summary>
    private async Task UntilReadAsync(List<TenantRegistry> registries, CancellationToken cancel)
    {
        while (registries.Count > 0)
        {
            try
            {
                await Task.WhenAll(registries.Select(static registry => registry.CaughtUp)).WaitAsync(Patience, _context.Clock.Provider, cancel).ConfigureAwait(false);
                return;
            }
            catch (TimeoutException)
            {
                registries = registries.FindAll(static registry => !registry.CaughtUp.IsCompleted && registry.Trouble is null);
            }
        }
    }

    /// <summary>The tenants file; null without one.</summary>
    private WatchedTenantDirectory? Watched => (_context.Federation.Tenants as RegistryTenants)?.Listed as WatchedTenantDirectory;

    private void Wake() => _changes.Writer.TryWrite(true);

    private void OnLedgerChanged()
    {
        // Topics and leases change much more often than tenants.
        var image = _context.Ledger.Image;
        var seen = Interlocked.Exchange(ref _seen, image);
        if (!ReferenceEquals(seen.Tenants, image.Tenants) || !ReferenceEquals(seen.Clusters, image.Clusters)
            || !ReferenceEquals(seen.Grants, image.Grants) || image.TopicsChangedSince(seen).Any(one => image.GrantsOf(one.Name).Any())
            || image.TopicsChangedSince(seen).Any(static change => change.After is { IsSchemaLog: true, FormerMirrors.IsEmpty: false }))
        {
            Wake();
        }
    }

    private async Task FollowAsync()
    {
        try
        {
            while (await _changes.Reader.ReadAsync(_stop.Token).ConfigureAwait(false))
            {
                await RemoveDeletedAsync().ConfigureAwait(false);
                foreach (var cluster in _context.Ledger.Image.ClustersOf(_context.Region).Where(static one => one.Owner is not null))
                {
                    _registry!.FollowOldLog(cluster.Owner!);
                }

                _shared.Open(_registry!);
                _present.RemoveWhere(_logs.IsKeptElsewhere);
                var missing = _context.Federation.Tenants.Names.Where(name => !_present.Contains(name) && !_logs.IsKeptElsewhere(name));
                foreach (var tenant in missing.ToList())
                {
                    if (await _logs.EnsureAsync(tenant, isFirstUse: false, _stop.Token).ConfigureAwait(false))
                    {
                        _present.Add(tenant);
                    }
                    else
                    {
                        await Task.Delay(RetryDelay, _context.Clock.Provider, _stop.Token).ConfigureAwait(false);
                        Wake();
                    }
                }
            }
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            // The region stops.
        }
    }

    /// <summary>Removes the tenants that were deleted or taken out of this region, also while this process did not run, and also if a new tenant has the name.</summary>
    private async Task RemoveDeletedAsync()
    {
        var (listed, image, region) = (_context.Federation.Tenants.Names, _context.Ledger.Image, _context.Region);
        _left.RemoveWhere(tenant => listed.Contains(tenant) && !_logs.IsKeptElsewhere(tenant));
        foreach (var (tenant, account) in image.Tenants.Tenants.Where(one => !listed.Contains(one.Key) || _logs.IsKeptElsewhere(one.Key)))
        {
            var deleted = account.Incarnation + (account.State == TenantState.Deleted ? 1 : 0);
            var hasLeft = account.WhyRefused(region) is not null && image.Topics.GetValueOrDefault(SchemaLogs.ClusterTopicOf(tenant))?.FormerMirrorIn(region) is not null;
            hasLeft |= _logs.IsKeptElsewhere(tenant);
            if (!hasLeft)
            {
                _left.Remove(tenant);
            }

            if ((hasLeft && _left.Add(tenant)) || _removed.GetValueOrDefault(tenant) < deleted)
            {
                _removed[tenant] = deleted;
                await RemoveAsync(tenant).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Closes the registry of a deleted tenant, and deletes its schemas from this machine. An open registry would report that its log is missing.</summary>
    private async Task RemoveAsync(string tenant)
    {
        try
        {
            await _registry!.RemoveAsync(tenant).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _context.Logger("registry").LogWarning("the schemas of the deleted tenant {Tenant} are still on disk: {Reason}", tenant, e.Message);
        }
    }

    private ISchemaLog OpenLog(string tenant)
    {
        var stored = new PlacedSchemaLog(_context.Clusters, tenant, cluster => new KafkaSchemaLog(new KafkaSchemaLogOptions
        {
            Cluster = cluster.Address,
            Topic = SchemaLogs.ClusterTopicOf(tenant),
            MakesTopic = false,
            Identity = id => _context.Ledger.Image.Topics.GetValueOrDefault(SchemaLogs.ClusterTopicOf(tenant)) is { HomeId: { } home } topic && topic.IdIn(_context.Region) == id ? home : id,
            Clock = _context.Clock,
        }));
        var log = new FencedSchemaLog(stored, _context.Federation.Fence, _logs, tenant);
        return _context.Federation.Tenants.Names.Contains(tenant) ? log : new FirstUseLog(log, _logs, tenant);
    }

    private SchemaArrivals ArrivalsOf(string tenant) => _arrivals.GetOrAdd(
        tenant, name => new(new(name), _context.Region, _context.Ledger, _context.Federation.Peers.Find, _context.Clock, _stop.Token));

    private RegistryOptions OptionsOf(RegistryRole role) => new()
    {
        Address = role.Listener.Bind.Address,
        Port = role.Listener.Bind.Port,
        Secure = role.Listener.Secure(_context.Logger("registry")),
        SecureConnections = _context.Federation.SecureConnections,
        Directory = (_context.Federation.Tenants as RegistryTenants)?.In(_context.Region) ?? _context.Federation.Tenants,
        TrustedHosts = _context.Federation.TrustedHosts,
        OpenLog = OpenLog,
        DataFolder = role.DataFolder,
        KeyGuardOf = tenant =>
            new KeyGuard(tenant, _context.Region, _context.Ledger, _context.Federation.Peers.Find, ArrivalsOf(tenant), _context.Clock),
        UntilMirrored = (tenant, offset, cancel) => ArrivalsOf(tenant).WaitAsync(offset, cancel),
        HomeOf = HomeOf,
        SharedTopicOf = _shared.Find,
        OwnIdsOf = _shared.OwnIdsOf,
        OldRegistryOf = tenant => OldRegistries.Of(_context, tenant),
        Clock = _context.Clock,
        Loggers = _context.Federation.Loggers,
    };

    /// <summary>
    /// The current home of a tenant's schema log. If the home's address is unknown, writes fail: they must never go to a mirror. The first schema of a tenant that is not in the
    /// tenants file can be written in any region.
    /// </summary>
    internal WriteHome HomeOf(string tenant) => FindHome(tenant) with
    {
        ServesReads = _logs.IsKeptElsewhere(tenant),
        ForbidsExports = DataRegions.Of(_context.Ledger.Image.Tenants.Find(tenant)) is not null,
    };

    private WriteHome FindHome(string tenant)
    {
        if (_context.Ledger.Image.Topics.TryGetValue(SchemaLogs.ClusterTopicOf(tenant), out var log))
        {
            return log.Home == _context.Region ? WriteHome.Here with { LastFailover = log.LastFailover } : HomeIn(tenant, log.Home);
        }

        if (_logs.IsKeptElsewhere(tenant))
        {
            return _logs.RegionsFor(tenant).Select(region => HomeIn(tenant, region)).FirstOrDefault(static home => home.WhyRefused is null);
        }

        return _context.Federation.Tenants.Names.Contains(tenant) ? WriteHome.Unknown : WriteHome.Here;
    }

    private WriteHome HomeIn(string tenant, RegionId region) => _context.AddressesOf(region) is { Http: { } http } home
        ? WriteHome.At(home.Schemas ?? new Uri(http, "/registry")) with { WhyRefused = WhyRefused(tenant, region) }
        : WriteHome.Unknown;

    /// <summary>Why a tenant that may use this region cannot change its schemas: it may no longer use their home. Null if it may.</summary>
    private string? WhyRefused(string tenant, RegionId home) =>
        _context.Ledger.Image.Tenants.Find(tenant)?.WhyRefused(home) is { } why
            ? $"{why}. But {home} is the home of its schemas: `fed topic move {FederatedTopic.SchemaLogName} --tenant {tenant} --to {_context.Region}` changes that"
            : null;
}

using Federation.Control.Measurements;
using Federation.Control.Regions;
using Federation.Core.Homes;
using Federation.Core.Measurements;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Usage;
using Hosting;
using Kernel;
using Kernel.Ids;
using Kernel.Machines;
using Microsoft.Extensions.Logging;

namespace Federation.Control.Usage;

/// <summary>The options of a <see cref="UsageKeeper"/>.</summary>
/// <param name="Take">Returns what the gateways of this process have counted since the last call.</param>
/// <param name="PeerOf">See <see cref="ControlOptions.PeerOf"/>.</param>
public sealed record UsageOptions(RegionId Region, UsageFolder Folder, Func<TrafficReport> Take, Func<RegionId, IRegionPeer?> PeerOf, Clock Clock, ILogger Logger)
{
    /// <summary>Says which tenant has a name.</summary>
    public required IFederationView Ledger { get; init; }

    /// <summary>Whether this process is the region's active control node.</summary>
    public Func<bool> IsActive { get; init; } = static () => true;

    /// <summary>The regions whose sheets this process copies.</summary>
    public Func<IEnumerable<RegionId>> Copied { get; init; } = static () => [];
}

/// <summary>
/// Collects the traffic of a process's gateways: it saves it as usage, and reports it to the region's active control node. Control nodes also copy each other's usage, so that it
/// survives the loss of a machine or a region. Dispose it after the gateways, so that it saves all their traffic.
/// </summary>
public sealed class UsageKeeper : IAsyncDisposable
{
    private static readonly TimeSpan CopyInterval = TimeSpan.FromMinutes(1);

    /// <summary>How often all days are compared. Otherwise only the last two are.</summary>
    private static readonly TimeSpan FullInterval = TimeSpan.FromHours(1);

    /// <summary>How long a process that stops waits for the control node. Its disk may not outlive it.</summary>
    private static readonly TimeSpan LastSendLimit = TimeSpan.FromSeconds(1);

    private readonly UsageOptions _options;
    private readonly UsageCounter _counter;
    private readonly BackgroundLoop _counting;
    private readonly BackgroundLoop _copying;

    // When all days were last compared with a region. A failure removes the entry.
    private readonly Dictionary<(RegionId Region, bool IsSent), Instant> _compared = [];
    private readonly Dictionary<string, long> _linkBytes = new(StringComparer.Ordinal);
    private Instant _takenAt;

    // The tenants at the last count, and at the last change of the ledger.
    private TenantDirectory _counted;
    private TenantDirectory _seen;
    private Instant? _copiedAt;
    private long _sentChanges;
    private IRegionPeer? _control;

    /// <summary>Starts to collect.</summary>
    public UsageKeeper(UsageOptions options)
    {
        (_options, _counter, _takenAt) = (options, new(options.Region, Guid.NewGuid()), options.Clock.Monotonic);
        _counting = new("saving the usage of tenants", TrafficSeries.ReportInterval, options.Clock, options.Logger);
        _copying = new("copying the usage of tenants", CopyInterval, options.Clock, options.Logger);
        _counted = _seen = options.Ledger.Image.Tenants;
        options.Ledger.Changed += CountIfDeleted;
        _counting.Start(CountAsync);
        _copying.Start(CopyAsync);
    }

    private DateOnly Today => UsageCounter.DayOf(_options.Clock.WallMs);

    /// <summary>Counts bytes that were sent to another region for a tenant. Thread-safe.</summary>
    public void CountLinkBytes(string tenant, long bytes)
    {
        lock (_linkBytes)
        {
            _linkBytes[tenant] = _linkBytes.GetValueOrDefault(tenant) + bytes;
        }
    }

    public async ValueTask DisposeAsync()
    {
        _options.Ledger.Changed -= CountIfDeleted;
        await _counting.DisposeAsync().ConfigureAwait(false);
        await _copying.DisposeAsync().ConfigureAwait(false);
        Count();
        try
        {
            _options.Folder.Save();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _options.Logger.LogError("the last usage of tenants cannot be saved: {Problem}", e.Message);
        }

        if (_options.Folder.Changes != _sentChanges)
        {
            using var late = new CancellationTokenSource(LastSendLimit, _options.Clock.Provider);
            await SendAsync(late.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Traffic is counted by name. So that of a deleted tenant is taken before another one gets its name.</summary>
    private void CountIfDeleted()
    {
        var now = _options.Ledger.Image.Tenants;
        var before = Interlocked.Exchange(ref _seen, now);
        if (!ReferenceEquals(before, now) && now.Tenants.Values.Any(
            account => account.State == TenantState.Deleted && before.Find(account.Id.Name) is { State: not TenantState.Deleted }))
        {
            _counting.Wake();
        }
    }

    private TrafficReport Count()
    {
        var now = _options.Clock.Now;
        var report = _options.Take() with { DurationMs = (long)(now.Monotonic - _takenAt).TotalMilliseconds };
        var tenants = report.Partitions.AggregateBy(static counted => counted.Topic.Tenant, default(Traffic), static (sum, counted) => sum + counted.Traffic);
        _takenAt = now.Monotonic;
        var used = tenants.Select(static one =>
            (one.Key, new TenantUsage(one.Value.BytesIn, one.Value.RecordsIn, one.Value.BytesOut, 0, 0))).ToList();
        used.AddRange(report.BetweenZones.Select(static sent => (sent.Key, TenantUsage.None with { ZoneBytes = sent.Value })));
        lock (_linkBytes)
        {
            used.AddRange(_linkBytes.Select(static sent => (sent.Key, TenantUsage.None with { LinkBytes = sent.Value })));
            _linkBytes.Clear();
        }

        var before = _counted;
        _counted = _options.Ledger.Image.Tenants;
        if (_counter.Add(used.Select(one => (KeyOf(one.Key), one.Item2)), now.WallMs) is { } sheet)
        {
            _options.Folder.Put(sheet);
        }

        return report;

        string KeyOf(string name) => UsageNames.KeyOf(before.Find(name) is { State: not TenantState.Deleted } ? before : _counted, name);
    }

    private async Task<TimeSpan> CountAsync(CancellationToken cancel)
    {
        var report = Count();

        // Neither a full disk nor a control node that is down may hold up the other.
        var reporting = ReportAsync(report, cancel);
        try
        {
            _options.Folder.Save();
        }
        finally
        {
            _copying.Wake();
            await reporting.ConfigureAwait(false);
        }

        return TrafficSeries.ReportInterval;
    }

    /// <summary>A report is not repeated. If it is lost, charts and metrics lack it, but usage does not.</summary>
    private async Task ReportAsync(TrafficReport report, CancellationToken cancel)
    {
        try
        {
            if (report.Partitions.Count + report.Passed.Count > 0 && _options.PeerOf(_options.Region) is { } control)
            {
                await control.MeasureAsync(new MeasureCall.NoteTraffic(report), cancel).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            _options.Logger.LogDebug("the traffic cannot be reported now: {Problem}", e.Message);
        }
    }

    private async Task<TimeSpan> CopyAsync(CancellationToken cancel)
    {
        // After a takeover, the new control node lacks what only the old one has got.
        if (_options.PeerOf(_options.Region) is var control && control != _control)
        {
            (_control, _sentChanges) = (control, 0);
        }

        var isDue = _copiedAt is not { } last || _options.Clock.Monotonic - last >= CopyInterval;
        if (isDue || _options.Folder.Changes != _sentChanges)
        {
            await SendAsync(cancel).ConfigureAwait(false);
        }

        if (isDue)
        {
            _copiedAt = _options.Clock.Monotonic;
            foreach (var region in _options.Copied())
            {
                await CompareAsync(region, isSent: false, cancel).ConfigureAwait(false);
            }

            _options.Folder.DeleteOld(Today);
        }

        return CopyInterval;
    }

    private async Task SendAsync(CancellationToken cancel)
    {
        var changes = _options.Folder.Changes;
        if (_options.IsActive() || await CompareAsync(_options.Region, isSent: true, cancel).ConfigureAwait(false))
        {
            _sentChanges = changes;
        }
    }

    /// <summary>Sends sheets to a region, or fetches its sheets. Returns false if it does not answer.</summary>
    private async Task<bool> CompareAsync(RegionId region, bool isSent, CancellationToken cancel)
    {
        var now = _options.Clock.Monotonic;
        var isFull = !_compared.Remove((region, isSent), out var at) || now - at >= FullInterval;
        var from = Today.AddDays(isFull ? -Limits.UsageDays : -1);
        try
        {
            var peer = _options.PeerOf(region) ?? throw new IOException("no process of it is known");
            await (isSent ? UsageCopies.SendAsync(_options.Folder, peer, from, DateOnly.MaxValue, cancel) : UsageCopies.FetchAsync(_options.Folder, peer, from, DateOnly.MaxValue, cancel))
                .ConfigureAwait(false);
            _compared[(region, isSent)] = isFull ? now : at;
            return true;
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            _options.Logger.LogDebug("usage cannot be compared with {Region} now: {Problem}", region, e.Message);
            return false;
        }
    }
}

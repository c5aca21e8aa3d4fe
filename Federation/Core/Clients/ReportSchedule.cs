using Federation.Core.Health;
using Federation.Core.Tenancy.Accounts;
using Kernel.Machines;

namespace Federation.Core.Clients;

/// <summary>
/// Decides when a process reports the applications of which tenants. A switch needs frequent reports, but only about its own tenant.
/// Create one for each control node that becomes active. Pure.
/// </summary>
internal sealed class ReportSchedule
{
    /// <summary>How long a new application, topic or group may stay unreported.</summary>
    public static readonly TimeSpan NewsInterval = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan ChangeInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan ArrivalInterval = TimeSpan.FromMilliseconds(500);

    private TenantDirectory? _tenants;
    private Dictionary<string, ClientRouting> _routings = [];
    private Instant? _lastComplete;
    private TimeSpan _backoff;

    /// <summary>The tenants that the next report is about; null for all.</summary>
    /// <param name="withNews">Those whose applications have changed since the last call.</param>
    public List<string>? Due(TenantDirectory tenants, IEnumerable<string> withNews, Instant now)
    {
        var before = _routings;
        if (!ReferenceEquals(tenants, _tenants))
        {
            _tenants = tenants;
            _routings = tenants.Tenants.Where(static one => one.Value.Clients is not null)
                .ToDictionary(static one => one.Key, static one => one.Value.Clients!);
        }

        if (_lastComplete is not { } last || now - last >= ProcessReports.Interval)
        {
            _lastComplete = now;
            return null;
        }

        var watched = _routings
            .Where(one => one.Value.Change is not null || one.Value.IsRecent || one.Value != before.GetValueOrDefault(one.Key));
        return [.. watched.Select(static one => one.Key).Union(withNews)];
    }

    /// <summary>Returns the time until the next report, unless tenants change in the ledger before.</summary>
    public TimeSpan Sent()
    {
        _backoff = TimeSpan.Zero;
        if (_routings.Values.Any(static routing => routing.Change is not null))
        {
            return ChangeInterval;
        }

        return _routings.Values.Any(static routing => routing.IsRecent) ? ArrivalInterval : NewsInterval;
    }

    /// <summary>The same after a report that has not arrived.</summary>
    public TimeSpan Failed()
    {
        _lastComplete = null;
        return _backoff = TimeSpan.FromTicks(Math.Min((_backoff + ChangeInterval).Ticks, ProcessReports.Interval.Ticks));
    }
}

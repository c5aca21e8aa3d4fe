using Federation.Core.Health;
using Kernel.Machines;

namespace Federation.Core.Clients;

/// <summary>What a region's other processes have told its control node about their applications. Pure; not thread-safe.</summary>
internal sealed class ApplicationReports
{
    /// <summary>The key of the last report about all tenants.</summary>
    private const string AllTenants = "";

    private static readonly TimeSpan MaxAbsence = 3 * ReportSchedule.NewsInterval;

    private readonly Dictionary<string, Process> _processes = [];
    private Instant? _lastActive;
    private Instant _activeSince;

    /// <summary>Replaces what a process has reported about some tenants. The control node's own process reports about none.</summary>
    /// <param name="tenants">Null for all.</param>
    public void Add(string node, IReadOnlyList<string>? tenants, RegionClients report, Instant now)
    {
        MarkActive(now);
        var parts = tenants is null ? [] : _processes.GetValueOrDefault(node)?.Parts ?? [];
        var applications = report.Applications.ToLookup(static one => one.Tenant);
        foreach (var tenant in tenants ?? [AllTenants, .. applications.Select(static same => same.Key)])
        {
            parts[tenant] = new(report.Version, [.. applications[tenant]]);
        }

        _processes[node] = new(now, report.Listeners, parts);
        foreach (var gone in _processes.Where(process => now - process.Value.At > ApplicationLists.Kept).ToList())
        {
            _processes.Remove(gone.Key);
        }
    }

    /// <summary>The clients of the whole region.</summary>
    /// <param name="tenant">Null for all.</param>
    /// <param name="own">Those of the control node's process.</param>
    /// <param name="others">The other processes with gateways.</param>
    public RegionClients Read(string? tenant, RegionClients own, IEnumerable<string> others, Instant now)
    {
        MarkActive(now);
        var (applications, version, listeners) = (own.Applications.ToList(), own.Version, own.Listeners.ToList());
        List<string> silent = [];
        foreach (var node in others)
        {
            var (at, theirListeners, parts) = _processes.GetValueOrDefault(node) ?? new(_activeSince, [], []);
            var theirs = parts.Where(part => (tenant ?? part.Key) == part.Key).SelectMany(static part => part.Value.Applications);
            var isOld = now - at > ProcessReports.MaxSilence;
            applications.AddRange(isOld ? theirs.Select(static one => one with { Connections = 0 }) : theirs);
            if (isOld && now - _activeSince > ProcessReports.MaxSilence)
            {
                silent.Add(node);
                continue;
            }

            var last = parts.GetValueOrDefault(tenant ?? AllTenants) ?? parts.GetValueOrDefault(AllTenants);
            version = Math.Min(version, isOld ? 0 : last?.Version ?? 0);
            listeners.AddRange(theirListeners);
        }

        return new(ApplicationLists.Merge(applications), version, silent, [.. listeners.Distinct().Order(StringComparer.Ordinal)]);
    }

    /// <summary>While this control node was a standby, the processes have reported to another one. So that time is no silence.</summary>
    private void MarkActive(Instant now)
    {
        if (_lastActive is not { } last || now - last > MaxAbsence)
        {
            _activeSince = now;
        }

        _lastActive = now;
    }

    private sealed record Part(long Version, IReadOnlyList<ClientApplication> Applications);

    private sealed record Process(Instant At, IReadOnlyList<string> Listeners, Dictionary<string, Part> Parts);
}

using Federation.Core.Homes;
using Federation.Core.Onboarding;
using Federation.Core.Regions;
using Kernel.Ids;
using Kernel.Machines;

namespace Federation.Control.Onboarding;

/// <summary>
/// Decides which unfinished set-ups a region continues, and when. Each region continues its own ones. The leader also continues those of regions that have been silent for
/// some time, and a region's active control node those that the region's other processes have not finished in twice that time. The pauses grow
/// while a set-up makes no progress. Not thread-safe.
/// </summary>
/// <param name="region">The region that asks.</param>
/// <param name="firstPause">The pause after the first attempt. It doubles with each further attempt, up to <see cref="MaxPause"/>.</param>
/// <param name="takeOverAfter">How long a region must be silent before the leader continues its set-ups.</param>
internal sealed class ResumeSchedule(RegionId region, TimeSpan firstPause, TimeSpan takeOverAfter)
{
    private static readonly TimeSpan MaxPause = TimeSpan.FromMinutes(1);
    private readonly Dictionary<string, Attempt> _attempts = new(StringComparer.Ordinal);
    private readonly Dictionary<string, Instant> _silentSince = new(StringComparer.Ordinal);

    // Since when another process of the region has had a set-up, by tenant.
    private Dictionary<string, Instant> _nearbySince = [];

    private readonly record struct Attempt(TenantOnboarding Onboarding, TimeSpan Pause, Instant At);

    /// <summary>The name of this process in the ledger; null if it runs the whole federation.</summary>
    public string? Node { get; init; }

    /// <summary>The name under which this process sets up tenants: that of the region, or region/node if the region has several control nodes. Thread-safe.</summary>
    public string CoordinatorIn(FederationImage image) =>
        Node is not null && ActiveRoles.HasOthers(image, region.Name, ActiveRoles.Control, Node) ? RegionNode.KeyOf(region.Name, Node) : region.Name;

    /// <summary>The unfinished set-ups that this region has to continue or to take over.</summary>
    /// <param name="answers">Whether the control node of another region answers; null if this node does not lead.</param>
    public IReadOnlyList<TenantOnboarding> Find(FederationImage image, Func<RegionId, bool>? answers, Instant now)
    {
        var unfinished = image.Onboardings.Values.Where(onboarding => onboarding.Next(image) is not null).ToList();
        var tenants = unfinished.Select(static onboarding => onboarding.Tenant).ToHashSet();
        foreach (var finished in _attempts.Keys.Where(tenant => !tenants.Contains(tenant)).ToList())
        {
            _attempts.Remove(finished);
        }

        var lost = FindLost(unfinished, answers, now);
        var own = CoordinatorIn(image);
        var isActive = Node is null || ActiveRoles.IsActive(image, region.Name, ActiveRoles.Control, Node);
        _nearbySince = unfinished.Where(onboarding => isActive && onboarding.Coordinator != own && RegionOf(onboarding.Coordinator) == region)
            .ToDictionary(static onboarding => onboarding.Tenant, onboarding => _nearbySince.GetValueOrDefault(onboarding.Tenant, now));
        return
        [
            .. unfinished.Where(onboarding => onboarding.Coordinator == own || lost.Contains(onboarding.Coordinator)
                || (_nearbySince.TryGetValue(onboarding.Tenant, out var since) && now - since >= 2 * takeOverAfter)),
        ];
    }

    /// <summary>Whether it is time for another attempt. If so, the next pause begins now.</summary>
    public bool IsDue(TenantOnboarding onboarding, Instant now)
    {
        // The ledger's object changes with each finished step.
        var isRepeated = _attempts.TryGetValue(onboarding.Tenant, out var last) && ReferenceEquals(last.Onboarding, onboarding);
        if (isRepeated && now - last.At < last.Pause)
        {
            return false;
        }

        var pause = isRepeated ? 2 * last.Pause : firstPause;
        _attempts[onboarding.Tenant] = new(onboarding, pause < MaxPause ? pause : MaxPause, now);
        return true;
    }

    private static RegionId RegionOf(string coordinator) => new(coordinator.Split('/')[0]);

    private HashSet<string> FindLost(IEnumerable<TenantOnboarding> unfinished, Func<RegionId, bool>? answers, Instant now)
    {
        HashSet<string> silent = answers is null ? []
            : [.. unfinished.Select(static onboarding => onboarding.Coordinator).Distinct().Where(name => RegionOf(name) != region && !answers(RegionOf(name)))];
        foreach (var back in _silentSince.Keys.Where(name => !silent.Contains(name)).ToList())
        {
            _silentSince.Remove(back);
        }

        foreach (var name in silent)
        {
            _silentSince.TryAdd(name, now);
        }

        return [.. silent.Where(name => now - _silentSince[name] >= takeOverAfter)];
    }
}

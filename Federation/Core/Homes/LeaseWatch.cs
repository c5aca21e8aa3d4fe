using Federation.Core.Regions;
using Kernel.Ids;
using Kernel.Machines;

namespace Federation.Core.Homes;

/// <summary>A region whose lease has ended, so that it no longer accepts writes for topics with automatic failover.</summary>
/// <param name="Lease">The number of its last renewal. The ledger refuses the failover if the region has renewed its lease since.</param>
/// <param name="Silent">How long there has been no renewal.</param>
public readonly record struct EndedLease(RegionId Region, long Lease, TimeSpan Silent)
{
    /// <summary>The cluster of the region whose lease it is. Each has its own, so that the loss of one affects only its tenants.</summary>
    public string Cluster { get; init; } = Region.Name;
}

/// <summary>
/// Finds regions whose lease has ended. The leader of the control quorum uses it. A lease that another leader saw may be younger than this node knows, so a new
/// leader waits a whole lease time, in which regions that still run renew their leases. Pure; not thread-safe.
/// </summary>
internal sealed class LeaseWatch
{
    private readonly Dictionary<(RegionId Region, string Cluster), (long Lease, Instant Since)> _seen = [];
    private int? _epoch;

    /// <summary>Returns the regions that have topics with automatic failover and have not renewed their lease for <see cref="HomeLease.Duration"/>.</summary>
    /// <param name="image">Read it before the clock: otherwise a renewal could be younger than it seems.</param>
    /// <param name="epoch">The epoch in which this node leads the control quorum; null if it does not.</param>
    public IReadOnlyList<EndedLease> Ended(FederationImage image, int? epoch, Instant now)
    {
        if (epoch != _epoch)
        {
            _epoch = epoch;
            _seen.Clear();
        }

        if (epoch is null)
        {
            return [];
        }

        var leased = image.Topics.Values.Where(static topic => topic.IsLeased).ToList();
        var homes = leased.Select(topic => (Region: topic.Home, Cluster: image.PlacementOf(topic.Home, topic.Tenant.Name))).ToHashSet();
        foreach (var gone in _seen.Keys.Where(home => !homes.Contains(home)).ToList())
        {
            // If it becomes a home again, it gets the time to renew its lease.
            _seen.Remove(gone);
        }

        var duration = RoundTrip.Longest(image).Scale(HomeLease.Duration);
        var ended = new List<EndedLease>();
        foreach (var home in homes)
        {
            var lease = image.Leases.GetValueOrDefault(home.Cluster);
            if (!_seen.TryGetValue(home, out var seen) || seen.Lease != lease)
            {
                _seen[home] = (lease, now);
            }
            else if (now - seen.Since > (leased[0].Bug == PlantedBug.LeaseGivenUpTooEarly ? 2 * HomeLease.RenewEvery : duration))
            {
                ended.Add(new(home.Region, lease, now - seen.Since) { Cluster = home.Cluster });
            }
        }

        return ended;
    }
}

using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.Regions;
using Kernel.Ids;
using Kernel.Machines;

namespace Federation.Core.Clients;

/// <summary>
/// Decides when a gateway has to assume that a failover has sent its clients to their standby, although its ledger does not say so: after
/// its region's lease has ended, and after a start or a freeze until the ledger arrives. Pure. Only the questions are thread-safe.
/// </summary>
internal sealed class CutOffWatch(RegionId region, Instant started)
{
    /// <summary>If the ledger is missing for so long, its majority may be lost. Then no other region takes the clients.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    // A planned switch does not wait for a gateway that is silent, so it may have ended while the process was frozen.
    private static readonly TimeSpan FrozenAfter = ProcessReports.MaxSilence / 2;

    // After a freeze, the process needs this time to get the ledger's changes, or to notice that it has lost the connection.
    private static readonly TimeSpan ThawTime = TimeSpan.FromSeconds(1);

    private volatile State _state = new([], HasHadLedger: false, started, NextNoteBy: null);
    private Instant? _thawedAt;

    /// <param name="leased">The tenants with a standby that have a topic with automatic failover in the region.</param>
    /// <param name="hasLedger">Whether changes of the ledger arrive.</param>
    /// <param name="isRepeated">Whether the next call follows within a second, unless the process is frozen.</param>
    public void Note(FederationImage image, IEnumerable<string> leased, bool hasLedger, Instant now, bool isRepeated = false)
    {
        var before = _state;
        if (now > before.NextNoteBy)
        {
            (before, _thawedAt) = (before with { HasHadLedger = false, MissingSince = now }, now);
        }

        hasLedger &= !(now - _thawedAt < ThawTime);
        Lease LeaseOf(string tenant)
        {
            var cluster = image.PlacementOf(region, tenant);
            var renewal = (cluster, image.Leases.GetValueOrDefault(cluster));
            if (before.Leases.TryGetValue(tenant, out var known) && known.Renewal == renewal)
            {
                return known;
            }

            return new(renewal, before.HasHadLedger ? now + RoundTrip.Shortest(image).Scale(HomeLease.Writes) : now);
        }

        var missingSince = hasLedger ? (Instant?)null : before.MissingSince ?? now;
        var nextBy = isRepeated ? now + FrozenAfter : (Instant?)null;
        _state = new(leased.ToDictionary(static tenant => tenant, LeaseOf), before.HasHadLedger || hasLedger, missingSince, nextBy);
    }

    /// <summary>Whether the gateway must not serve the clients of a tenant that have a standby.</summary>
    public bool IsCutOff(string tenant, Instant now) => now > _state.NextNoteBy
        || (_state.Leases.TryGetValue(tenant, out var lease) ? now >= lease.End : !_state.HasHadLedger && !IsLedgerLost(now));

    /// <summary>Whether clients should not wait for the next change of the ledger any longer.</summary>
    public bool IsLedgerLost(Instant now) => _state.MissingSince is { } since && now - since >= Patience;

    private sealed record Lease((string Cluster, long Count) Renewal, Instant End);

    private sealed record State(Dictionary<string, Lease> Leases, bool HasHadLedger, Instant? MissingSince, Instant? NextNoteBy);
}

using Federation.Core.Homes;
using Kernel.Machines;

namespace Federation.Core.Regions;

/// <summary>
/// Decides for one process when it claims roles, and when it may change the region's cluster. The holder's lease begins before it sends a claim, and a standby counts from
/// the time at which it sees that claim. So the lease ends before a standby takes over, however slow the network or the holder is. Pure; not thread-safe.
/// The lease and the waits grow with <see cref="RoundTrip"/>.
/// </summary>
/// <param name="node">The name of the process.</param>
public sealed class RoleElection(string region, string node)
{
    /// <summary>How often a holder claims its roles again.</summary>
    public static readonly TimeSpan RenewEvery = TimeSpan.FromSeconds(1);

    /// <summary>How long a holder may change the cluster after it has sent a claim. An election of a control leader is shorter.</summary>
    public static readonly TimeSpan Lease = TimeSpan.FromSeconds(4);

    /// <summary>How long a standby waits after it has seen a claim. It is longer than <see cref="Lease"/>, because clocks may differ in speed, by up to 20 %.</summary>
    public static readonly TimeSpan TakeOverAfter = TimeSpan.FromSeconds(5);

    /// <summary>How long a standby still waits when the ledger can be reached again. The holder could not claim its roles before that.</summary>
    public static readonly TimeSpan AfterOutage = TimeSpan.FromSeconds(2);

    private readonly Dictionary<string, (long Claims, Instant Since)> _seen = new(StringComparer.Ordinal);
    private Instant _renewAt;
    private Instant _waitUntil;
    private Instant _leaseEnd;
    private long _term;
    private TimeSpan _claimedLease = Lease;

    /// <summary>Whether the process shares a role with another one. If not, <see cref="Next"/> returns nothing until the ledger changes.</summary>
    public bool IsContested(FederationImage image) => ActiveRoles.All.Any(role => IsContested(image, role));

    /// <summary>The claim to send now; null if there is none.</summary>
    /// <param name="image">Read it before the clock: otherwise a claim could be younger than it seems.</param>
    /// <param name="isCurrent">Whether the process receives the changes of the ledger.</param>
    /// <param name="canServe">Whether the process can do the work of a role. If not, it leaves the role to others.</param>
    public FederationCommand.ClaimRoles? Next(FederationImage image, bool isCurrent, Func<string, bool> canServe, Instant now)
    {
        var longest = RoundTrip.Longest(image);
        _waitUntil = isCurrent ? _waitUntil : now + longest.Scale(AfterOutage);
        var claims = new Dictionary<string, long>(StringComparer.Ordinal);
        var isDue = now >= _renewAt;
        foreach (var role in ActiveRoles.All.Where(role => IsContested(image, role)))
        {
            var holder = ActiveRoles.HolderOf(image, region, role);
            var count = holder?.Claims ?? 0;
            if (!_seen.TryGetValue(role, out var seen) || seen.Claims != count)
            {
                _seen[role] = seen = (count, now);
            }

            var isFree = holder is { IsReleased: true } || (now - seen.Since > longest.Scale(TakeOverAfter) && now >= _waitUntil);
            if (isDue && canServe(role) && (isFree || ActiveRoles.IsActive(image, region, role, node)))
            {
                claims.Add(role, count);
            }
        }

        if (claims.Count == 0)
        {
            return null;
        }

        (_renewAt, _claimedLease) = (now + RenewEvery, RoundTrip.Shortest(image).Scale(Lease));
        return new(region, node, claims);
    }

    /// <summary>The ledger has accepted a claim.</summary>
    /// <param name="sent">The time that <see cref="Next"/> got.</param>
    public void Accepted(FederationCommand.ClaimRoles claim, Instant sent, Instant now)
    {
        if (claim.Seen.ContainsKey(ActiveRoles.Control))
        {
            // After a gap, another process may have changed the cluster. Work that began before must not continue.
            _term += now >= _leaseEnd ? 1 : 0;
            _leaseEnd = sent + _claimedLease;
        }
    }

    /// <summary>
    /// A number that stays the same while the process may change the cluster without a break; null if it may not. The only control process of a region needs no lease, so it
    /// also works while the ledger cannot be changed.
    /// </summary>
    public long? TermOf(FederationImage image, Instant now) =>
        ActiveRoles.IsActive(image, region, ActiveRoles.Control, node)
        && (now < _leaseEnd || ActiveRoles.HolderOf(image, region, ActiveRoles.Control) is null || !ActiveRoles.HasOthers(image, region, ActiveRoles.Control, node))
            ? _term
            : null;

    /// <summary>The command with which a process that has stopped its work lets the others take over at once; null if it holds no role that they run.</summary>
    public FederationCommand.ClaimRoles? Release(FederationImage image)
    {
        var held = ActiveRoles.All.Where(role => IsContested(image, role) && ActiveRoles.HolderOf(image, region, role)?.Node == node)
            .ToDictionary(static role => role, role => ActiveRoles.HolderOf(image, region, role)!.Claims, StringComparer.Ordinal);
        return held.Count == 0 ? null : new(region, node, held, IsRelease: true);
    }

    /// <summary>Whether the process runs a role that another one runs or holds too.</summary>
    private bool IsContested(FederationImage image, string role) =>
        image.Nodes.GetValueOrDefault(RegionNode.KeyOf(region, node))?.Addresses.ContainsKey(role) == true
        && (role != ActiveRoles.Link || ActiveRoles.HolderOf(image, region, role) is not null)
        && (ActiveRoles.HasOthers(image, region, role, node) || (ActiveRoles.HolderOf(image, region, role) is { } holder && holder.Node != node));
}

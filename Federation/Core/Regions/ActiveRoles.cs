using System.Collections.Immutable;
using Federation.Core.Homes;
using Kernel.Machines;

namespace Federation.Core.Regions;

/// <summary>Which of a region's processes is active for a role, and the control ledger's rules for changing that. Pure.</summary>
public static class ActiveRoles
{
    /// <summary>The holder applies the ledger to the cluster, and answers for the region.</summary>
    public const string Control = "control";

    /// <summary>
    /// All link processes mirror. The holder decides which of them can, and other regions send forwarded writes to it. The role has no holder before the region's processes
    /// first share its mirrors. Until then, the active control node does all of this.
    /// </summary>
    public const string Link = "link";

    /// <summary>All registries serve requests. Processes without one of their own use the holder's.</summary>
    public const string Registry = "registry";

    /// <summary>All HTTP listeners serve requests. Other regions use the holder's.</summary>
    public const string Http = "http";

    /// <summary>The roles that have a holder. A process that runs one announces an address under the role's name.</summary>
    public static readonly ImmutableArray<string> All = [Control, Link, Registry, Http];

    /// <summary>The holder of a role; null if no process has claimed it, because only one has ever run it.</summary>
    public static RoleHolder? HolderOf(FederationImage image, string region, string role) => image.Holders.GetValueOrDefault(KeyOf(region, role));

    /// <summary>The processes that have announced a role, by name. Some of them may not run any more.</summary>
    public static IEnumerable<RegionNode> CandidatesOf(FederationImage image, string region, string role) =>
        image.Nodes.Values.Where(node => node.Region.Name == region && node.Addresses.ContainsKey(role));

    /// <summary>Whether another process of the region has announced a role.</summary>
    public static bool HasOthers(FederationImage image, string region, string role, string node) => CandidatesOf(image, region, role).Any(other => other.Name != node);

    /// <summary>
    /// Whether a process is active for a role. Without a holder, that is the process at the address of the first candidate. Its name may differ from that candidate's, if
    /// an operator renamed it while an older version ran.
    /// </summary>
    public static bool IsActive(FederationImage image, string region, string role, string node) =>
        HolderOf(image, region, role) is { } holder ? holder.Node == node
        : role == Link ? IsActive(image, region, Control, node)
        : CandidatesOf(image, region, role).FirstOrDefault() is not { } first
            || first.Addresses[role] == image.Nodes.GetValueOrDefault(RegionNode.KeyOf(region, node))?.Addresses.GetValueOrDefault(role);

    /// <summary>
    /// Accepts all roles or none. A process gets a role from another one only if that has not claimed it since the process began to wait, so of two processes that claim
    /// it at the same time, one is refused.
    /// </summary>
    internal static Decision<FederationRecord, FederationReply> Decide(FederationImage image, FederationCommand.ClaimRoles claim)
    {
        if (claim.Seen.Count == 0)
        {
            return Refuse(FederationError.Invalid, "the claim names no role");
        }

        var node = image.Nodes.GetValueOrDefault(RegionNode.KeyOf(claim.Region, claim.Node));
        foreach (var (role, seen) in claim.Seen)
        {
            if (!All.Contains(role) || node?.Addresses.ContainsKey(role) != true || (role == Link && HolderOf(image, claim.Region, role) is null))
            {
                return Refuse(FederationError.NotFound, $"{claim.Region}/{claim.Node} has not announced the role {role}");
            }

            // A release must have the newest number too: a late one could otherwise end the lease of the same process after its restart.
            var holder = HolderOf(image, claim.Region, role);
            var (isOwn, isUnchanged) = (holder?.Node == claim.Node, (holder?.Claims ?? 0) == seen);
            if (!(claim.IsRelease ? isOwn && isUnchanged : isOwn || isUnchanged))
            {
                return Refuse(FederationError.Conflict, $"{holder?.Node ?? "no process"} has the role {role} in {claim.Region}");
            }
        }

        var roles = claim.Seen.Keys.Order(StringComparer.Ordinal);
        return new([new FederationRecord.RolesClaimed(claim.Region, claim.Node, [.. roles], claim.IsRelease)], new FederationReply(FederationError.None));
    }

    /// <summary>If a region gets its second control process, the first becomes the holder. Otherwise the order of their names would decide.</summary>
    internal static FederationRecord[] Before(FederationImage image, FederationCommand.AnnounceNode announce) =>
        announce.Addresses.GetValueOrDefault(Control) is { } address && HolderOf(image, announce.Region, Control) is null
        && CandidatesOf(image, announce.Region, Control).ToList() is [var only] && only.Name != announce.Node && only.Addresses[Control] != address
            ? [new FederationRecord.RolesClaimed(announce.Region, only.Name, [Control], IsRelease: false)]
            : [];

    internal static FederationImage Apply(FederationImage image, FederationRecord.RolesClaimed claimed) => image with
    {
        Holders = image.Holders.SetItems(claimed.Roles.Select(role => KeyValuePair.Create(
            KeyOf(claimed.Region, role), new RoleHolder(claimed.Node, (HolderOf(image, claimed.Region, role)?.Claims ?? 0) + 1, claimed.IsRelease)))),
    };

    private static string KeyOf(string region, string role) => $"{region}/{role}";

    private static Decision<FederationRecord, FederationReply> Refuse(FederationError error, string message) => new([], FederationReply.Refused(error, message));
}

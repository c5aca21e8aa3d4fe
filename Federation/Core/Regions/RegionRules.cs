using System.Collections.Immutable;
using Federation.Core.Homes;
using Kernel.Machines;

namespace Federation.Core.Regions;

/// <summary>The control ledger's rules for the regions' processes and their addresses. A part of <see cref="FederationLedger"/>. Pure.</summary>
internal static class RegionRules
{
    public static Decision<FederationRecord, FederationReply> Decide(FederationImage image, FederationCommand.AnnounceNode announce)
    {
        if (!image.Regions.ContainsKey(announce.Region))
        {
            return Refuse(FederationError.NotFound, image.UnknownRegion(announce.Region));
        }

        if (announce.Node.Length is 0 or > RegionLimits.MaxNodeNameChars || announce.Node.Contains('/', StringComparison.Ordinal))
        {
            return Refuse(FederationError.Invalid, $"a node's name has 1 to {RegionLimits.MaxNodeNameChars} characters and no '/'");
        }

        if (announce.Addresses.Count > RegionLimits.MaxNodeAddresses || announce.Addresses.Any(static a => a.Value.Length > RegionLimits.MaxAddressChars))
        {
            return Refuse(FederationError.Invalid, $"a node announces at most {RegionLimits.MaxNodeAddresses} addresses of at most {RegionLimits.MaxAddressChars} characters");
        }

        var isNew = !image.Nodes.TryGetValue(RegionNode.KeyOf(announce.Region, announce.Node), out var known);
        if (isNew && image.Nodes.Count >= RegionLimits.MaxNodes)
        {
            return Refuse(
                FederationError.Invalid,
                $"a federation has at most {RegionLimits.MaxNodes} nodes: remove those that no longer run with `fed region forget`");
        }

        var isSame = known is not null && known.Addresses.Count == announce.Addresses.Count
            && announce.Addresses.All(a => known.Addresses.TryGetValue(a.Key, out var value) && value == a.Value);
        return isSame ? Done() : Done([.. ActiveRoles.Before(image, announce), new FederationRecord.NodeAnnounced(announce.Region, announce.Node, announce.Addresses)]);
    }

    public static Decision<FederationRecord, FederationReply> Decide(FederationImage image, FederationCommand.RemoveNode remove) =>
        image.Nodes.ContainsKey(RegionNode.KeyOf(remove.Region, remove.Node))
            ? Done(new FederationRecord.NodeRemoved(remove.Region, remove.Node))
            : Refuse(FederationError.NotFound, $"region {remove.Region} has no process {remove.Node}; `fed region nodes` lists them");

    public static FederationImage Apply(FederationImage image, FederationRecord.NodeAnnounced announced)
    {
        var node = new RegionNode(new(announced.Region), announced.Node, announced.Addresses.ToImmutableSortedDictionary(StringComparer.Ordinal));
        return image with { Nodes = image.Nodes.SetItem(node.Key, node) };
    }

    public static FederationImage Apply(FederationImage image, FederationRecord.NodeRemoved removed) =>
        image with { Nodes = image.Nodes.Remove(RegionNode.KeyOf(removed.Region, removed.Node)) };

    private static Decision<FederationRecord, FederationReply> Done(params FederationRecord[] records) => new(records, new FederationReply(FederationError.None));

    private static Decision<FederationRecord, FederationReply> Refuse(FederationError error, string message) => new([], FederationReply.Refused(error, message));
}

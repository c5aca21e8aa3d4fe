using System.Text;
using Federation.Core.Bundles;
using Federation.Core.Homes;
using Kernel;
using Kernel.Ids;

namespace Federation.Core.Consumers;

/// <summary>Decides which groups get metrics. Clients choose the names and the number of groups, so both are limited here. Pure.</summary>
public static class MeasuredGroups
{
    /// <summary>Whether a region has a group's present offsets. Outside a bundle's home, those that were committed in transactions are missing.</summary>
    public static bool IsCurrentIn(FederationImage image, RegionId region, string tenant, string name) =>
        image.BundleOfId(tenant, name) is not { } bundle || image.LogOf(bundle).Home == region;

    /// <summary>As many of the groups as the limits allow. Those that need an alert come first, and the others by name, so that the choice is stable.</summary>
    public static IReadOnlyList<GroupLag> Choose(IEnumerable<GroupLag> groups, FederationImage image) =>
    [
        .. groups.Select(group => (Group: group, IsFine: group.CrashLoops.Count == 0 && !GroupRules.LimitsOf(image, group.Name).AreExceededBy(group.Total)))
            .OrderBy(static one => one.IsFine).ThenBy(static one => one.Group.Members == 0).ThenBy(static one => one.Group.Name, StringComparer.Ordinal)
            .GroupBy(static one => QualifiedName.Parse(one.Group.Name).Tenant).SelectMany(static tenant => tenant.Take(Limits.MaxMeasuredGroupsPerTenant).Index())

            // Tenants take turns, so that those with many groups do not displace the others.
            .OrderBy(static one => one.Item.IsFine).ThenBy(static one => one.Index).Take(Limits.MaxMeasuredGroups).Select(static one => one.Item.Group),
    ];

    /// <summary>A group's name as a label. A long one is cut, and ends with a checksum so that it differs from others.</summary>
    public static string LabelOf(string name)
    {
        if (name.Length <= Limits.MaxGroupLabelChars)
        {
            return name;
        }

        var suffix = $"~{Crc32C.Compute(Encoding.UTF8.GetBytes(name)):x8}";
        var kept = Limits.MaxGroupLabelChars - suffix.Length;
        return name[..(char.IsHighSurrogate(name[kept - 1]) ? kept - 1 : kept)] + suffix;
    }
}

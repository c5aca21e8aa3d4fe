using System.Collections.Immutable;
using Federation.Core.Homes;
using Federation.Core.Regions;
using Kernel.Ids;
using Kernel.Machines;

namespace Federation.Core.Links;

/// <summary>The control ledger's rules for the processes that share a region's mirrors, and for the bandwidth limits between regions. Pure.</summary>
public static class LinkRules
{
    /// <summary>The lowest limit, in bytes per second. It rules out a number whose unit was forgotten.</summary>
    public const long MinLimit = 1_000;

    /// <summary>The processes that share a region's mirrors, by name. Empty if its active control node does all the work.</summary>
    public static ImmutableArray<string> SharersOf(FederationImage image, string region) =>
        [.. image.LinkProcesses.GetValueOrDefault(region, []).Where(process => AddressOf(image, region, process) is not null)];

    /// <summary>Where a process serves the link; null if it has not announced that.</summary>
    public static Uri? AddressOf(FederationImage image, string region, string process) =>
        Uri.TryCreate(image.Nodes.GetValueOrDefault(RegionNode.KeyOf(region, process))?.Addresses.GetValueOrDefault(ActiveRoles.Link), UriKind.Absolute, out var address)
            ? address
            : null;

    /// <summary>The bytes per second that one region may send to the mirrors in another; null if there is no limit.</summary>
    public static long? LimitOf(FederationImage image, RegionId source, RegionId destination) =>
        image.LinkLimits.TryGetValue(KeyOf(source.Name, destination.Name), out var limit) ? limit : null;

    /// <summary>All limits, sorted by their regions.</summary>
    public static IEnumerable<(string Source, string Destination, long BytesPerSecond)> LimitsOf(FederationImage image) =>
        image.LinkLimits.Select(static limit => (limit.Key.Split('/')[0], limit.Key.Split('/')[1], limit.Value));

    /// <summary>Only the holder of the role link decides about others. So processes that cannot reach each other do not remove each other in turn.</summary>
    internal static Decision<FederationRecord, FederationReply> Decide(FederationImage image, FederationCommand.ChangeLinkProcesses change)
    {
        var isOwnLeave = change.Join.Count == 0 && change.Leave.All(process => process == change.Node);
        if (!isOwnLeave && !ActiveRoles.IsActive(image, change.Region, ActiveRoles.Link, change.Node))
        {
            return Refuse(FederationError.Conflict, $"{change.Node} does not have the role link in {change.Region}");
        }

        if (change.Join.Append(change.Node).FirstOrDefault(process => AddressOf(image, change.Region, process) is null) is { } unknown)
        {
            return Refuse(FederationError.NotFound, $"{change.Region}/{unknown} has not announced the role link");
        }

        var before = SharersOf(image, change.Region);
        List<string> after = [.. before.Union(change.Join).Except(change.Leave).Order(StringComparer.Ordinal)];
        if (after.SequenceEqual(before))
        {
            return Done();
        }

        if (after.Count == 0)
        {
            return Refuse(FederationError.Conflict, $"no other process would mirror for {change.Region}");
        }

        // The first holder is the process that other regions have used until now.
        var changed = new FederationRecord.LinkProcessesChanged(change.Region, after);
        return ActiveRoles.HolderOf(image, change.Region, ActiveRoles.Link) is null
            ? Done(changed, new FederationRecord.RolesClaimed(change.Region, change.Node, [ActiveRoles.Link], IsRelease: false))
            : Done(changed);
    }

    internal static Decision<FederationRecord, FederationReply> Decide(FederationImage image, FederationCommand.SetLinkLimit set)
    {
        if (Array.Find([set.Source, set.Destination], region => !image.Regions.ContainsKey(region)) is { } unknown)
        {
            return Refuse(FederationError.NotFound, image.UnknownRegion(unknown));
        }

        return set.Source == set.Destination ? Refuse(FederationError.Invalid, $"a link connects two regions, but both are {set.Source}")
            : set.BytesPerSecond < MinLimit ? Refuse(FederationError.Invalid, $"a link's limit is at least {MinLimit} bytes per second; write a unit, as in 10MB/s")
            : set.BytesPerSecond == LimitOf(image, new(set.Source), new(set.Destination)) ? Done()
            : Done(new FederationRecord.LinkLimitSet(set.Source, set.Destination, set.BytesPerSecond));
    }

    internal static FederationImage Apply(FederationImage image, FederationRecord.LinkProcessesChanged changed) =>
        image with { LinkProcesses = image.LinkProcesses.SetItem(changed.Region, [.. changed.Processes]) };

    internal static FederationImage Apply(FederationImage image, FederationRecord.LinkLimitSet set) => image with
    {
        LinkLimits = set.BytesPerSecond is { } limit
            ? image.LinkLimits.SetItem(KeyOf(set.Source, set.Destination), limit)
            : image.LinkLimits.Remove(KeyOf(set.Source, set.Destination)),
    };

    /// <summary>The image without the processes and limits of a region that is removed.</summary>
    internal static FederationImage Without(FederationImage image, string region) => image with
    {
        LinkProcesses = image.LinkProcesses.Remove(region),
        LinkLimits = image.LinkLimits.RemoveRange(image.LinkLimits.Keys.Where(key => key.Split('/').Contains(region))),
    };

    private static string KeyOf(string source, string destination) => $"{source}/{destination}";

    private static Decision<FederationRecord, FederationReply> Done(params FederationRecord[] records) => new(records, new FederationReply(FederationError.None));

    private static Decision<FederationRecord, FederationReply> Refuse(FederationError error, string message) => new([], FederationReply.Refused(error, message));
}

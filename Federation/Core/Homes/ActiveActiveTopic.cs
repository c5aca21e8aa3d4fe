using System.Collections.Immutable;
using Kernel.Ids;

namespace Federation.Core.Homes;

/// <summary>
/// A topic that several regions write to at the same time. Each region has its own regional topic (`orders.eu`, `orders.us`), whose home is that region and which
/// all other regions replicate. For a client, the plain name (`orders`) means the regional topic of the client's region. So writes are local, and there are
/// no conflicts and no replication loops. Immutable.
/// </summary>
/// <param name="Regions">The regions that write, in the order of the create command.</param>
public sealed record ActiveActiveTopic(TenantId Tenant, string Name, ImmutableArray<RegionId> Regions)
{
    /// <summary>The error for a new topic with fewer than two different regions.</summary>
    public const string TooFewRegions = "an active-active topic needs two or more different regions";

    /// <summary>The tenant's name for the topic that a region writes to.</summary>
    public static string RegionalName(string name, string region) => $"{name}.{region}";

    /// <summary>The tenant's names for the topics of all regions.</summary>
    public IEnumerable<string> RegionalNames => Regions.Select(region => RegionalName(Name, region.Name));

    /// <summary>The regions that no longer write. Their regional topics stay until an operator deletes them.</summary>
    public ImmutableArray<RegionId> FormerRegions { get; init; } = [];

    /// <summary>The tenant's names for the topics of the regions that write or have written.</summary>
    public IEnumerable<string> AllNames() => Regions.Concat(FormerRegions).Select(region => RegionalName(Name, region.Name));

    /// <summary>
    /// The regional topic that a plain name means in a region. In a region that only replicates, this is the first region's topic, and writes are forwarded
    /// to that region. Null if the name is not an active-active topic, or if the region has no replica.
    /// </summary>
    public static string? NameIn(RegionId region, FederationImage image, TenantId tenant, string name)
    {
        if (image.ActiveActive.IsEmpty || !image.ActiveActive.TryGetValue(QualifiedName.Of(tenant, name), out var topic))
        {
            return null;
        }

        var regional = RegionalName(name, (topic.Regions.Contains(region) ? region : topic.Regions[0]).Name);
        return image.Topics.TryGetValue(QualifiedName.Of(tenant, regional), out var part) && part.IsIn(region) ? regional : null;
    }

    /// <summary>The federated topics that an operator's name means: the regional topics of an active-active topic, the one topic with this name, or none.</summary>
    public static IReadOnlyList<FederatedTopic> TopicsOf(FederationImage image, string tenant, string name) =>
    [
        .. (image.ActiveActive.TryGetValue(QualifiedName.Of(tenant, name), out var whole) ? whole.RegionalNames : [name])
            .Select(topic => image.Topics.GetValueOrDefault(QualifiedName.Of(tenant, topic))).OfType<FederatedTopic>(),
    ];

    /// <summary>A warning that names the settings in which regional topics differ; null if there are none. Only an operator can choose, because a setting may delete records.</summary>
    public static string? WhyUnequal(IReadOnlyList<FederatedTopic> parts) =>
        parts.SelectMany(static part => part.Configs).Where(setting => !parts.All(part => part.Configs.Contains(setting))).Select(static setting => setting.Key)
            .Distinct().Order(StringComparer.Ordinal).ToList() is { Count: > 0 } names
            ? $"the regional topics differ in {string.Join(", ", names)}; `fed topic alter --config` sets a value in all of them"
            : null;

    /// <summary>The plain name of the active-active topic to which a regional topic belongs; null if it belongs to none.</summary>
    public static string? WholeOf(FederationImage image, TenantId tenant, string regional)
    {
        // Region names contain no dot, so the plain name ends at the last dot.
        var dot = image.ActiveActive.IsEmpty ? -1 : regional.LastIndexOf('.');
        return dot > 0 && image.ActiveActive.TryGetValue(QualifiedName.Of(tenant, regional[..dot]), out var topic)
            && new RegionId(regional[(dot + 1)..]) is var region && (topic.Regions.Contains(region) || topic.FormerRegions.Contains(region))
            ? topic.Name
            : null;
    }
}

using Federation.Core.Homes;
using Federation.Core.Tenancy;
using Kernel.Ids;

namespace Federation.Core.Bundles;

/// <summary>
/// The topics that a tenant reads in one region, and that have other ids in the home of a bundle, because Apache Kafka chooses its own.
/// The bundle's groups are coordinated in the home, but a gateway knows their topics by the ids of its own region. Immutable.
/// </summary>
internal sealed class HomeTopicIds
{
    private readonly Dictionary<Guid, Guid> _toHome = [];
    private readonly Dictionary<Guid, Guid> _fromHome = [];
    private readonly Dictionary<Guid, string> _names = [];

    private HomeTopicIds()
    {
    }

    /// <summary>All topics have the same id in both regions.</summary>
    public static HomeTopicIds None { get; } = new();

    public bool IsEmpty => _toHome.Count == 0;

    public static HomeTopicIds Of(FederationImage image, TenantId tenant, RegionId region, RegionId home)
    {
        var ids = new HomeTopicIds();
        foreach (var topic in image.TopicsOf(tenant).Where(topic => topic.IsIn(home)))
        {
            if (topic.IdIn(region) is { } own && topic.IdIn(home) is { } atHome && ids.Add(own, atHome))
            {
                ids._names[own] = topic.ClusterName;
            }
        }

        var attachedAtHome = AttachedTopics.Of(image, tenant.Name, home);
        foreach (var topic in AttachedTopics.Of(image, tenant.Name, region).Served)
        {
            ids.Add(topic.ClusterId, attachedAtHome.ByClusterName(topic.ClusterName)?.ClusterId ?? topic.ClusterId);
        }

        return ids;
    }

    public Guid ToHome(Guid id) => _toHome.GetValueOrDefault(id, id);

    public Guid FromHome(Guid id) => _fromHome.GetValueOrDefault(id, id);

    /// <summary>The cluster's name of one of these topics, by its id in the region. Null if it belongs to another tenant.</summary>
    public string? OwnNameOf(Guid id) => _names.GetValueOrDefault(id);

    private bool Add(Guid own, Guid atHome) => own != atHome && _toHome.TryAdd(own, atHome) && _fromHome.TryAdd(atHome, own);
}

using System.Collections.Frozen;
using Kernel.Ids;

namespace Federation.Core.Homes;

/// <summary>The topics that a region replicates, with their home regions, which accept the writes. Immutable; made from one image of the ledger.</summary>
public sealed class RemoteHomes
{
    private readonly FrozenDictionary<string, FederatedTopic> _byName;
    private readonly FrozenDictionary<Guid, FederatedTopic> _byId;

    private RemoteHomes(FrozenDictionary<string, FederatedTopic> byName, FrozenDictionary<Guid, FederatedTopic> byId)
    {
        _byName = byName;
        _byId = byId;
    }

    /// <summary>No topic.</summary>
    public static RemoteHomes None { get; } = new(FrozenDictionary<string, FederatedTopic>.Empty, FrozenDictionary<Guid, FederatedTopic>.Empty);

    /// <summary>The region replicates nothing.</summary>
    public bool IsEmpty => _byName.Count == 0;

    /// <summary>The topics that a region replicates, according to the ledger.</summary>
    public static RemoteHomes Of(FederationImage image, RegionId region)
    {
        var topics = image.Topics.Values.Where(topic => topic.Home != region && topic.Mirrors.Contains(region)).ToList();
        return topics.Count == 0 ? None : new(
            topics.ToFrozenDictionary(topic => topic.ClusterName, StringComparer.Ordinal),
            topics.Where(topic => topic.HomeId is not null).DistinctBy(topic => topic.HomeId).ToFrozenDictionary(topic => topic.HomeId!.Value));
    }

    /// <summary>
    /// Why the clients of a region cannot create a topic: the federation has it. If the region has neither its home nor a mirror, the message says so. Null if they can.
    /// </summary>
    /// <param name="name">The tenant's name for the topic.</param>
    public static string? WhyTaken(FederationImage image, RegionId region, TenantId tenant, string name)
    {
        var real = image.ActiveActive.TryGetValue(QualifiedName.Of(tenant, name), out var whole) ? whole.RegionalNames.First() : name;
        return !image.Topics.TryGetValue(QualifiedName.Of(tenant, real), out var topic) ? null
            : topic.IsIn(region) ? $"Topic '{name}' already exists."
            : $"Topic '{name}' already exists in region {topic.Home}, but {region} has no mirror of it. An operator can add one: fed topic alter {name} --tenant {tenant.Name} --mirror {region}";
    }

    /// <summary>The home of a replicated topic, by the topic's name on the clusters or, if the name is empty, by its id; null for every other topic.</summary>
    public RegionId? HomeOf(string clusterName, Guid topicId) => Find(clusterName, topicId)?.Home;

    /// <summary>A replicated topic, found in the same way as by <see cref="HomeOf"/>; null for every other topic.</summary>
    public FederatedTopic? Find(string clusterName, Guid topicId) =>
        (clusterName.Length > 0 ? _byName.TryGetValue(clusterName, out var topic) : _byId.TryGetValue(topicId, out topic)) ? topic : null;
}

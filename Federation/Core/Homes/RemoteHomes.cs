using System.Collections.Immutable;
using Kernel.Ids;

namespace Federation.Core.Homes;

/// <summary>The topics that a region replicates, with their home regions, which accept the writes. Immutable; made from one image of the ledger.</summary>
public sealed class RemoteHomes
{
    private readonly FederationImage _image;
    private readonly ImmutableDictionary<string, FederatedTopic> _byName;
    private readonly ImmutableDictionary<Guid, FederatedTopic> _byId;

    private RemoteHomes(FederationImage image, ImmutableDictionary<string, FederatedTopic> byName, ImmutableDictionary<Guid, FederatedTopic> byId) =>
        (_image, _byName, _byId) = (image, byName, byId);

    /// <summary>No topic.</summary>
    public static RemoteHomes None { get; } = new(FederationImage.Empty, ImmutableDictionary<string, FederatedTopic>.Empty, ImmutableDictionary<Guid, FederatedTopic>.Empty);

    /// <summary>In no particular order.</summary>
    public IEnumerable<FederatedTopic> All => _byName.Values;

    /// <summary>The region replicates nothing.</summary>
    public bool IsEmpty => _byName.Count == 0;

    /// <summary>The topics that a region replicates, according to the ledger.</summary>
    public static RemoteHomes Of(FederationImage image, RegionId region) => Of(image, region, None);

    /// <summary>The same, from the region's result for another image. Only the topics that differ are looked at.</summary>
    public static RemoteHomes Of(FederationImage image, RegionId region, RemoteHomes earlier)
    {
        if (ReferenceEquals(image.Topics, earlier._image.Topics))
        {
            return earlier;
        }

        var (byName, byId) = (earlier._byName.ToBuilder(), earlier._byId.ToBuilder());
        foreach (var (name, before, topic) in image.TopicsChangedSince(earlier._image))
        {
            if (byName.Remove(name) && before!.IdIn(region) is { } former && ReferenceEquals(byId.GetValueOrDefault(former), before))
            {
                byId.Remove(former);
            }

            // Apache Kafka would accept writes to a removed mirror, so they go to the home until that is deleted. A region that was
            // removed as lost may still serve clients for a moment after it has learned that.
            var hasRemoved = topic?.IsOnKafka(region) == true && topic.FormerMirrorIn(region) is { State: not FormerMirrorState.Deleted };
            if (topic is not null && topic.Home != region && (hasRemoved || topic.Mirrors.Contains(region)))
            {
                byName.Add(name, topic);
                if (topic.IdIn(region) is { } id)
                {
                    byId[id] = topic;
                }
            }
        }

        return new(image, byName.ToImmutable(), byId.ToImmutable());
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

    /// <summary>The home of a replicated topic, by the topic's name on the clusters or, if the name is empty, by its id in the region; null for every other topic.</summary>
    public RegionId? HomeOf(string clusterName, Guid topicId) => Find(clusterName, topicId)?.Home;

    /// <summary>A replicated topic, found in the same way as by <see cref="HomeOf"/>; null for every other topic.</summary>
    public FederatedTopic? Find(string clusterName, Guid topicId) =>
        (clusterName.Length > 0 ? _byName.TryGetValue(clusterName, out var topic) : _byId.TryGetValue(topicId, out topic)) ? topic : null;
}

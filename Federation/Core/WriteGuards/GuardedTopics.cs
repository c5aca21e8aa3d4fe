using System.Collections.Immutable;
using Federation.Core.Homes;

namespace Federation.Core.WriteGuards;

/// <summary>The topics of one image that have rpo.max or automatic failover, and a replica on Apache Kafka. Immutable.</summary>
internal sealed class GuardedTopics(
    FederationImage image, ImmutableDictionary<Guid, FederatedTopic> byId, ImmutableDictionary<string, int> countByTenant)
{
    public static GuardedTopics None { get; } = new(FederationImage.Empty, [], []);

    /// <summary>Whether a tenant has such a topic.</summary>
    public bool HasAny(string tenant) => countByTenant.ContainsKey(tenant);

    /// <summary>Finds a topic by its qualified name or, if that is empty, by its id on any cluster; null for all other topics.</summary>
    public FederatedTopic? Find(string name, Guid id = default) =>
        name.Length == 0 ? byId.GetValueOrDefault(id) : Guarded(image.Topics.GetValueOrDefault(name));

    /// <summary>The same for another image. Only the topics that differ are looked at.</summary>
    public GuardedTopics Follow(FederationImage next)
    {
        if (ReferenceEquals(next.Topics, image.Topics))
        {
            return this;
        }

        var (ids, counts) = (byId, countByTenant);
        foreach (var (_, before, after) in next.TopicsChangedSince(image))
        {
            if (Guarded(before) is { Tenant.Name: var tenant } old)
            {
                ids = ids.RemoveRange(old.Ids);
                counts = counts[tenant] == 1 ? counts.Remove(tenant) : counts.SetItem(tenant, counts[tenant] - 1);
            }

            if (Guarded(after) is { } topic)
            {
                ids = ids.SetItems(topic.Ids.Select(id => KeyValuePair.Create(id, topic)));
                counts = counts.SetItem(topic.Tenant.Name, counts.GetValueOrDefault(topic.Tenant.Name) + 1);
            }
        }

        return new(next, ids, counts);
    }

    private static FederatedTopic? Guarded(FederatedTopic? topic) =>
        topic is { KafkaReplicas.IsEmpty: false } && topic.NeedsGuard() ? topic : null;
}

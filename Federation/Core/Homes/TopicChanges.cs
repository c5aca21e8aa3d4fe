using Kernel.Ids;

namespace Federation.Core.Homes;

/// <summary>A topic that differs between two images.</summary>
/// <param name="Name">Its name on the clusters.</param>
/// <param name="Before">Null if it was created.</param>
/// <param name="After">Null if it was deleted.</param>
public readonly record struct TopicChange(string Name, FederatedTopic? Before, FederatedTopic? After);

/// <summary>
/// Changes and finds topics without looking at all of them. A failover makes several images for each topic, so work that reads all topics for each image grows with the
/// square of their number. Pure.
/// </summary>
public static class TopicChanges
{
    /// <summary>The image with a topic added or replaced.</summary>
    public static FederationImage WithTopic(this FederationImage image, FederatedTopic topic) =>
        image with { TopicIndex = image.TopicIndex.With(topic.ClusterName, topic) };

    /// <summary>The image without the topic that has this name on the clusters.</summary>
    public static FederationImage WithoutTopic(this FederationImage image, string name) => image with { TopicIndex = image.TopicIndex.With(name, null) };

    /// <summary>
    /// The topics that differ from those of another image, sorted by name. If <see cref="WithTopic"/> and <see cref="WithoutTopic"/> have led from that image to this one,
    /// the work is in proportion to the changes. Otherwise all topics are compared.
    /// </summary>
    public static IReadOnlyList<TopicChange> TopicsChangedSince(this FederationImage image, FederationImage before) =>
        ReferenceEquals(image.Topics, before.Topics) ? [] :
        [
            .. image.TopicIndex.NamesSince(before.TopicIndex)
                .Select(name => new TopicChange(name, before.Topics.GetValueOrDefault(name), image.Topics.GetValueOrDefault(name)))
                .Where(static change => !ReferenceEquals(change.Before, change.After)),
        ];

    /// <summary>A tenant's topics, sorted by name.</summary>
    public static IEnumerable<FederatedTopic> TopicsOf(this FederationImage image, TenantId tenant) => image.TopicIndex.WithPrefix(QualifiedName.PrefixOf(tenant.Name));
}

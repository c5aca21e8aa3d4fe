using Federation.Core.Homes;

namespace Federation.Core.WriteGuards;

/// <summary>
/// One period in which a cluster of Apache Kafka is a topic's home. Leases and confirmed offsets are valid only within it, so a gateway
/// that has missed a failover cannot use those of a later home.
/// </summary>
/// <param name="TopicId">The topic's id on that cluster.</param>
/// <param name="Since">See <see cref="FederatedTopic.HomeSince"/>.</param>
internal readonly record struct HomeTerm(Guid TopicId, long Since)
{
    public static HomeTerm Of(FederatedTopic topic) => new(topic.IdIn(topic.Home) ?? Guid.Empty, topic.HomeSince);

    /// <summary>The topic with this name, if the term has not ended; otherwise null.</summary>
    /// <remarks>A tenant's move to Federation's brokers ends the term, although the topic may keep its id and its home region.</remarks>
    public FederatedTopic? TopicIn(FederationImage image, string name) =>
        image.Topics.TryGetValue(name, out var topic) && topic.IsOnKafka(topic.Home) && Of(topic) == this ? topic : null;
}

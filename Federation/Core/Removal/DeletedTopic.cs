using Federation.Core.Homes;
using Kernel;

namespace Federation.Core.Removal;

/// <summary>A topic that an operator has deleted in all regions. An old disk can bring one of its mirrors back.</summary>
/// <param name="Name">Its name on the clusters.</param>
/// <param name="Id">Its id on Federation's brokers, or that of one of its replicas on Apache Kafka.</param>
public sealed record DeletedTopic(string Name, Guid Id)
{
    /// <summary>The image after the last region has deleted a topic.</summary>
    internal static FederationImage Remember(FederationImage image, string name) => image with
    {
        Leaving = image.Leaving.Remove(name),
        DeletedTopics = image.Leaving.GetValueOrDefault(name) is { HomeId: { } id } topic
            ? [.. image.DeletedTopics.Concat(ForEachId(topic, id)).TakeLast(Limits.MaxLedgerDeletedTopics)]
            : image.DeletedTopics,
    };

    /// <summary>The image after a topic has got its id. An operator may have taken a deleted topic over again, from a backup.</summary>
    internal static FederationImage Forget(FederationImage image, Guid id) =>
        image with { DeletedTopics = image.DeletedTopics.RemoveAll(deleted => deleted.Id == id) };

    private static IEnumerable<DeletedTopic> ForEachId(FederatedTopic topic, Guid homeId) =>
        topic.KafkaReplicas.Select(static replica => replica.TopicId).Union([homeId]).Select(id => new DeletedTopic(topic.ClusterName, id));
}

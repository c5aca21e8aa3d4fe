using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Federation.Core.Homes;
using Kernel.Ids;

namespace Federation.Core.Removal;

/// <summary>
/// Decides whether gateways hide what a region's cluster has under the name of a topic. An old disk can bring a deleted topic back, whose
/// records consumers would take for those of its successor. A home with an unknown id stays in use, because a restored ledger may be the
/// outdated side. Pure; thread-safe.
/// </summary>
internal static class HiddenTopics
{
    // Fetches ask for each of their topics, and most images share the same list.
    private static readonly ConditionalWeakTable<DeletedTopic[], ILookup<string, Guid>> ByName = [];

    /// <summary>Whether a gateway needs the cluster's id for the topic, in order to ask <see cref="Hides"/>.</summary>
    public static bool MayHide(this FederationImage image, FederatedTopic topic, RegionId region) =>
        IsCopyOnKafka(topic, region) || DeletedIds(image, topic, region).Any();

    /// <summary>
    /// A new mirror on Apache Kafka is hidden too. Clients must not see its id before the ledger has it, and it has empty records until it
    /// has reached its home's log start.
    /// </summary>
    /// <param name="found">The id that the cluster has for the name; zero for none.</param>
    public static bool Hides(this FederationImage image, FederatedTopic topic, RegionId region, Guid found) =>
        topic.KafkaReplicaIn(region) is { IsFilling: true }
        || (found != Guid.Empty && found != topic.IdIn(region)
            && (IsCopyOnKafka(topic, region) || (IsCopy(topic, region) && topic.ReservedEpoch == 0)
                || DeletedIds(image, topic, region).Contains(found)));

    private static bool IsCopyOnKafka(FederatedTopic topic, RegionId region) => topic.IsOnKafka(region) && IsCopy(topic, region);

    /// <summary>Whether the region has a mirror, which may be about to become the home, or a home that copies its records back.</summary>
    private static bool IsCopy(FederatedTopic topic, RegionId region) => topic.Mirrors.Contains(region)
        || (topic.Move?.To == region && (!topic.Move.IsRestore || topic is { IsStartUnknown: true, ReservedEpoch: 0 }));

    /// <summary>A ledger from a backup may not know that an operator has taken a deleted topic over again.</summary>
    private static IEnumerable<Guid> DeletedIds(FederationImage image, FederatedTopic topic, RegionId region) =>
        topic is not { HomeId: not null, ReservedEpoch: 0 } || !topic.IsIn(region) ? [] : ByName.GetValue(
            ImmutableCollectionsMarshal.AsArray(image.DeletedTopics)!,
            static all => all.ToLookup(static one => one.Name, static one => one.Id, StringComparer.Ordinal))[topic.ClusterName];
}

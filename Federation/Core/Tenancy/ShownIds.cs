using System.Collections.Immutable;
using Federation.Core.Homes;
using Federation.Core.TenantMoves;
using Kernel.Ids;

namespace Federation.Core.Tenancy;

/// <summary>
/// Finds the topics of a tenant whose id on its cluster in a region is not the one that clients see. Clients always see a topic's first
/// id, because franz-go never accepts a second one, but Apache Kafka chooses a new id for each copy. Thread-safe.
/// </summary>
internal sealed class ShownIds(TenantId tenant, RegionId region)
{
    private volatile Known? _known;

    /// <summary>The id that clients see for a federated topic, before it is encrypted; null until the topic has one.</summary>
    public static Guid? Of(FederatedTopic topic) => topic.FirstId ?? topic.HomeId;

    /// <summary>
    /// Has each pair of ids in both directions. So a client that sends the cluster's id finds it in the answer, with the error that the
    /// topic is unknown. Returns the same object until a pair changes.
    /// </summary>
    public ImmutableDictionary<Guid, Guid> SwapsIn(FederationImage image)
    {
        var known = _known;
        if (ReferenceEquals(known?.Image, image))
        {
            return known.Swaps;
        }

        var local = image.MovesOf(region, tenant.Name)?.FirstIds;
        var swaps = ImmutableDictionary<Guid, Guid>.Empty;
        if (known is null || !ReferenceEquals(local, known.Local))
        {
            swaps = swaps.SetItems(local?.SelectMany(static pair => Both(pair.Key, pair.Value)) ?? [])
                .SetItems(image.TopicsOf(tenant).SelectMany(SwapsOf));
        }
        else
        {
            var changes = image.TopicsChangedSince(known.Image).Where(one => !SwapsOf(one.Before).SequenceEqual(SwapsOf(one.After)));
            swaps = changes.Aggregate(known.Swaps, (all, one) =>
                all.RemoveRange(SwapsOf(one.Before).Select(static pair => pair.Key)).SetItems(SwapsOf(one.After)));
        }

        return (_known = new(image, local, swaps)).Swaps;
    }

    private static KeyValuePair<Guid, Guid>[] Both(Guid one, Guid other) => one == other ? [] : [new(one, other), new(other, one)];

    private KeyValuePair<Guid, Guid>[] SwapsOf(FederatedTopic? topic) =>
        topic?.Tenant == tenant && Of(topic) is { } shown ? Both(shown, topic.IdIn(region)!.Value) : [];

    private sealed record Known(FederationImage Image, object? Local, ImmutableDictionary<Guid, Guid> Swaps);
}

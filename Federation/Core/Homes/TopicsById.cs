using System.Collections.Immutable;

namespace Federation.Core.Homes;

/// <summary>Finds the ledger's topics by their <see cref="FederatedTopic.HomeId"/>. Only the topics that have changed since the last call are looked at. Thread-safe.</summary>
public sealed class TopicsById
{
    private volatile Index _index = new(FederationImage.Empty, ImmutableDictionary<Guid, FederatedTopic>.Empty);

    /// <summary>The topic with an id; null if there is none.</summary>
    public FederatedTopic? Find(FederationImage image, Guid id)
    {
        var index = _index;
        if (!ReferenceEquals(index.Image.Topics, image.Topics))
        {
            var changes = image.TopicsChangedSince(index.Image);
            var topics = index.Topics.RemoveRange(changes.Select(static change => change.Before?.HomeId).OfType<Guid>())
                .SetItems(changes.Where(static change => change.After?.HomeId is not null).Select(static change => KeyValuePair.Create(change.After!.HomeId!.Value, change.After)));
            _index = index = new(image, topics);
        }

        return index.Topics.GetValueOrDefault(id);
    }

    private sealed record Index(FederationImage Image, ImmutableDictionary<Guid, FederatedTopic> Topics);
}
